# SPDX-License-Identifier: Apache-2.0
"""`coffer run`: variables in coffer.env, templates, folders, and the settings that reach the program."""
import json
import os
import pathlib
import subprocess
import sys

import pytest

from lib import settings
from lib.client import Client
from lib.moto import Moto
from lib.node import Node
from lib.process import BUG
from lib.running import Run, client_env

pytestmark = pytest.mark.coffer_only

ODD = 'a "b"\\\n{{ env://HOME }} ${HOME} ü'
STAGED = "P=coffer://secret/${STAGE:-dev}/db#P\n"
EXPAND = "COFFER_EXPAND=true\n"


class Project:
    def __init__(self, env: dict[str, str]) -> None:
        self.env, self.errors = env, ""

    def write(self, text: str, name: str = "coffer.env", encoding: str = "utf-8") -> None:
        path = pathlib.Path(self.env["HOME"], name)
        path.parent.mkdir(exist_ok=True)
        path.write_text(text, encoding=encoding)

    def sh(self, script: str, *options: str, **variables: str) -> str | None:
        """Returns the script's output, or None if the command fails."""
        done = subprocess.run([settings.coffer_bin(), "run", *options, "--", "sh", "-c", script], env=self.env | variables, cwd=self.env["HOME"],
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60 * settings.PATIENCE, check=False)
        self.errors = done.stderr
        assert not BUG.search(done.stderr), done.stderr
        return done.stdout.strip() if done.returncode == 0 else None


@pytest.fixture(scope="module")
def filled(server: Node) -> Node:
    root = server.root
    root.write("sys/namespaces/team").ok()
    for client in (root, root.within("team")):
        client.write("sys/mounts/secret", type="kv-v2").ok()
    for name, fields in {"dev/db": {"P": "dev-pw"}, "prod/db": {"P": "prod-pw"}, "prod/mail/smtp": {"M": "mail"}, "odd": {"V": ODD, "N": 1}}.items():
        root.write(f"secret/data/{name}", data=fields).ok()
    root.write("team/secret/data/dev/db", data={"P": "team-pw"}).ok()
    return server


@pytest.fixture
def project(filled: Node, tmp_path: pathlib.Path) -> Project:
    return Project(client_env(filled, tmp_path, filled.keys.root_token))


def token_for(root: Client, name: str, policy: str) -> str:
    root.write(f"sys/policies/acl/{name}", policy=policy).ok()
    return root.write("auth/token/create", policies=[name]).auth["client_token"]


# ---- coffer.env ----

def test_a_variable_that_is_set_but_not_expanded_is_refused(project: Project) -> None:
    project.write(STAGED + "TEXT=pa$$word\n")
    assert (project.sh("echo $P $TEXT", STAGE="dev"), project.errors) == ("dev-pw pa$$word", "")
    assert project.sh("echo $P", STAGE="prod") is None and project.errors.count("STAGE is set") == 1
    project.write("COFFER_SECRETS=secret/dev/db\nURL=db://$P\n")
    assert project.sh("echo $URL") is None and "COFFER_EXPAND=true" in project.errors and "dev-pw" not in project.errors
    project.write("COFFER_SECRETS=secret/dev/db\nURL='db://$P'\n")
    assert (project.sh("echo $URL"), project.errors) == ("db://$P", "")


@pytest.mark.sanitized
def test_an_expanding_file_sees_the_environment_other_files_and_whole_secrets(project: Project) -> None:
    project.write(EXPAND + STAGED)
    project.write("STAGE=prod\n", "prod.env")
    assert project.sh("echo $P") == "dev-pw"
    assert project.sh("echo $P", STAGE="prod") == "prod-pw"
    for option in ("-env=STAGE=prod", "-env-file=prod.env"):
        assert project.sh("echo $P", option, "-env-file=coffer.env", STAGE="dev") == "prod-pw"
    project.write(EXPAND + "STAGE=${STAGE:-dev}\nCOFFER_SECRETS=secret/$STAGE/db\nURL=db://$P@${STAGE}\nPATH=$PATH:./bin\nTEXT='$P'\n")
    assert (project.sh("echo $URL $PATH $TEXT", STAGE="prod"), project.errors) == (f"db://prod-pw@prod {project.env['PATH']}:./bin $P", "")


