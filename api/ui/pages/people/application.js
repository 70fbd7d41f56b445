// SPDX-License-Identifier: Apache-2.0
// The page of one application: an AppRole role, a policy for its secrets, and the command that runs it.
import {attempt, dataAt, remove, write} from "../../base/api.js";
import {h, link} from "../../base/dom.js";
import {download} from "../../base/download.js";
import {createForm, deletion, editForm} from "../../base/form.js";
import {hiddenValues} from "../../base/hidden.js";
import {lines, policyChoices, select, text} from "../../base/inputs.js";
import {markSaved, replaceResult, shownOnce} from "../../base/once.js";
import {action, button, copier, head, incomplete, panel} from "../../base/parts.js";
import {may} from "../../base/rights.js";
import {namespace} from "../../base/session.js";
import {shellLine} from "../../base/shell.js";
import {holdingsOf} from "./application_holdings.js";
import {followsChanges, policyFor, secretsOf} from "./application_policy.js";
import {mountsOf} from "./methods.js";
import {EARLIER_STAY_VALID, roleSecretIds} from "./secret_ids.js";

const TRAIL = [["People", link("people")], ["Applications", link("people", "applications")]];
const DEFAULT_MOUNT = "approle/";
const MUST_BE_NEW = -1; // the check-and-set value that only allows creation
const TOKEN_PERIOD = "1h"; // the token lasts while the application runs, and not much longer
const SPLAY = "-splay=30s"; // keeps instances from restarting together; not for rotated passwords, which cannot wait

function application(mount, typed) {
  const name = typed.toLowerCase(), policy = (mount + name).replaceAll("/", "-").toLowerCase();
  return {mount, name, policy, path: `auth/${mount}role/${name}`, policyPath: `sys/policies/acl/${policy}`, href: link("people", `application/${mount}${name}`)};
}

/** `own` is the policy generated for the application's secrets. It is left out of the policy choices. */
const inputs = async ({secrets, policies}, own) => [
  secrets && lines("secrets", "Secrets that it needs", {value: secrets, required: true, rows: 4, placeholder: "secret/shop/web\ndatabase/creds/reader",
    help: "One path on each line: a secret, a folder with a slash at its end, or the credentials of a database or AWS role. It may only read them"}),
  await policyChoices("policies", policies, secrets ? {label: "Other policies", without: own} : {}),
];

// ---- Creating ----

/** Returns whether it wrote the policy. The same text is there already if an earlier attempt was held, and then approved. */
async function createPolicy(app, policy) {
  const {value: stored} = await may(`read ${app.policyPath}`) && await attempt(dataAt(app.policyPath));
  if (stored?.policy === policy) return false;
  await write(app.policyPath, {policy, cas: MUST_BE_NEW}).catch(error => {
    throw /check-and-set/.test(error.message) ? new Error(`The policy ${app.policy} already exists. Choose another name.`) : error;
  });
  return true;
}

async function create(app, {secrets, policies}, needsMount) {
  if (!/^\w([\w.-]*\w)?$/.test(app.name)) throw new Error("A name has letters, digits and underscores, with dots or hyphens between them.");
  const policy = await policyFor(secrets);
  if (needsMount && (await mountsOf(["approle"])).length === 0) await write(`sys/auth/${app.mount.slice(0, -1)}`, {type: "approle"});
  const isOwnWrite = await createPolicy(app, policy);
  await write(app.path, {token_policies: [app.policy, ...policies], token_period: TOKEN_PERIOD}).catch(async error => {
    if (isOwnWrite && error.status < 500 && !error.approval) await attempt(remove(app.policyPath)); // otherwise a second attempt would find the name taken
    throw error;
  });
}

async function newPage() {
  const mounts = (await mountsOf(["approle"])).map(({path}) => path), needsMount = mounts.length === 0;
  const of = ({name, mount = mounts[0] ?? DEFAULT_MOUNT}) => application(mount, name);
  return [
    head("New application", {trail: TRAIL, about: ["It gets a login, a policy for its secrets, and a command that runs it with them.", needsMount && " This also enables the login method AppRole."]}),
    createForm({
      fields: [text("name", "Name", {required: true, placeholder: "shop", "data-first": ""}), mounts.length > 1 && select("mount", "Login method", mounts, {value: DEFAULT_MOUNT}), await inputs({secrets: []})],
      what: values => `the application ${of(values).name}`, path: values => of(values).path, href: values => of(values).href,
      send: values => create(of(values), values, needsMount), cancel: link("people", "applications"),
    }),
  ];
}

// ---- Running ----

