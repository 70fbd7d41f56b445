/* SPDX-License-Identifier: Apache-2.0 */
#include "api/gateway/forwarded_cert.h"

#include <string.h>
#include <strings.h>

#include "base/encoding.h"
#include "base/url.h"

#define CHAIN_MAX    10 /* as in a TLS handshake */
#define DER_SEQUENCE 0x30
#define BLANKS       " \t\r\n"

/* Each decoder may overwrite its input, and returns NULL if that is malformed. */

/* Leaves "+" as it is, because an AWS ALB does not escape it in base64. */
static char *decode_url(char *text, struct arena *arena)
{
    size_t len = strlen(text);
    char *decoded = arena_alloc(arena, len + 1);
    return url_unescape(text, len, false, decoded, len + 1, &len) == OK ? decoded : NULL;
}

/* Does not use OpenSSL's parser, which needs the line breaks that some proxies replace with blanks. */
static char *decode_pem(char *text)
{
    static const char begin[] = "-----BEGIN CERTIFICATE-----", end[] = "-----END CERTIFICATE-----";
    char *out = text;
    for (const char *at = text; *(at += strspn(at, BLANKS)) != '\0'; at += strlen(end)) {
        const char *stop = strncmp(at, begin, strlen(begin)) == 0 ? strstr(at + strlen(begin), end) : NULL;
        if (stop == NULL)
            return NULL;
        for (at += strlen(begin); at < stop; at++)
            if (strchr(BLANKS, *at) == NULL)
                *out++ = *at;
        *out++ = ' ';
    }
    out[out > text ? -1 : 0] = '\0';
    return text;
}

static char *unquote(char *text, char quote)
{
    size_t len = strlen(text);
    if (len < 2 || text[0] != quote || text[len - 1] != quote)
        return NULL;
    text[len - 1] = '\0';
    return text + 1;
}

/*
 * Splits off the next key=value pair. Refuses an unquoted comma: it would begin a second element, and either element
 * could have been forged by the client.
 */
static char *next_envoy_pair(char **rest)
{
    char *pair = *rest, *at = pair;
    bool is_quoted = false;
    for (; *at != '\0' && (is_quoted || (*at != ';' && *at != ',')); at++) {
        if (*at == '"')
            is_quoted = !is_quoted;
        else if (is_quoted && *at == '\\' && at[1] != '\0')
            at++;
    }
    if (is_quoted || *at == ',')
        return NULL;
    *rest = *at == ';' ? at + 1 : at;
    *at = '\0';
    return pair;
}

/* Stores the pair's value if the pair has this key. Returns false if the value is malformed or the key is repeated. */
static bool take_envoy_value(char *pair, const char *key, char **value)
{
    if (strncasecmp(pair, key, strlen(key)) != 0)
        return true;
    char *text = pair + strlen(key);
    bool is_first = *value == NULL;
    *value = text[0] == '"' ? unquote(text, '"') : text;
    return is_first && *value != NULL;
}

/*
 * Envoy's header also has keys with names taken from the certificate. A crafted name could inject a forged Cert or
 * Chain key, so if both are present, Chain must begin with Cert.
 */
static char *decode_envoy(char *text, struct arena *arena)
{
    char *cert = NULL, *chain = NULL;
    while (*text != '\0') {
        char *pair = next_envoy_pair(&text);
        if (pair == NULL || !take_envoy_value(pair, "Cert=", &cert) || !take_envoy_value(pair, "Chain=", &chain))
            return NULL;
    }
    if (chain == NULL)
        return cert != NULL ? decode_url(cert, arena) : text;
    return cert == NULL || strncmp(chain, cert, strlen(cert)) == 0 ? decode_url(chain, arena) : NULL;
}

/*
 * Accepts commas as separators. This is unsafe with a proxy that appends to the header, because the text before a comma
 * would then come from the client.
 */
static char *decode_traefik(char *text)
{
    for (char *comma = text; (comma = strchr(comma, ',')) != NULL;)
        *comma = ' ';
    return text;
}

static char *apply_decoder(enum cert_decoder decoder, char *text, struct arena *arena)
{
    switch (decoder) {
    case CERT_DECODER_URL:
        return decode_url(text, arena);
    case CERT_DECODER_PEM:
        return decode_pem(text);
    case CERT_DECODER_RFC9440:
        return unquote(text, ':');
    case CERT_DECODER_ENVOY:
        return decode_envoy(text, arena);
    case CERT_DECODER_TRAEFIK:
        return decode_traefik(text);
    default: /* the result is base64 already */
        return text;
    }
}

static bool is_chain(const char *text, struct arena *arena)
{
    size_t n = 0, len;
    for (char *rest = arena_strdup(arena, text), *word; (word = strsep(&rest, " ")) != NULL;) {
        const unsigned char *der = base64_bytes(arena, word, &len);
        if (++n > CHAIN_MAX || der == NULL || der[0] != DER_SEQUENCE)
            return false;
    }
    return true;
}

const char *forwarded_cert_decode(const enum cert_decoder *decoders, const char *header, struct arena *arena)
{
    char *text = arena_strdup(arena, header);
    for (; text != NULL && text[0] != '\0' && *decoders != CERT_DECODER_END; decoders++)
        text = apply_decoder(*decoders, text, arena);
    return text != NULL && (text[0] == '\0' || is_chain(text, arena)) ? text : NULL;
}
