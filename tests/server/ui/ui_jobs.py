# SPDX-License-Identifier: Apache-2.0
"""The jobs of the web UI. A new form or button needs a row here; ui_job.py explains the columns."""
from ui_job import Job, change, confirm, creation, delete, deletion, enter, fill, get, press, put, tick, unfold, write

from lib.databases import PASSWORD, PostgreSQL
from lib.moto import ALLOW_ALL
from lib.pages import rules

NEW_FORM, EDIT_FORM, DELETE_FORM = "pages/paths/operation:creationForm", "pages/paths/operation:changeForm", "pages/paths/operation:recordDeletion"

# ---- Secrets ----

DATA, METADATA, FLAT = "secret/data/$name", "secret/metadata/$name", "flat/$name"
OLD, THEIRS = {"data": {"key": "old"}}, {"data": {"key": "theirs"}}
ONE_VERSION, TWO_VERSIONS = [put(DATA, **OLD)], [put(DATA, **OLD), put(DATA, data={"key": "new"})]
HISTORY, VERSIONS = {DATA: "read", METADATA: "read"}, "kv/secret/$name?view=versions"
NEW_SECRET = [fill(path="$name"), write("Key", "key"), write("Value", "mine"), press("Save")]
EDIT_SECRET = [press("Edit"), write("Value", "er"), press("Save")]
FIRST_VERSION, DESTROY_FIRST = get(f"{DATA}?version=1"), put("secret/destroy/$name", versions=[1])

SECRETS = {
    "create a secret": creation(DATA, THEIRS, made_in="engines/kv/edit:newPage", page="kv/secret/?new=1", steps=NEW_SECRET, becomes={"data": {"key": "mine"}}),
    "create a secret without versions": creation(FLAT, {"key": "theirs"}, made_in="engines/kv/edit:newPage", page="kv/flat/?new=1", steps=NEW_SECRET, becomes={"key": "mine"}),
    "edit a secret": change(
        DATA, THEIRS, {}, {"data": {"key": "older"}}, made_in="engines/kv/edit:editPage", given=ONE_VERSION, page="kv/secret/$name", steps=EDIT_SECRET,
        says="Hand over once", warns="version 2 since you started editing\n\nSaving yours would make these changes to theirs:\n\nShow the values of key", overrule="Save mine as version 3"),
    "edit a secret without versions": change(
        FLAT, {"key": "theirs"}, {}, {"key": "older"}, made_in="engines/kv/edit:editPage", given=[put(FLAT, key="old")], page="kv/flat/$name", steps=EDIT_SECRET,
        says="Hand over once", warns="Show the values of key"),
    "delete a secret": deletion(DATA, "version 1 of secret/$name", THEIRS, made_in="engines/kv:deletion", given=ONE_VERSION, page="kv/secret/$name", says="Version 1 was deleted"),
    "delete a secret without versions": deletion(
        FLAT, "flat/$name", {"key": "theirs"}, made_in="engines/kv:deletion", given=[put(FLAT, key="old")], page="kv/flat/$name", says="There is no secret here"),
    "undo a deletion": Job(
        made_in="engines/kv:deletedView", given=[*ONE_VERSION, delete(DATA)], rights={DATA: "read", "secret/undelete/$name": "update"}, page="kv/secret/$name",
        steps=[press("Undo the deletion")], says="Hand over once", record=get(DATA), becomes=OLD, colleague=[DESTROY_FIRST], warns="Version 1 was destroyed"),
    "delete an old version": Job(
        made_in="engines/kv/versions:row", given=TWO_VERSIONS, rights={**HISTORY, "secret/delete/$name": "update"}, page=VERSIONS,
        steps=[press("Delete version 1"), confirm("Delete", "version 1 of secret/$name")], says="deleted", record=FIRST_VERSION, colleague=[DESTROY_FIRST], warns="destroyed"),
    "restore a version": Job(
        made_in="engines/kv/versions:restoration", given=TWO_VERSIONS, rights={**HISTORY, DATA: "read update"}, page=VERSIONS,
        steps=[press("Restore version 1"), confirm("Restore", "version 1 of secret/$name")], says="Version 1 was restored as version 3.", record=get(DATA), becomes=OLD,
        colleague=[put(DATA, **THEIRS)], warns="Nothing was restored"),
    "destroy a version": Job(
        made_in="engines/kv/versions:row", given=TWO_VERSIONS, rights={**HISTORY, "secret/destroy/$name": "update"}, page=VERSIONS,
        steps=[press("Destroy version 1"), confirm("Destroy", "version 1 of secret/$name")], says="destroyed", record=FIRST_VERSION, colleague=[delete(METADATA)], warns="There is no secret here"),
    "delete all versions": Job(
        made_in="engines/kv/versions:versionsPage", given=ONE_VERSION, rights={DATA: "read", METADATA: "read delete"}, page=VERSIONS,
        steps=[press("Delete all versions"), enter("secret/$name"), confirm("Delete all", "secret/$name")], says="was deleted with all its versions", record=get(METADATA),
        colleague=[put(DATA, **THEIRS)], warns="Nothing was deleted"),
    "compare two versions": Job(
        made_in="engines/kv/versions:comparison", given=TWO_VERSIONS, rights=HISTORY, page=VERSIONS, steps=[press("Compare")], says="− old\n+ new",
        colleague=[DESTROY_FIRST], warns="Version 1 has been deleted"),
    "hand a secret over": Job(
        made_in="engines/kv/handover:handover", given=ONE_VERSION, rights={DATA: "read"}, page="kv/secret/$name", steps=[press("Hand over once")], says="Send this token",
        colleague=[delete(DATA)], warns="This secret has been deleted"),
    "delete a folder": Job(
        made_in="engines/kv/delete:folderDeletion", given=[put(f"{DATA}/a/b", **OLD)], rights={f"{METADATA}/*": "list delete"}, page="kv/secret/$name/",
        steps=[press("Delete folder"), write("Type secret/$name/ to continue", "secret/$name/"), confirm("Delete", "1 secret in secret/$name/")], says="Deleted 1 of 1 secret", record=get(f"{METADATA}/a?list=true"),
        colleague=[put("sys/kv/move", **{"from": "secret/$name/a/b", "to": "secret/$name/a/theirs"})], warns="The folder still has others"),
    "move a secret": Job(
        made_in="engines/kv/move:movePage", given=ONE_VERSION, rights={DATA: "read", METADATA: "read delete", f"{DATA}-moved": "create read"}, page="kv/secret/$name",
        steps=[press("Move"), fill(to="secret/$name-moved"), press("Move"), confirm("Move", "secret/$name to secret/$name-moved")], says="Moved from secret/$name",
        record=get(f"{DATA}-moved"), becomes=OLD, colleague=[put(f"{DATA}-moved", **THEIRS)], warns="a secret already exists at secret/$name-moved"),
}