@pytest.mark.sanitized
def test_the_text_of_a_variable_never_becomes_a_reference_or_leaves_its_path(project: Project) -> None:
    project.write(EXPAND + STAGED + "COPY=$TITLE\n")
    for title in ("coffer://secret/prod/db#P", "{{ coffer://secret/prod/db#P }}"):
        assert project.sh("echo $COPY", TITLE=title) == title
    for stage in ("dev/../prod", "prod/db?", "prod/db#P"):
        assert project.sh("echo $P", TITLE="", STAGE=stage) is None
    project.write(EXPAND + "COPY=$VAULT_TOKEN\n")
    assert project.sh("true") is None and "VAULT_TOKEN is not set" in project.errors


def test_an_option_that_replaces_the_file_says_how_to_have_both(project: Project) -> None:
    project.write(STAGED)
    assert project.sh("echo $P$DEBUG", "-env=DEBUG=1") == "1" and "add -env-file=coffer.env" in project.errors
    assert (project.sh("echo $P$DEBUG", "-env=DEBUG=1", "-env-file=coffer.env"), project.errors) == ("dev-pw1", "")


def test_lines_of_whole_secrets_add_up_only_in_an_expanding_file(project: Project) -> None:
    lines = "COFFER_SECRETS=secret/prod/mail/smtp,secret/dev/db\nCOFFER_SECRETS=secret/prod/db\n"
    project.write(lines)
    assert project.sh("echo $M $P") is None and "several COFFER_SECRETS lines" in project.errors
    for text in (EXPAND + lines, lines.replace("=secret/prod/db", "=${COFFER_SECRETS},secret/prod/db")):
        project.write(text)
        assert (project.sh("echo $M $P"), project.errors) == ("mail prod-pw", "")


def test_only_an_expanding_file_chooses_the_namespace_and_none_the_server(project: Project) -> None:
    project.write("COFFER_NAMESPACE=team\n" + STAGED)
    assert project.sh("echo $P $COFFER_NAMESPACE") is None and "COFFER_EXPAND=true" in project.errors
    assert project.sh("echo $P $COFFER_NAMESPACE", "-namespace=/") == "dev-pw team"
    project.write(EXPAND + "COFFER_NAMESPACE=team\n" + STAGED)
    assert (project.sh("echo $P"), project.errors) == ("team-pw", "")
    assert project.sh("echo $P", "-namespace=/") == "dev-pw" and "COFFER_NAMESPACE is only for the program" in project.errors
    project.write(f"{EXPAND}COFFER_ADDR={project.env['VAULT_ADDR']}/other\nCOFFER_SECRETS=team/secret/dev/db\n")
    assert project.sh("echo $P") == "team-pw" and "COFFER_ADDR is only for the program" in project.errors


# ---- Files ----

@pytest.mark.sanitized
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_template_gets_fields_variables_and_paths_and_keeps_its_other_text(project: Project, encoding: str) -> None:
    project.write('{"v": {{ coffer://secret/odd#V | json }}, "all": {{coffer://secret/odd#*}}, "own": "$host ${x} {{ .Name }} ä",\n'
                  '"p": "{{ coffer://secret/${STAGE}/db#P }}", "stage": "{{env://STAGE}}", "key": "{{ env://KEY }}"}', "conf/app.json.tpl", encoding)
    project.write("COFFER_TEMPLATES=CONF=app.json.tpl\nSTAGE=prod\nKEY=coffer://secret/odd#V | file\n", "conf/app.env")
    conf, key, text = (project.sh("echo $CONF $KEY; cat $CONF", "-env-file=conf/app.env") or project.errors).split(maxsplit=2)
    assert conf.endswith("/CONF.json")
    assert json.loads(text) == {"v": ODD, "all": {"V": ODD, "N": 1}, "own": "$host ${x} {{ .Name }} ä", "p": "prod-pw", "stage": "prod", "key": key}


def test_a_mistake_in_a_template_is_named(project: Project) -> None:
    for text, message in {"a\n{{ coffer://secret/odd }}": "c.tpl: line 2: the reference names no field", "\n": "empty",
                          "{{ coffer://secret/odd#V }\n{{ env://HOME }}": "line 1: a reference is not closed",
                          "a = coffer://secret/odd#V": "between {{ and }}", "{{ env://NONE }}": "NONE is not set",
                          '{{- with secret "secret/odd" }}': "Vault Agent"}.items():
        project.write(text, "c.tpl")
        assert project.sh("true", "-template=C=c.tpl") is None and message in project.errors


