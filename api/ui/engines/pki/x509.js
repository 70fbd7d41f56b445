// SPDX-License-Identifier: Apache-2.0
// Reads from a certificate (RFC 5280) what the API does not tell.
const VERSION = 0xa0, EXTENSIONS = 0xa3, KEY_IDENTIFIER = 0x80; // DER tags
const SUBJECT_KEY_ID = "85,29,14", SUBJECT_ALT_NAME = "85,29,17", AUTHORITY_KEY_ID = "85,29,35"; // the bytes of the OIDs 2.5.29.…

/** Parses consecutive DER values into [{tag, content}]. */
function valuesIn(bytes) {
  const values = [];
  for (let at = 0; at < bytes.length;) {
    const [tag, first] = bytes.subarray(at), more = first < 0x80 ? 0 : first - 0x80, start = at + 2 + more;
    at = start + (more === 0 ? first : bytes.subarray(start - more, start).reduce((length, byte) => length * 256 + byte, 0));
    values.push({tag, content: bytes.subarray(start, at)});
  }
  return values;
}

const inside = value => (value ? valuesIn(value.content) : []);

function address(bytes) {
  if (bytes.length !== 16) return bytes.join(".");
  const groups = Array.from({length: 8}, (_, n) => (bytes[2 * n] * 256 + bytes[2 * n + 1]).toString(16));
  return new URL(`http://[${groups.join(":")}]`).hostname.slice(1, -1); // URL shortens the IPv6 address
}

const ascii = bytes => new TextDecoder().decode(bytes);
const KINDS = {129: ascii, 130: ascii, 134: ascii, 135: address}; // keyed by DER tag: e-mail, DNS, URI, IP

/** Returns {issuer, subject, extension(oid)}. The names are comparable texts, and an extension is a DER value. */
function partsOf(pem) {
  const der = Uint8Array.from(atob(pem.replace(/-----[^-]+-----|\s/g, "")), one => one.charCodeAt(0));
  const fields = inside(inside(valuesIn(der)[0])[0]).filter(({tag}) => tag !== VERSION), [, , issuer, , subject] = fields;
  const extensions = inside(inside(fields.find(({tag}) => tag === EXTENSIONS))[0]).map(inside);
  return {issuer: issuer?.content.join(), subject: subject?.content.join(), extension: wanted => inside(extensions.find(([oid]) => oid.content.join() === wanted)?.at(-1))[0]};
}

/** All alternative names. The API lists at most five, and only DNS names. */
export const alternativeNames = pem => inside(partsOf(pem).extension(SUBJECT_ALT_NAME)).map(({tag, content}) => KINDS[tag]?.(content) ?? "(a name of another kind)");

/** Whether a certificate names this CA as its issuer. A rotated CA often keeps its name, so the key IDs decide where both have one. */
export function isIssuedBy(pem, caPem) {
  const certificate = partsOf(pem), ca = partsOf(caPem);
  const wanted = inside(certificate.extension(AUTHORITY_KEY_ID)).find(({tag}) => tag === KEY_IDENTIFIER), id = ca.extension(SUBJECT_KEY_ID);
  return certificate.issuer === ca.subject && (!wanted || !id || wanted.content.join() === id.content.join());
}