# ---- Other engines ----

READ_ONLY = "arn:aws:iam::aws:policy/ReadOnlyAccess"
AWS_ROLE, IAM_USER = "aws/roles/$name", {"credential_type": "iam_user", "policy_document": ALLOW_ALL}
AWS_ACCOUNT = [put("sys/mounts/$name", type="aws"), put("$name/config/root", access_key="$access_key", secret_key="$secret_key", iam_endpoint="$aws", sts_endpoint="$aws")]
NOWHERE = {"access_key": "AKIAEXAMPLE", "secret_key": "s", "iam_endpoint": "http://127.0.0.1:1", "sts_endpoint": "http://127.0.0.1:1"}
CONNECTION = {"plugin_name": PostgreSQL.plugin, "connection_url": "$url", "username": "admin", "password": PASSWORD, "allowed_roles": "*"}
FORM_URL = "postgresql://{{username}}:{{password}}@$host/postgres?sslmode=disable"
DB_ROLE = {"db_name": "shop", "creation_statements": PostgreSQL.creation}
CREDENTIALS, GET_CREDENTIALS = {"db/creds/$name": "read"}, press("Get credentials for $name")
LONGER, END_LEASES = [put("db/roles/$name", default_ttl="10h30m59s")], [put("sys/leases/revoke-prefix/db/creds/$name", sync=True)]
TRANSIT_KEY, SIGNING_KEY = "transit/keys/$name", put("transit/keys/$name", type="ed25519")
DROP_TRANSIT_KEY = [put(f"{TRANSIT_KEY}/config", deletion_allowed=True), delete(TRANSIT_KEY)]
SSH_ROLE = {"key_type": "ca", "allow_user_certificates": True, "allowed_users": "ops", "default_user": "ops"}
PUBLIC_KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f"
TOTP_KEY, SEED = "totp/keys/$name", {"key": "JBSWY3DPEHPK3PXP", "period": 3600}
ISSUED = [put("pki/issue/web", common_name="$name.example.com")]