def test_a_last_filter_makes_a_file_and_the_name_of_a_template_is_warned_of(project: Project) -> None:
    project.write("C=pw={{ coffer://secret/dev/db#P }} | file\nCOMMAND=cat | file\n")
    assert project.sh("cat $C; echo ,$COMMAND") == "pw=dev-pw,cat | file"
    assert project.sh("cat $C", "-file=C=@coffer.env") == "@coffer.env" and "-template=C=coffer.env" in project.errors


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
def test_only_the_owner_of_the_files_can_read_them_after_giving_up_root(project: Project) -> None:
    script = "for id in 65534 65533; do setpriv --reuid=$id --regid=$id --clear-groups sh -c 'cat $P || echo ,no; touch $P.x && echo made'; done; true"
    assert project.sh(script, "-file=P=coffer://secret/dev/db#P", "-file-owner=nobody") == "dev-pw,no"


# ---- Folders and policies ----

@pytest.mark.sanitized
def test_a_folder_is_read_and_followed_with_the_printed_policy(project: Project, root: Client, unique: str) -> None:
    assert project.sh("echo $P $M", "-secret=secret/prod/*") == "prod-pw mail"
    assert project.sh("true", "-secret=secret/*") is None and 'secret/prod/db have different values for the field "P"' in project.errors
    root.write(f"secret/data/{unique}/a", data={"A": "1"}).ok()
    options = (f"-secret=secret/{unique}/*", "-on-change=restart")
    token = token_for(root, unique, project.sh("true", "-output-policy", *options) or "")
    with Run(project.env | {"VAULT_TOKEN": token}, *options, program=("sh", "-c", "echo $A$B; exec sh")) as run:
        assert run.line() == "1"
        for value in "23":
            root.write(f"secret/data/{unique}/new/b", data={"B": value}).ok()
            assert run.line() == f"1{value}"


def test_the_advised_rules_take_no_capability_away(project: Project, filled: Node, unique: str) -> None:
    policy = 'path "secret/data/dev/*" { capabilities = ["read", "update"] }\n'
    options = ("-secret=secret/dev/db", "-on-change=restart")
    assert project.sh("true", *options, VAULT_TOKEN=token_for(filled.root, unique, policy)) is None
    advice = project.errors.partition("\n")[2]
    token = token_for(filled.root, unique, policy + advice)
    filled.client(token).write("secret/data/dev/db", data={"P": "dev-pw"}).ok()
    assert project.sh("echo $P", *options, VAULT_TOKEN=token) == "dev-pw"


def test_the_advice_names_the_deciding_rules_and_does_not_outrank_a_deny(project: Project, root: Client, unique: str) -> None:
    policy = 'path "secret/data/+/db" { capabilities = ["read"] }\npath "sys/events/*" { capabilities = ["deny"] }'
    assert project.sh("true", "-secret=secret/dev/db", "-on-change=restart", VAULT_TOKEN=token_for(root, unique, policy)) is None
    assert 'the rule for "sys/events/*" denies' in project.errors and 'path "sys/events' not in project.errors
    assert 'replaces the rule for "secret/data/+/db"' in project.errors


# ---- Settings of the program ----

def test_a_passed_token_comes_with_its_namespace(project: Project) -> None:
    assert project.sh(f"{settings.coffer_bin()} kv get -field=P secret/dev/db", "-pass-token", "-namespace=team") == "team-pw"


def test_the_region_of_the_removed_aws_profile_stays(project: Project, root: Client, moto: Moto) -> None:
    root.write("sys/mounts/aws", type="aws").ok()
    root.write("aws/config/root", **moto.root_config()).ok()
    policy = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "iam:ListUsers", "Resource": "*"}]}
    root.write("aws/roles/deploy", credential_type="iam_user", policy_document=json.dumps(policy)).ok()
    project.write("[default]\nregion = us-east-1\n[profile north]\r\ns3 =\r\n  region = other\r\n; a comment\r\nregion=eu-north-1\r\n", ".aws/config")
    del project.env["AWS_DEFAULT_REGION"]
    script = f"echo $AWS_REGION; {sys.executable} -c 'import boto3; print(boto3.Session().region_name)'"
    assert project.sh(script, "-secret=aws/creds/deploy", AWS_PROFILE="north") == "eu-north-1\neu-north-1"
    assert project.sh(script, "-secret=aws/creds/deploy", AWS_PROFILE="north", AWS_DEFAULT_REGION="eu-west-1") == "eu-west-1"