function command({mount}, roleId, secretIdFile, {secrets, policy}) {
  const rows = [
    ["coffer", "run", `-address=${location.origin}`, namespace() && `-namespace=${namespace()}`],
    ["-method=approle", mount !== DEFAULT_MOUNT && `-login=mount=${mount.slice(0, -1)}`, `-login=role_id=${roleId}`],
    [`-login=secret_id=@${secretIdFile}`],
    ["-on-expiry=restart", policy && followsChanges(policy.policy) ? "-on-change=restart" : SPLAY],
    ...(secrets ?? ["PATH"]).map(path => [`-secret=${path.replace(/[%#?|,]/g, encodeURIComponent)}`]),
    ["--", "./your-program"],
  ];
  return rows.map(shellLine).join(" \\\n  ");
}

function secretIdView(app, file, secretIds) {
  const shown = h("div", {role: "status"});
  const issue = async () => {
    const {secret_id} = (await write(`${app.path}/secret-id`)).data;
    const save = ({target}) => {
      download(file, secret_id, "application/octet-stream");
      markSaved(target);
    };
    replaceResult(shown, shownOnce(`a secret ID of ${app.name}`,
      h("div", {className: "result"}, hiddenValues({secret_id}, {actions: button(`Download ${file}`, save, {kind: "quiet"})}), h("p", null, EARLIER_STAY_VALID))));
    secretIds.replaceChildren(await roleSecretIds(app.path));
  };
  return [h("div", {className: "actions"}, button("New secret ID", issue, {kind: "main", needs: `update ${app.path}/secret-id`})), shown];
}

async function runPanel(app, record, secretIds) {
  const {value, refused} = await attempt(dataAt(`${app.path}/role-id`));
  if (!value) return incomplete("The command that runs it is not shown", refused);
  const file = `${app.name}.secret-id`, line = command(app, value.role_id, file, record);
  return panel("Run it",
    h("p", null, "1. Save a secret ID as ", h("code", null, file), " where the application runs. It is shown only once."), secretIdView(app, file, secretIds),
    h("p", {className: "result"}, "2. Start your program like this. The fields of its secrets become environment variables. It is restarted with new credentials before they expire."), h("pre", null, line), copier(() => line, "Copy the command"),
    location.protocol === "https:" && h("p", {className: "quiet-text"}, "If that machine does not trust the server's certificate, set ", h("code", null, "COFFER_CACERT"), " to the file of its CA."));
}

// ---- Editing ----

/** Returns {role, policy, secrets, policies}. `secrets` is null unless the role has a policy that this form wrote. */
async function load(app) {
  const role = await dataAt(app.path);
  if (!role) return null;
  const all = role.token_policies ?? [], {value: policy} = all.includes(app.policy) ? await attempt(dataAt(app.policyPath)) : {};
  const secrets = policy ? await secretsOf(policy.policy) : null;
  return {role, policy, secrets, policies: all.filter(one => !secrets || one !== app.policy)};
}

/** Secrets and policies are two writes. Either can be refused or held for approval, so a save makes only one. */
async function save(app, {secrets, policies}, theirs, hasOwnPolicy) {
  if (hasOwnPolicy !== Boolean(theirs.secrets)) throw new Error(`Somebody else has changed the policy ${app.policy}. Nothing was saved: reload the page.`);
  if (secrets && policies) throw new Error("Nothing was saved. Change the secrets on their own, and save the other policies separately.");
  if (secrets) {
    const {expiration, cas_required, version} = theirs.policy; // a write resets the fields that it omits
    await write(app.policyPath, {policy: await policyFor(secrets), cas_required, cas: version, ...(expiration && {expiration})});
  }
  if (policies) await write(app.path, {token_policies: hasOwnPolicy ? [app.policy, ...policies] : policies});
}

async function editPage(app) {
  const {name, path} = app, what = `the application ${name}`, record = await load(app);
  if (!record) throw new Error(`There is no application ${name} at ${app.mount}.`);
  const hasOwnPolicy = Boolean(record.secrets), secretIds = h("div", null, await roleSecretIds(path));
  const holdings = holdingsOf(app);
  const drop = deletion({what, path, record: record.role, href: link("people", "applications"), dependent: hasOwnPolicy && {path: app.policyPath, record: record.policy},
    details: holdings.describe, around: holdings.revokeAround,
    about: `It cannot log in any more.${hasOwnPolicy ? ` Its policy ${app.policy} is deleted too.` : ""}`});
  return [head(name, {trail: TRAIL, actions: drop, about: `Logs in at ${app.mount}`}), await runPanel(app, record, secretIds), secretIds, editForm({
    what, path, record, load: () => load(app), save: (changes, theirs) => save(app, changes, theirs, hasOwnPolicy), fields: await inputs(record, app.policy), canRecreate: false,
    actions: action("All options", link("paths", `auth/${app.mount}`, {at: "/role/{role_name}", role_name: name}), {kind: "quiet"}),
  })];
}

/** place: "approle/shop", or "" for a new one. */
export function applicationPage(place) {
  const [, mount, name] = /^(.+\/)([^/]+)$/.exec(place) ?? [];
  return name ? editPage(application(mount, name)) : newPage();
}