ENGINES = {
    "enable an engine": Job(
        made_in="pages/enable:formPage", rights={"sys/mounts/$name": "create update"}, page="secrets",
        steps=[press("Enable an engine"), press("Key/value"), fill(path="$name"), press("Enable")], says="The engine $name/ was enabled.",
        record=get("sys/mounts/$name"), becomes={"options": {"version": "2"}}, colleague=[put("sys/mounts/$name", type="totp")], warns="already in use", cleanup=[delete("sys/mounts/$name")]),
    "change an engine's settings": change(
        "sys/mounts/$name/tune", {"description": "theirs"}, {"max_lease_ttl": 7200}, {"description": "mine", "default_lease_ttl": 5400}, made_in=EDIT_FORM,
        given=[put("sys/mounts/$name", type="ssh", description="old")], rights={"sys/mounts/$name/tune": "read update", "$name/roles": "list"}, page="secrets",
        steps=[press("Settings of $name/"), fill(description="mine", default_lease_ttl="90m"), press("Save")], cleanup=[delete("sys/mounts/$name")]),
    "disable an engine": Job(
        made_in="pages/mount:disabling", given=[put("sys/mounts/$name", type="kv")], rights={"sys/mounts/$name/tune": "read", "sys/mounts/$name": "delete"}, page="mount/$name/",
        steps=[write("Type $name to confirm", "$name"), press("Disable")], says="$name/ was disabled.", record=get("sys/mounts/$name"),
        colleague=[delete("sys/mounts/$name")], warns="$name/ was disabled."),

    "enter an AWS account": change(
        "$name/config/root", {"region": "eu-west-3"}, {"iam_endpoint": "http://127.0.0.1:2"}, {"region": "eu-west-2"}, made_in=EDIT_FORM,
        given=[put("sys/mounts/$name", type="aws"), put("$name/config/root", **NOWHERE)], page="paths/$name/?at=/config/root", steps=[fill(region="eu-west-2"), press("Save")],
        cleanup=[delete("sys/mounts/$name")]),
    "rotate the key of an AWS account": Job(
        made_in="pages/paths/presets/aws:rotation", fixture="aws_account", given=AWS_ACCOUNT, rights={"$name/config/root": "read", "$name/config/rotate-root": "update"},
        page="paths/$name/?at=/config/root", steps=[press("Rotate the key"), confirm("Rotate", "the access key of $name/")], says="The key was replaced.",
        colleague=[put("$name/config/rotate-root")], warns="The key was replaced.", cleanup=[delete("sys/mounts/$name")]),
    "create an AWS role": creation(
        AWS_ROLE, IAM_USER, made_in=NEW_FORM, page="paths/aws/?at=/roles/{name}&verb=post", steps=[fill(name="$name", policy_arns=READ_ONLY), press("Create")],
        becomes={"policy_arns": [READ_ONLY]}, cleanup=[delete(AWS_ROLE)]),
    "edit an AWS role": change(
        AWS_ROLE, {"iam_groups": ["theirs"]}, {"policy_arns": [READ_ONLY]}, {"iam_groups": ["mine"]}, made_in=EDIT_FORM, given=[put(AWS_ROLE, **IAM_USER)],
        page="paths/aws/?at=/roles/{name}&name=$name", steps=[fill(iam_groups="mine"), press("Save")], cleanup=[delete(AWS_ROLE)]),
    "delete an AWS role": deletion(
        AWS_ROLE, AWS_ROLE, {"iam_groups": ["theirs"]}, made_in=DELETE_FORM, given=[put(AWS_ROLE, **IAM_USER)], page="paths/aws/?at=/roles/{name}&name=$name",
        cleanup=[delete(AWS_ROLE)]),

    "connect a database": creation(
        "db/config/$name", CONNECTION, made_in=NEW_FORM, fixture="database", page="paths/db/?at=/config/{name}&verb=post",
        steps=[fill(name="$name", host="$host", database="postgres", username="admin", password=PASSWORD, safety="Not"), press("Connect")],
        becomes={"plugin_name": PostgreSQL.plugin}, cleanup=[delete("db/config/$name")]),
    "change Coffer's password at a database": Job(
        made_in="engines/database:rotation", fixture="database", given=[put("db/config/$name", **{**CONNECTION, "username": "$user"})], rights={"db/config/$name": "read", "db/rotate-root/$name": "update"},
        page="database/db/", steps=[press("Change password for $name"), confirm("Change", "password for $name")], says="The password was changed.",
        colleague=[put("db/rotate-root/$name")], warns="The password was changed.", cleanup=[delete("db/config/$name")]),
    "create a database role": creation(
        "db/roles/$name", DB_ROLE, rights={"db/config/shop": "read"}, made_in=NEW_FORM, fixture="database", page="paths/db/?at=/roles/{name}&verb=post",
        steps=[fill(name="$name", group="readers"), press("Create")], becomes={"db_name": "shop", "default_ttl": 3600}, cleanup=[delete("db/roles/$name")]),
    "edit a database connection": change(
        "db/config/$name", {"connection_url": "$url&application_name=theirs"}, {"allowed_roles": ["theirs"]},
        {"connection_details": {"connection_url": FORM_URL.replace("/postgres?", "/template1?"), "username": "admin"}},
        made_in=EDIT_FORM, fixture="database", given=[put("db/config/$name", **{**CONNECTION, "connection_url": FORM_URL})],
        page="paths/db/?at=/config/{name}&name=$name", steps=[fill(connection_url=FORM_URL.replace("/postgres?", "/template1?")), press("Save")], cleanup=[delete("db/config/$name")]),
    "edit a database role": change(
        "db/roles/$name", {"default_ttl": 60}, {"max_ttl": 7200}, {"default_ttl": 120}, made_in=EDIT_FORM, given=[put("db/roles/$name", **DB_ROLE)],
        page="paths/db/?at=/roles/{name}&name=$name", steps=[fill(default_ttl="2m"), press("Save")], cleanup=[delete("db/roles/$name")]),
    "get credentials": Job(
        made_in="base/credentials:group", fixture="database", given=[put("db/roles/$name", **DB_ROLE)], rights=CREDENTIALS, page="database/db/", steps=[GET_CREDENTIALS], says="Expires in",
        colleague=[delete("db/roles/$name")], warns="unknown role", cleanup=[delete("db/roles/$name")]),
    "renew credentials": Job(
        made_in="base/answer:lease", fixture="database", given=[put("db/roles/$name", **DB_ROLE)], rights=CREDENTIALS, page="database/db/", steps=[GET_CREDENTIALS, press("Renew")],
        meanwhile=LONGER, says="10 h 30 min",
        colleague=END_LEASES, warns="lease not found", cleanup=[delete("db/roles/$name")]),
    "revoke credentials": Job(
        made_in="base/answer:lease", fixture="database", given=[put("db/roles/$name", **DB_ROLE)], rights={**CREDENTIALS, "sys/leases/revoke": "update"}, page="database/db/",
        steps=[GET_CREDENTIALS, press("Revoke now"), confirm("Revoke", "db/creds/$name")], says="These credentials no longer work", record=get("sys/leases/lookup/db/creds/$name?list=true"),
        colleague=END_LEASES, warns="These credentials no longer work", cleanup=[delete("db/roles/$name")]),

    "create an encryption key": creation(
        TRANSIT_KEY, {"type": "ed25519"}, made_in="engines/transit:newKey", page="transit/transit/", steps=[fill(name="$name"), press("Create")], becomes={"type": "aes256-gcm96"}),
    "encrypt": Job(
        made_in="engines/transit:tool", given=[put(TRANSIT_KEY)], rights={"transit/encrypt/$name": "update"}, page="transit/transit/$name", steps=[write("Text", "a"), press("Encrypt")],
        says="vault:v1:", colleague=[put(f"{TRANSIT_KEY}/rotate")], warns="vault:v2:"),
    "decrypt": Job(
        made_in="engines/transit:tool", given=[put(TRANSIT_KEY), put("transit/encrypt/$name", plaintext="R3LDvMOfZQ==")], rights={"transit/decrypt/$name": "update"}, page="transit/transit/$name",
        steps=[fill(cipher="$ciphertext"), press("Decrypt")], says="Grüße", colleague=DROP_TRANSIT_KEY, warns="not found"),
    "sign": Job(
        made_in="engines/transit:tool", given=[SIGNING_KEY], rights={TRANSIT_KEY: "read", "transit/sign/$name": "update"}, page="transit/transit/$name", steps=[write("Text", "a"), press("Sign")],
        says="vault:v1:", colleague=DROP_TRANSIT_KEY, warns="not found"),
    "verify a signature": Job(
        made_in="engines/transit:tool", given=[SIGNING_KEY, put("transit/sign/$name", input="YQ==")], rights={TRANSIT_KEY: "read", "transit/verify/$name": "update"}, page="transit/transit/$name",
        steps=[write("Text", "a", 1), fill(signature="$signature"), press("Verify")], says="The signature is valid.", colleague=DROP_TRANSIT_KEY, warns="not found"),
    "rotate an encryption key": Job(
        made_in="engines/transit:keyPage", given=[put(TRANSIT_KEY)], rights={TRANSIT_KEY: "read", f"{TRANSIT_KEY}/rotate": "update"}, page="transit/transit/$name",
        steps=[press("Rotate"), confirm("Rotate", "Rotate $name?")], says="version 2", record=get(TRANSIT_KEY), becomes={"latest_version": 2}, colleague=DROP_TRANSIT_KEY, warns="not found"),

    "create an SSH authority": Job(
        made_in="engines/ssh:sshPage", given=[put("sys/mounts/$name", type="ssh")], rights={"$name/config/ca": "update"}, page="ssh/$name/", steps=[press("Create the authority")],
        says="Server setup", record=get("$name/config/ca"), becomes={}, colleague=[put("$name/config/ca", key_type="ed25519")], warns="Somebody else has created an authority", cleanup=[delete("sys/mounts/$name")]),
    "create an SSH role": creation(
        "ssh/roles/$name", SSH_ROLE, made_in=NEW_FORM, page="paths/ssh/?at=/roles/{role}&verb=post", steps=[fill(role="$name", allowed_users="deploy"), press("Create")], becomes={"default_user": "deploy"}),
    "edit an SSH role": change(
        "ssh/roles/$name", {"allowed_users": "ops,theirs"}, {"ttl": 60}, {"allowed_users": "web,ops", "default_user": "ops", "allow_user_certificates": True},
        made_in=EDIT_FORM, given=[put("ssh/roles/$name", **SSH_ROLE)], page="ssh/ssh/", steps=[press("$name"), fill(allowed_users="web, ops"), press("Save")]),
    "sign an SSH key": Job(
        made_in="engines/ssh:signing", given=[put("ssh/roles/$name", **SSH_ROLE)], rights={"ssh/sign/$name": "update"}, page="ssh/ssh/", steps=[fill(role="$name", public_key=PUBLIC_KEY), press("Sign")],
        says="ssh-ed25519-cert-v01@openssh.com", colleague=[delete("ssh/roles/$name")], warns="nknown role"),

    "create a certificate authority": Job(
        made_in="engines/pki:beginning", given=[put("sys/mounts/$name", type="pki", config={"max_lease_ttl": "87600h"})], rights={"$name/root/generate/internal": "update"}, page="pki/$name/",
        steps=[fill(common_name="Mine"), press("Create a root certificate")], says="Download the CA certificate", record=get("$name/issuers?list=true"), becomes={},
        colleague=[put("$name/root/generate/internal", common_name="Theirs", key_type="ec")], warns="Somebody else has created an authority", cleanup=[delete("sys/mounts/$name")]),
    "issue a certificate": Job(
        made_in="engines/pki:issueForm", given=[put("pki/roles/$name", allow_any_name=True, key_type="ec", ttl="1h")], rights={"pki/issue/$name": "update"}, page="pki/pki/",
        steps=[fill(role="$name", common_name="shop.example.com"), press("Issue")], says="The private key is shown only once", colleague=[delete("pki/roles/$name")], warns="unknown role"),
    "revoke a certificate": Job(
        made_in="engines/pki/certificate:certificatePage", given=ISSUED, rights={"pki/revoke": "update"}, page="pki/pki/$serial_number",
        steps=[press("Revoke"), confirm("Revoke", "$name.example.com")], says="revoked", colleague=[put("pki/revoke", serial_number="$serial_number")], warns="revoked"),

    "add a one-time password": creation(
        TOTP_KEY, SEED, made_in="engines/totp:newPage", page="totp/totp/?new=1", steps=[fill(name="$name", secret="jbsw y3dp ehpk 3pxp"), press("Create")], becomes={"period": 30}),
    "show a one-time password": Job(
        made_in="engines/totp:codePanel", given=[put(TOTP_KEY, **SEED), get("totp/code/$name")], rights={"totp/code/$name": "read"}, page="totp/totp/$name", steps=[press("Show the code")],
        says="$code", colleague=[delete(TOTP_KEY)], warns="unknown key"),
    "verify a one-time password": Job(
        made_in="engines/totp:verification", given=[put(TOTP_KEY, **SEED), get("totp/code/$name")], rights={"totp/code/$name": "update"}, page="totp/totp/$name",
        steps=[fill(code="$code"), press("Verify")], says="The code is valid.", colleague=[put("totp/code/$name", code="$code")], warns="already used"),
    "delete a one-time password": deletion(
        TOTP_KEY, "the key $name of totp/", {**SEED, "period": 60}, made_in="engines/totp:keyPage", given=[put(TOTP_KEY, **SEED)], page="totp/totp/$name"),
}

# ---- Access ----

POLICY, READ, DENY = "sys/policies/acl/$name", rules({"a": "read"}), rules({"a": "deny"})
USER, ENTITY, GROUP = "auth/userpass/users/$name", "identity/entity/id/$id", "identity/group/id/$id"
A_USER, AN_ENTITY, A_GROUP = [put(USER, password="old")], [put("identity/entity", name="$name")], [put("identity/group", name="$name")]
OIDC_ROLE, CLAIMS = "auth/oidc/role/$name", {"user_claim": "sub", "allowed_redirect_uris": "http://localhost:8250/oidc/callback"}
PROVIDER = {"oidc_discovery_url": "$issuer", "oidc_discovery_ca_pem": "$ca", "oidc_client_id": "theirs", "oidc_client_secret": "s"}
APPLICATION = "auth/approle/role/$name"
A_LOGIN, LOGINS = [*A_USER, put("auth/userpass/login/$name", password="old")], "leases/auth/userpass/login/$name/?role="
LOOKUP, LOGIN = {"sys/leases/lookup/auth/userpass/login/$name/*": "list sudo", "sys/leases/lookup": "update"}, put("auth/token/lookup", token="$client_token")
END_LOGIN = [put("auth/token/revoke", token="$client_token")]

ACCESS = {
    "write a policy": creation(POLICY, {"policy": DENY}, made_in="pages/policies:newPage", page="policies", steps=[press("New policy"), fill(name="$name"), press("Save")], becomes={"version": 1},
                               cleanup=[delete(POLICY)]),
    "edit a policy": change(
        POLICY, {"policy": DENY}, {}, {"policy": f"{READ} # mine"}, made_in="pages/policies:editPage", given=[put(POLICY, policy=READ)], page="policies/$name",
        steps=[write("Policy", " # mine"), press("Save")], cleanup=[delete(POLICY)]),
    "try a policy": Job(
        made_in="pages/policies/help:trial", given=[put(POLICY, policy=rules({"a": "scan"}))], rights={POLICY: "read"}, page="policies/$name", steps=[fill(tried="a"), press("Try")],
        says="Try\nscan", colleague=[put(POLICY, policy=DENY)], warns="Try\nscan", cleanup=[delete(POLICY)]),
    "delete a policy": deletion(POLICY, "the policy $name", {"policy": DENY}, made_in="pages/policies:editPage", given=[put(POLICY, policy=READ)], page="policies/$name", cleanup=[delete(POLICY)]),

    "add a person": creation(
        USER, {"password": "p", "token_policies": "theirs"}, made_in="pages/people/list:newPage", page="people/new", steps=[fill(username="$NAME", password="p"), press("Create")],
        becomes={"token_policies": []}),
    "change a password": Job(
        made_in="pages/people/person:userActions", given=A_USER, rights={USER: "read", f"{USER}/password": "update"}, page="people/user/userpass/$name",
        steps=[press("Change password"), enter("new"), press("Continue")], says="The password was changed.", record=put("auth/userpass/login/$name", password="new"), becomes={},
        colleague=[delete(USER)], warns="does not exist"),
    "remove a login": Job(
        made_in="pages/people/person:userActions", given=A_USER, rights={USER: "read delete"}, page="people/user/userpass/$name", steps=[press("Remove"), confirm("Remove", "the login $name")],
        says="The login $name was removed.", record=get(USER), colleague=[delete(USER)], warns="The login $name was removed."),
    "change the policies of a login": change(
        USER, {"token_policies": ["theirs"]}, {"token_ttl": 60}, {"token_policies": ["audit"]}, made_in="pages/people/person:policiesPanel", given=A_USER,
        rights={USER: "read update", "sys/policies/acl": "list"}, page="people/user/userpass/$name", steps=[press("Change the policies of this login"), tick("audit"), press("Save")]),
    "change the policies of a person": change(
        ENTITY, {"policies": ["theirs"]}, {"metadata": {"team": "shop"}}, {"policies": ["audit"]}, made_in="pages/people/person:policiesPanel", given=AN_ENTITY,
        rights={ENTITY: "read update", "sys/policies/acl": "list"}, page="people/entity/$id", steps=[press("Change the directly assigned policies"), tick("audit"), press("Save")]),
    "lock somebody out": Job(
        made_in="pages/people/person:locking", given=AN_ENTITY, rights={ENTITY: "read update"}, page="people/entity/$id", steps=[press("Lock out"), confirm("Lock out", "Lock out $name?")],
        says="Locked out", record=get(ENTITY), becomes={"disabled": True}, colleague=[delete(ENTITY)], warns="not found"),
    "revoke all that somebody holds": Job(
        made_in="pages/people/credentials:credentialsPage", given=AN_ENTITY, rights={ENTITY: "read", f"{ENTITY}/credentials": "read sudo", f"{ENTITY}/revoke": "update sudo"},
        page="people/entity/$id", steps=[press("Tokens and credentials"), press("Revoke all that they hold"), confirm("Revoke", "Lock out $name and revoke 0")],
        says="Revoked 0 credentials", record=get(ENTITY), becomes={"disabled": True}, colleague=[delete(ENTITY)], warns="The entity was deleted"),
    "create a group": creation(
        "identity/group/name/$name", {"policies": ["theirs"]}, rights={"identity/group": "update"}, made_in=NEW_FORM, page="people/group/",
        steps=[fill(name="$name"), press("Save")], becomes={"name": "$name"}),
    "edit a group": change(
        GROUP, {"name": "$name-theirs"}, {"policies": ["audit"]}, {"name": "$name-mine"}, made_in=EDIT_FORM, given=A_GROUP, page="people/group/$id",
        steps=[fill(name="$name-mine"), press("Save")]),
    "delete a group": deletion(GROUP, "the group $name", {"policies": ["theirs"]}, made_in="pages/people/groups:groupPage", given=A_GROUP, page="people/group/$id"),
    "create an application": creation(
        APPLICATION, {"token_ttl": 60}, rights={"sys/policies/acl/approle-$name": "create update", "secret/metadata/*": "list"}, made_in="pages/people/application:newPage",
        page="people/applications", steps=[press("New application"), fill(name="$name", secrets="secret/app/db"), press("Create")],
        becomes={"token_policies": ["approle-$name"]}, cleanup=[delete(APPLICATION), delete("sys/policies/acl/approle-$name")]),
    "edit an application": change(
        APPLICATION, {"token_policies": ["theirs"]}, {"token_ttl": 60}, {"token_policies": ["audit"]}, made_in="pages/people/application:editPage", given=[put(APPLICATION)],
        rights={APPLICATION: "read update", "sys/policies/acl": "list"}, page="people/application/approle/$name", steps=[tick("audit"), press("Save")], cleanup=[delete(APPLICATION)]),
    "give an application a secret ID": Job(
        made_in="pages/people/application:secretIdView", given=[put(APPLICATION)], rights={APPLICATION: "read", f"{APPLICATION}/role-id": "read", f"{APPLICATION}/secret-id": "update"},
        page="people/application/approle/$name", steps=[press("New secret ID")], says="Download $name.secret-id", record=get(f"{APPLICATION}/secret-id?list=true"), becomes={},
        colleague=[delete(APPLICATION)], warns="does not exist", cleanup=[delete(APPLICATION)]),
    "revoke a secret ID": Job(
        made_in="pages/people/secret_ids:secretIdsPanel", given=[put(APPLICATION), put(f"{APPLICATION}/secret-id")],
        rights={APPLICATION: "read", f"{APPLICATION}/secret-id": "list", f"{APPLICATION}/secret-id-accessor/*": "update"},
        page="people/application/approle/$name", steps=[press("Revoke"), confirm("Revoke", "Revoke the secret ID")], says="There is no secret ID.",
        record=get(f"{APPLICATION}/secret-id?list=true"), colleague=[delete(APPLICATION)], warns="does not exist", cleanup=[delete(APPLICATION)]),
    "give an application new credentials": Job(
        made_in="pages/people/applications:row", given=[put(APPLICATION)], rights={f"{APPLICATION}/role-id": "read", f"{APPLICATION}/secret-id": "update"}, page="people/applications",
        steps=[press("New credentials for $name")], says="secret_id", record=get(f"{APPLICATION}/secret-id?list=true"), becomes={}, colleague=[delete(APPLICATION)],
        warns="It may have been deleted", cleanup=[delete(APPLICATION)]),

    "enable a login method": Job(
        made_in="pages/enable:formPage", rights={"sys/auth/$name": "create update sudo"}, page="logins",
        steps=[press("Enable a login method"), press("AppRole"), fill(path="$name"), press("Enable")], says="The login method $name/ was enabled.", record=get("sys/auth/$name"),
        becomes={"type": "approle"}, colleague=[put("sys/auth/$name", type="cert")], warns="already in use", cleanup=[delete("sys/auth/$name")]),
    "enter an identity provider": creation(
        "auth/$name/config", PROVIDER, becomes={"oidc_client_id": "mine"}, says="config was saved.", warns="already exists. Nothing was changed.",
        made_in=NEW_FORM, given=[put("sys/auth/$name", type="oidc")], page="oidc/auth/$name/",
        steps=[unfold("More settings"), fill(**{**PROVIDER, "oidc_client_id": "mine"}), press("Save")], cleanup=[delete("sys/auth/$name")]),
    "create a role for single sign-on": creation(
        OIDC_ROLE, CLAIMS, made_in=NEW_FORM, page="paths/auth/oidc/?at=/role/{name}&verb=post", steps=[fill(name="$name", groups="staff"), press("Create")],
        becomes={"bound_claims": {"groups": ["staff"]}, "token_ttl": 3600, "claim_mappings": {"email": "email"}}),
    "edit a role for single sign-on": change(
        OIDC_ROLE, {"groups_claim": "theirs"}, {"token_policies": ["audit"]}, {"groups_claim": "mine"}, made_in=EDIT_FORM, given=[put(OIDC_ROLE, **CLAIMS)],
        page="paths/auth/oidc/?at=/role/{name}&name=$name", steps=[fill(groups_claim="mine"), press("Save")]),
    "delete a role for single sign-on": deletion(
        OIDC_ROLE, OIDC_ROLE, {"groups_claim": "theirs"}, made_in=DELETE_FORM, given=[put(OIDC_ROLE, **CLAIMS)], page="paths/auth/oidc/?at=/role/{name}&name=$name"),

    "renew a lease": Job(
        made_in="pages/leases:leaseRow", fixture="database", given=[put("db/roles/$name", **DB_ROLE), get("db/creds/$name")], rights={"sys/leases/lookup/db/creds/$name/*": "list sudo"},
        page="leases/db/creds/$name/?role=", steps=[press("Renew")], meanwhile=LONGER, says="10 h 30 min", colleague=END_LEASES, warns="lease not found",
        cleanup=[delete("db/roles/$name")]),
    "revoke a lease": Job(
        made_in="pages/leases:leaseRow", given=A_LOGIN, rights={**LOOKUP, "sys/leases/revoke": "update"}, page=LOGINS, steps=[press("Revoke"), confirm("Revoke", "Logins of $name")],
        says="revoked", record=LOGIN, colleague=END_LOGIN, warns="revoked"),
    "trace a token": Job(
        made_in="pages/trace:tracePage", given=A_LOGIN, rights={"sys/leases/find": "update sudo"}, page="trace", steps=[fill(value="$client_token"), press("Trace")],
        says="$name, from", colleague=END_LOGIN, warns="No credential matches"),
    "revoke a traced token": Job(
        made_in="pages/trace:result", given=A_LOGIN, rights={"sys/leases/find": "update sudo", "auth/token/revoke-accessor": "update"}, page="trace",
        steps=[fill(value="$client_token"), press("Trace"), press("Revoke this token"), confirm("Revoke", "$accessor")], says="revoked", record=LOGIN, colleague=END_LOGIN, warns="revoked"),
    "revoke all leases of a row": Job(
        made_in="pages/leases:revokeAll", given=A_LOGIN, rights={**LOOKUP, "sys/leases/revoke": "update"}, page=LOGINS, steps=[press("Revoke all"), confirm("Revoke", "revoke 1 lease?")],
        says="Revoked 1 of 1 lease", record=LOGIN, colleague=END_LOGIN, warns="Revoked 1 of 1 lease"),
}

# ---- The server ----

SCHEDULE = "sys/storage/raft/snapshot-auto/config/$name"
HOURLY = {"storage_type": "local", "path_prefix": "$folder", "interval": "1h", "retain": 2, "local_max_space": 10**9}
A_SCHEDULE = {"given": [put(SCHEDULE, **HOURLY)], "page": "paths/sys/?at=/storage/raft/snapshot-auto/config/{name}&name=$name", "cleanup": [delete(SCHEDULE)]}
A_DEVICE, DEVICE = put("sys/audit/$name", type="file", options={"file_path": "discard"}), put("sys/audit-hash/$name", input="a")
NAMESPACE, NAMESPACES = "sys/namespaces/$name", {"sys/namespaces": "list"}
SEALED = [put(NAMESPACE, seal='seal "shamir" { shares = 1 threshold = 1 }')]
UNSEAL, UNLOCK = put(f"{NAMESPACE}/unseal", key="$key_shares"), put("sys/namespaces/api-lock/unlock/$name")
ANY_ROLE = "paths/auth/approle/?at=/role/{role_name}"

SERVER = {
    "enable an audit device": Job(
        made_in="pages/audit:newPage", rights={"sys/audit": "read sudo", "sys/audit/$name": "update sudo"}, page="audit",
        steps=[press("Enable a device"), fill(name="$name", file_path="$folder/audit.log"), press("Enable")], says="$folder/audit.log", record=DEVICE, becomes={},
        colleague=[A_DEVICE], warns="already in use", cleanup=[delete("sys/audit/$name")]),
    "disable an audit device": Job(
        made_in="pages/audit:row", given=[A_DEVICE], rights={"sys/audit": "read sudo", "sys/audit/$name": "delete sudo"}, page="audit",
        steps=[press("Disable $name"), enter("$name"), confirm("Disable", "no request is recorded afterwards")], says="There is no audit device", record=DEVICE,
        colleague=[delete("sys/audit/$name")], warns="There is no audit device"),
    "schedule snapshots": creation(
        SCHEDULE, HOURLY, rights={SCHEDULE: "create read update sudo"}, made_in=NEW_FORM, page="snapshots",
        steps=[press("Schedule snapshots"), fill(name="$name", path_prefix="$folder"), press("Schedule")], becomes={"retain": 24}, cleanup=[delete(SCHEDULE)]),
    "edit a schedule": change(
        SCHEDULE, {"retain": 5}, {"interval": 7200}, {"retain": 3, "local_max_space": 10**9}, made_in=EDIT_FORM, rights={SCHEDULE: "read update sudo"},
        steps=[fill(retain="3"), press("Save")], **A_SCHEDULE),
    "delete a schedule": deletion(SCHEDULE, SCHEDULE, {"retain": 5}, made_in=DELETE_FORM, rights={SCHEDULE: "read delete sudo"}, **A_SCHEDULE),

    "create a namespace": creation(
        NAMESPACE, {"custom_metadata": {"of": "theirs"}}, made_in="pages/namespaces:creation", page="namespaces", steps=[fill(name="$name"), press("Create")], becomes={"path": "$name/"}),
    "delete a namespace": Job(
        made_in="pages/namespaces:row", given=[put(NAMESPACE)], rights={**NAMESPACES, NAMESPACE: "delete"}, page="namespaces",
        steps=[press("Delete $name/"), enter("$name"), confirm("Delete", "the namespace $name/")], says="The namespace $name/ was deleted.",
        colleague=[delete(NAMESPACE)], warns="The namespace $name/ was deleted."),
    "unlock a namespace": Job(
        made_in="pages/namespaces:row", given=[put(NAMESPACE), put("sys/namespaces/api-lock/lock/$name")], rights={**NAMESPACES, UNLOCK.path: "update sudo"}, page="namespaces",
        steps=[press("Unlock $name/")], says="$name/", record=get(NAMESPACE), becomes={"locked": False}, colleague=[UNLOCK], warns="not locked"),
    "unseal a namespace": Job(
        made_in="pages/namespaces:row", given=SEALED, rights={**NAMESPACES, f"{NAMESPACE}/seal-status": "read", UNSEAL.path: "update"}, page="namespaces",
        steps=[press("Unseal $name/"), enter("$key_shares"), press("Continue")], says="$name/", record=get(NAMESPACE), becomes={"sealed": False}, colleague=[UNSEAL], warns="$name/"),
    "seal a namespace": Job(
        made_in="pages/namespaces:row", given=[*SEALED, UNSEAL], rights={**NAMESPACES, f"{NAMESPACE}/seal": "update sudo"}, page="namespaces",
        steps=[press("Seal $name/"), confirm("Seal", "the namespace $name/")], says="$name/ sealed", record=get(NAMESPACE), becomes={"sealed": True},
        colleague=[put(f"{NAMESPACE}/seal")], warns="$name/ sealed"),

    "create any record": creation(
        APPLICATION, {"token_ttl": 60}, made_in=NEW_FORM, page=ANY_ROLE, steps=[fill(role_name="$name"), press("Create")],
        becomes={"token_ttl": 0}, cleanup=[delete(APPLICATION)]),
    "edit any record": change(
        APPLICATION, {"token_ttl": 240}, {"token_policies": ["audit"]}, {"token_ttl": 180}, made_in=EDIT_FORM, given=[put(APPLICATION, token_ttl=60)],
        page=f"{ANY_ROLE}&role_name=$name", steps=[fill(token_ttl="3m"), press("Save")], cleanup=[delete(APPLICATION)]),
    "delete any record": deletion(
        APPLICATION, APPLICATION, {"token_ttl": 240}, made_in=DELETE_FORM, given=[put(APPLICATION)], page=f"{ANY_ROLE}&role_name=$name",
        cleanup=[delete(APPLICATION)]),
}

JOBS = SECRETS | ENGINES | ACCESS | SERVER

# Jobs that end the session or need their own servers, each with the test that runs it in all three ways.
DONE_ELSEWHERE = {
    "engines/ssh:revocation": "test_an_ssh_certificate_is_revoked_where_it_was_signed",
    "engines/kv/edit:replacePage": "test_who_may_write_a_secret_but_not_read_it_replaces_it",
    "pages/approvals/actions:approving": "test_two_colleagues_approve_an_aws_key_that_is_created_once_although_the_leader_dies",
    "pages/approvals/actions:cancelling": "test_a_cancelled_deletion_never_runs",
    "pages/approvals/actions:collecting": "test_a_secret_is_shown_only_after_asking_approval_and_collecting",
    "pages/approvals/actions:denying": "test_an_approver_sees_reason_and_parameters_as_text_and_denies_with_a_reason",
    "pages/people/credentials:revocableRow": "test_a_leavers_certificate_is_named_and_revoked_alone",
    "pages/login:offerToOpen": "test_a_wrapping_token_in_the_login_form_stays_unused_until_it_is_opened",
    "pages/account:passwordForm": "test_people_change_their_own_password",
    "pages/people/authenticators:methodRow": "test_an_administrator_unlocks_a_person_and_replaces_their_authenticator",
    "pages/people/authenticators:confirmation": "test_a_key_counts_only_once_a_code_has_confirmed_it",
    "pages/mfa:newMethodPage": "test_the_administrator_sets_up_mfa_and_logs_in_with_a_code",
    "pages/paths/operation:requestForm": "test_a_generated_form_asks_before_it_destroys",
    "engines/kv/compare:comparePage": "test_a_comparison_names_what_differs_and_what_it_may_not_read",
    "pages/people/lockouts:lockoutNotice": "test_an_administrator_unlocks_a_person_and_replaces_their_authenticator",
    "frame:revocation": "test_revoking_the_token_asks_first",
    "pages/cluster:nodesView": "test_the_leadership_is_handed_over_and_nodes_are_removed_and_sealed",
    "pages/cluster:removal": "test_the_leadership_is_handed_over_and_nodes_are_removed_and_sealed",
    "pages/cluster/findings:aboutRestore": "test_a_snapshot_is_downloaded_and_restored_and_then_one_chooses_what_happens_to_leases",
    "pages/leases:results": "test_more_groups_than_a_page_has_come_on_request",
    "pages/snapshots:overview": "test_a_snapshot_is_downloaded_and_restored_and_then_one_chooses_what_happens_to_leases",
    "pages/snapshots:restoring": "test_a_snapshot_is_downloaded_and_restored_and_then_one_chooses_what_happens_to_leases",
}

# Forms and buttons that no policy affects: they appear before the login, only link to a page, or save data that is shown or
# public.
NO_JOBS = {
    "base/answer:answerView", "base/shares:sharesView", "engines/kv:exporting", "engines/pki:overview", "engines/pki/certificate:save", "engines/ssh:signedView", "engines/totp:overview", "engines/transit:openByName", "frame:who",
    "main:failure", "pages/login:loginPage", "pages/paths/operation:openingForm", "pages/seal:initPage", "pages/seal:joining", "pages/seal:unsealPage", "pages/unwrap:unwrapPage",
}
