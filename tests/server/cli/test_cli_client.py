# SPDX-License-Identifier: Apache-2.0
"""What the command line does as a client, whatever the server: redirects, retries, headers, tokens, prompts.

The server here is a few lines of Python that say what each test wants and remember what they were asked.
"""
import json
import subprocess
import time

import pytest

from lib import settings
from lib.fake import data, on_terminal

pytestmark = [pytest.mark.coffer_only, pytest.mark.sanitized, pytest.mark.serial]


def test_a_redirect_is_followed_with_method_body_and_token(fake, coffer):
    active = fake((204, {}, None))
    standby = fake((307, {"Location": f"{active.address}/v1/a/b?x=1"}, None))
    done = coffer("write", "a/b", "k=v", COFFER_ADDR=standby.address, COFFER_TOKEN="tok")
    assert (done.returncode, done.stdout) == (0, "Success! Data written to: a/b\n")
    method, path, headers, body = active.requests[0]
    assert (method, path, json.loads(body), headers["X-Vault-Token"]) == ("PUT", "/v1/a/b?x=1", {"k": "v"}, "tok")


def test_redirects_are_followed_again_but_not_for_ever(fake, coffer):
    active = fake(data(k="v"))
    middle = fake((307, {"Location": f"{active.address}/v1/a"}, None))
    first = fake((307, {"Location": f"{middle.address}/v1/a"}, None))
    assert coffer("read", "-field=k", "a", COFFER_ADDR=first.address).stdout == "v"
    loop = fake((307, {"Location": "/v1/a"}, None))
    done = coffer("read", "a", COFFER_ADDR=loop.address)
    assert done.returncode == 2 and "redirected more than 4 times" in done.stderr and len(loop.requests) == 5


def test_a_redirect_to_plain_http_is_refused_and_the_token_kept(fake, coffer, authority):
    plain = fake(data(k="v"))
    certificate = authority.issue("localhost")
    secure = fake((307, {"Location": f"{plain.address}/v1/a"}, None), certificate=certificate)
    done = coffer("read", "-tls-skip-verify", "a", COFFER_ADDR=secure.address, COFFER_TOKEN="tok")
    assert done.returncode == 2 and "protocol downgrade" in done.stderr and not plain.requests


def test_redirects_can_be_switched_off(fake, coffer):
    standby = fake((307, {"Location": "http://127.0.0.1:1/v1/a"}, None))
    done = coffer("read", "-disable-redirects", "a", COFFER_ADDR=standby.address)
    assert done.returncode == 2 and "Code: 307" in done.stderr


def test_busy_servers_are_asked_again_as_often_as_said(fake, coffer):
    server = fake((503, {}, {"errors": ["Vault is sealed"]}), (412, {}, {"errors": []}), data(k="v"))
    begun = time.monotonic()
    done = coffer("read", "-field=k", "a", COFFER_ADDR=server.address, COFFER_MAX_RETRIES="2")
    assert (done.stdout, len(server.requests)) == ("v", 3) and time.monotonic() - begun >= 2
    server = fake((503, {}, {"errors": ["Vault is sealed"]}))
    assert coffer("read", "a", COFFER_ADDR=server.address).returncode == 2
    assert [request[1] for request in server.requests] == ["/v1/a", "/v1/sys/seal-status"]  # the second chooses the hint


def test_what_is_not_worth_it_is_not_tried_again(fake, coffer):
    for status in (400, 403, 404, 501):
        server = fake((status, {}, {"errors": ["no"]}))
        assert coffer("write", "a", "b=c", COFFER_ADDR=server.address, COFFER_MAX_RETRIES="3").returncode == 2
        assert len(server.requests) == 1


def test_an_error_is_printed_as_clients_print_it(fake, coffer):
    server = fake((403, {}, {"errors": ["permission denied", "twice"]}))
    done = coffer("write", "-namespace=team", "a b", "k=v", COFFER_ADDR=server.address)
    assert done.stdout == "" and done.returncode == 2
    assert done.stderr.partition("\nHint: ")[0] == (f"Error writing data to a b: Error making API request.\n\nNamespace: team/\n"
                           f"URL: PUT {server.address}/v1/a%20b\nCode: 403. Errors:\n\n* permission denied\n* twice\n")


def test_an_answer_that_is_no_json_is_shown_as_it_is(fake, coffer):
    server = fake((502, {}, "gateway"))
    done = coffer("read", "a", COFFER_ADDR=server.address)
    assert done.returncode == 2 and done.stderr.endswith('Code: 502. Raw Message:\n\n"gateway"\n')


def test_nobody_there_is_an_error_of_status_1_and_of_the_rest_2(coffer):
    nowhere = f"http://127.0.0.1:{settings.free_port()}"
    assert coffer("status", COFFER_ADDR=nowhere).returncode == 1
    done = coffer("read", "a", COFFER_ADDR=nowhere)
    assert done.returncode == 2 and done.stderr.startswith(f'Error reading a: Get "{nowhere}/v1/a": ')
    for address in ("nowhere", "ftp://127.0.0.1/", "http://"):
        assert coffer("read", "a", COFFER_ADDR=address).returncode == 2


def test_the_environment_is_asked_in_order(fake, coffer):
    server = fake(data(k="v"))
    for env, token in (({"VAULT_TOKEN": "v"}, "v"), ({"VAULT_TOKEN": "v", "BAO_TOKEN": "b"}, "b"),
                       ({"VAULT_TOKEN": "v", "BAO_TOKEN": "b", "COFFER_TOKEN": "c"}, "c")):
        coffer("read", "a", VAULT_ADDR=server.address, **env)
        assert server.requests[-1][2]["X-Vault-Token"] == token
    done = coffer("read", "a", VAULT_ADDR="http://127.0.0.1:1", BAO_ADDR=server.address, COFFER_FORMAT="json")
    assert json.loads(done.stdout)["data"] == {"k": "v"}


def test_headers_say_what_the_options_say(fake, coffer):
    server = fake(data(k="v"))
    coffer("read", "-wrap-ttl=90s", "-namespace=/a/b/", "-header=X-Own=1", "-mfa=totp:12", "a", "q=a b", "q=c",
           COFFER_ADDR=server.address + "/")
    _, path, headers, _ = server.requests[0]
    assert path == "/v1/a?q=a%20b&q=c"
    assert [headers[name] for name in ("X-Vault-Request", "X-Vault-Wrap-TTL", "X-Vault-Namespace", "X-Own", "X-Vault-MFA")] \
        == ["true", "1m30s", "a/b/", "1", "totp:12"]
    assert headers["X-Vault-Token"] is None
    done = coffer("read", "-header=x-vault-token=evil", "a", COFFER_ADDR=server.address)
    assert done.returncode == 2 and len(server.requests) == 1


def test_a_header_cannot_be_split(fake, coffer):
    server = fake(data(k="v"))
    done = coffer("read", "-header=X-Own=1\r\nX-Vault-Token: evil", "a", COFFER_ADDR=server.address)
    assert done.returncode == 2 and not server.requests


def test_lists_are_asked_for_so_that_every_proxy_lets_them_through(fake, coffer):
    server = fake(data(keys=["b", "a/"]))
    assert coffer("list", "x/", COFFER_ADDR=server.address).stdout == "Keys\n----\na/\nb\n"
    assert server.requests[0][:2] == ("GET", "/v1/x?list=true")


def test_a_patch_is_a_merge_patch(fake, coffer):
    server = fake((204, {}, None))
    coffer("patch", "a", "k=v", COFFER_ADDR=server.address)
    assert (server.requests[0][0], server.requests[0][2]["Content-Type"]) == ("PATCH", "application/merge-patch+json")


def test_a_policy_document_comes_from_standard_input(fake, coffer):
    server = fake((204, {}, None))
    document = '{\n  "Version": "2012-10-17"\n}\n'
    done = coffer("write", "aws/roles/my-ec2-role", "credential_type=iam_user", "policy_document=-", stdin=document,
                  COFFER_ADDR=server.address)
    assert done.stdout == "Success! Data written to: aws/roles/my-ec2-role\n"
    assert json.loads(server.requests[0][3]) == {"credential_type": "iam_user", "policy_document": document}


def test_the_certificate_of_the_server_is_checked(fake, coffer, authority):
    certificate = authority.issue("localhost")
    server = fake(data(k="v"), certificate=certificate)
    refused = coffer("read", "a", COFFER_ADDR=server.address)
    assert refused.returncode == 2 and not server.requests
    trusted = {"COFFER_ADDR": server.address, "COFFER_CACERT": str(authority.ca_file)}
    assert coffer("read", "-field=k", "a", **trusted).stdout == "v"
    elsewhere = coffer("read", "a", COFFER_TLS_SERVER_NAME="elsewhere.example", **trusted)
    assert elsewhere.returncode == 2 and "Hint: the server's certificate is valid for other names" in elsewhere.stderr


def test_authorities_are_found_in_a_plain_directory(fake, coffer, authority, tmp_path):
    server = fake(data(k="v"), certificate=authority.issue("localhost"))
    (tmp_path / "company.crt").write_text(authority.ca_file.read_text())
    assert coffer("read", "-field=k", "a", COFFER_ADDR=server.address, VAULT_CAPATH=str(tmp_path)).stdout == "v"


def test_the_systems_authorities_are_where_ssl_cert_file_and_ssl_cert_dir_say(fake, coffer, authority, tmp_path):
    server = fake(data(k="v"), certificate=authority.issue("localhost"))
    (tmp_path / "plain").mkdir()
    (tmp_path / "plain" / "company.crt").write_text(authority.ca_file.read_text())
    for places in ({"SSL_CERT_FILE": str(authority.ca_file)}, {"SSL_CERT_DIR": f"/nowhere:{tmp_path}/plain"},
                   {"SSL_CERT_FILE": "/nowhere", "SSL_CERT_DIR": f"{tmp_path}/plain"}):
        assert coffer("read", "-field=k", "a", COFFER_ADDR=server.address, **places).stdout == "v", places
    strangers = {"COFFER_CACERT": "/etc/ssl/certs/ca-certificates.crt", "SSL_CERT_FILE": str(authority.ca_file)}
    assert coffer("read", "a", COFFER_ADDR=server.address, **strangers).returncode == 2, "what is named for Coffer alone goes first"


def test_certificates_can_be_in_the_environment_itself(fake, coffer, authority):
    certificate, key = authority.issue("localhost")
    server = fake(data(k="v"), certificate=(certificate, key), clients=authority.ca_file)
    trusted = {"COFFER_ADDR": server.address, "VAULT_CACERT_BYTES": authority.ca_file.read_text()}
    assert coffer("read", "a", **trusted).returncode == 2, "it shows no certificate"
    mine = {"VAULT_CLIENT_CERT_BYTES": certificate.read_text(), "VAULT_CLIENT_KEY_BYTES": key.read_text()}
    assert coffer("read", "-field=k", "a", **trusted, **mine).stdout == "v"
    assert coffer("read", "a", COFFER_ADDR=server.address, **mine).returncode == 2, "it trusts nobody"
    del mine["VAULT_CLIENT_KEY_BYTES"]
    assert "must be set together" in coffer("read", "a", **trusted, **mine).stderr


@pytest.mark.parametrize("name", ["VAULT_PROXY_ADDR", "BAO_HTTP_PROXY"])
def test_a_proxy_of_its_own_is_for_every_server(fake, coffer, name):
    proxy = fake(data(k="v"))
    done = coffer("read", "-field=k", "a", COFFER_ADDR="http://127.0.0.1:1", NO_PROXY="*", **{name: proxy.address})
    assert done.stdout == "v" and proxy.requests[0][1] == "http://127.0.0.1:1/v1/a"


def test_the_machines_proxy_is_not_for_what_runs_here(fake, coffer):
    server, proxy = fake(data(k="v")), fake(data(k="proxy"))
    assert coffer("read", "-field=k", "a", COFFER_ADDR=server.address, http_proxy=proxy.address).stdout == "v"
    for host in ("vault.example", "127.corp.test"):
        assert coffer("read", "-field=k", "a", COFFER_ADDR=f"http://{host}", http_proxy=proxy.address).stdout == "proxy"


@pytest.mark.parametrize("answer", [(204, {}, None), (200, {}, {}), (200, {}, {"auth": {"client_token": ""}})], ids=["empty", "no auth", "no token"])
@pytest.mark.parametrize("words", [["-method=userpass", "username=u", "password=p"], ["-method=aws"]], ids=["userpass", "aws"])
def test_a_login_that_gives_no_token_fails(fake, coffer, answer, words):
    done = coffer("login", *words, COFFER_ADDR=fake(answer).address, AWS_ACCESS_KEY_ID="AKIAEXAMPLE", AWS_SECRET_ACCESS_KEY="example")
    assert done.returncode == 2 and "Error authenticating" in done.stderr and not done.stdout


def test_a_variable_without_effect_is_not_ignored_silently(fake, coffer):
    server = fake(data(k="v"))
    done = coffer("read", "-field=k", "a", COFFER_ADDR=server.address, VAULT_SRV_LOOKUP="true", VAULT_RATE_LIMIT="0")
    assert done.stdout == "v" and "VAULT_SRV_LOOKUP has no effect" in done.stderr and "RATE_LIMIT" not in done.stderr


def test_curl_is_printed_instead_of_called(fake, coffer):
    server = fake(data(k="v"))
    done = coffer("write", "-output-curl-string", "a", "k=it's", COFFER_ADDR=server.address, COFFER_TOKEN="hidden")
    assert done.returncode == 0 and not server.requests and "hidden" not in done.stdout
    shown = subprocess.run(["sh", "-c", done.stdout.replace("coffer print token", "echo tok")], capture_output=True)
    assert shown.returncode == 0 and server.requests[0][0] == "PUT"
    assert json.loads(server.requests[0][3]) == {"k": "it's"} and server.requests[0][2]["X-Vault-Token"] == "tok"


def test_a_login_is_kept_in_a_file_of_ones_own(fake, coffer, tmp_path):
    server = fake((200, {}, {"auth": {"client_token": "new-token", "policies": ["default"], "lease_duration": 60}}))
    done = coffer("login", "-method=approle", "role_id=r", "secret_id=s", COFFER_ADDR=server.address)
    assert done.returncode == 0 and "token_duration       1m" in done.stdout
    assert json.loads(server.requests[0][3]) == {"role_id": "r", "secret_id": "s"}
    assert server.requests[0][1] == "/v1/auth/approle/login" and server.requests[0][2]["X-Vault-Token"] is None
    kept = tmp_path / ".vault-token"
    assert kept.read_text() == "new-token" and kept.stat().st_mode & 0o777 == 0o600
    coffer("read", "a", COFFER_ADDR=server.address)
    assert server.requests[-1][2]["X-Vault-Token"] == "new-token"
    assert coffer("print", "token").stdout == "new-token\n"
    assert coffer("print", "token", COFFER_TOKEN="other").stdout == "other\n"


def test_a_login_can_leave_nothing_behind(fake, coffer, tmp_path):
    server = fake((200, {}, {"auth": {"client_token": "new-token", "policies": []}}))
    done = coffer("login", "-token-only", "-method=userpass", "username=bob", "password=pw", COFFER_ADDR=server.address)
    assert done.stdout == "new-token" and not (tmp_path / ".vault-token").exists()
    assert server.requests[0][1] == "/v1/auth/userpass/login/bob" and json.loads(server.requests[0][3]) == {"password": "pw"}


def test_a_wrapped_login_is_unwrapped(fake, coffer, tmp_path):
    server = fake((200, {}, {"wrap_info": {"token": "wrapping", "ttl": 300}}),
                  (200, {}, {"auth": {"client_token": "inner", "policies": []}}))
    coffer("login", "-wrap-ttl=5m", "-method=userpass", "username=bob", "password=pw", COFFER_ADDR=server.address)
    assert [request[2]["X-Vault-Wrap-TTL"] for request in server.requests] == ["5m0s", None]
    assert server.requests[1][2]["X-Vault-Token"] == "wrapping" and (tmp_path / ".vault-token").read_text() == "inner"


def test_what_is_asked_for_is_not_shown(fake, tmp_path):
    server = fake((200, {}, {"auth": {"client_token": "t", "policies": []}}))
    shown, code = on_terminal([settings.coffer_bin(), "login", "-no-print", "-method=userpass", "username=bob"],
                              b"pass word\n", {"HOME": str(tmp_path), "COFFER_ADDR": server.address})
    assert code == 0 and "pass word" not in shown and json.loads(server.requests[0][3]) == {"password": "pass word"}


def test_an_unseal_key_is_asked_for(fake, tmp_path, coffer):
    status = {"type": "shamir", "initialized": True, "sealed": True, "t": 3, "n": 5, "progress": 1, "nonce": "x"}
    server = fake((200, {}, status), (200, {}, {"ha_enabled": False}))
    shown, code = on_terminal([settings.coffer_bin(), "operator", "unseal"], b"c2hhcmU=\n",
                              {"HOME": str(tmp_path), "COFFER_ADDR": server.address})
    assert code == 0 and "c2hhcmU=" not in shown and "Unseal Progress    1/3" in shown
    assert json.loads(server.requests[0][3]) == {"key": "c2hhcmU="}
    done = coffer("operator", "unseal", COFFER_ADDR=server.address)
    assert done.returncode == 1 and "not a terminal" in done.stderr


def test_status_tells_sealed_from_unsealed_from_unknown_in_every_format(fake, coffer):
    for sealed, code in ((True, 2), (False, 0)):
        for form in ("table", "json", "yaml"):
            server = fake((200, {}, {"sealed": sealed, "initialized": True}), (200, {}, {"ha_enabled": False}))
            assert coffer("status", f"-format={form}", COFFER_ADDR=server.address).returncode == code


def test_deleted_versions_and_warnings_come_with_a_404(fake, coffer):
    metadata = {"version": 3, "deletion_time": "2026-01-02T03:04:05Z", "destroyed": False}
    mount = data(path="secret/", options={"version": "2"})
    server = fake(mount, (404, {}, {"data": {"data": None, "metadata": metadata}}))
    done = coffer("kv", "get", "secret/a", COFFER_ADDR=server.address)
    assert done.returncode == 0 and "deletion_time    2026-01-02T03:04:05Z" in done.stdout
    server = fake(mount, (404, {}, {"errors": []}))
    done = coffer("kv", "get", "secret/a", COFFER_ADDR=server.address)
    assert (done.returncode, done.stderr) == (2, "No value found at secret/data/a\n")


def test_a_server_that_knows_no_mounts_has_version_1(fake, coffer):
    server = fake((404, {}, {"errors": []}), data(k="v"))
    assert coffer("kv", "get", "-field=k", "secret/a", COFFER_ADDR=server.address).stdout == "v"
    assert server.requests[1][1] == "/v1/secret/a"


def test_a_patch_that_is_not_allowed_is_done_by_rewriting(fake, coffer):
    mount = data(path="secret/", options={"version": "2"})
    current = data(data={"a": "1", "b": "2"}, metadata={"version": 7})
    server = fake(mount, (403, {}, {"errors": ["permission denied"]}), current, data(version=8))
    done = coffer("kv", "patch", "-remove-data=b", "secret/x", "a=3", COFFER_ADDR=server.address)
    assert done.returncode == 0 and json.loads(server.requests[3][3]) == {"data": {"a": "3"}, "options": {"cas": 7}}


def test_a_patch_by_rewriting_is_made_of_the_version_that_was_named_or_not_at_all(fake, coffer):
    answers = data(path="secret/", options={"version": "2"}), data(data={"a": "1"}, metadata={"version": 7}), data(version=8)
    for cas, code, asked in (("6", 2, 2), ("7", 0, 3)):
        server = fake(*answers)
        done = coffer("kv", "patch", "-method=rw", f"-cas={cas}", "secret/x", "a=3", COFFER_ADDR=server.address)
        assert (done.returncode, len(server.requests)) == (code, asked), done.stderr
        assert ("check-and-set" in done.stderr) == (code == 2)


def test_a_full_disk_is_noticed(fake, coffer):
    server = fake(data(k="v"))
    with open("/dev/full", "w") as full:
        done = subprocess.run([settings.coffer_bin(), "read", "a"], stdout=full, stderr=subprocess.PIPE, text=True,
                              env={"COFFER_ADDR": server.address, "HOME": "/"})
    assert done.returncode == 1 and "Error writing the output" in done.stderr


@pytest.mark.parametrize("answer", [
    (200, {}, []), (200, {}, "x"), (200, {}, {"data": []}), (200, {}, {"data": {"keys": [1, None, {}]}}),
    (200, {}, {"auth": {"client_token": 5, "policies": "x", "metadata": [1]}, "data": {"ttl": "x"}}),
    (200, {}, {"wrap_info": {"token": None, "ttl": "x", "creation_time": "T"}}), (200, {}, {"warnings": [1, None]}),
    (200, {}, {"data": {"n": 10 ** 30, "config": {"servers": [1, {"node_id": 5}]}, "nodes": ["x"]}}),
    (400, {}, {"errors": [1, None]}), (400, {}, {"errors": "x"}), (500, {}, None), (307, {"Location": "::"}, None),
])
def test_no_answer_can_make_it_crash(fake, coffer, answer):
    server = fake(answer)
    for words in (["read", "a"], ["list", "a"], ["list", "-detailed", "a"], ["write", "a", "b=c"], ["status"],
                  ["kv", "get", "a/b"], ["kv", "metadata", "get", "a/b"], ["kv", "patch", "a/b", "c=d"],
                  ["secrets", "list", "-detailed"], ["auth", "list"], ["audit", "list"], ["policy", "list"],
                  ["policy", "read", "a"], ["token", "lookup"], ["token", "capabilities", "a"], ["operator", "init"],
                  ["operator", "key-status"], ["operator", "members"], ["operator", "raft", "list-peers"],
                  ["login", "-method=userpass", "username=a", "password=b"], ["login", "x"], ["lease", "lookup", "a"],
                  ["path-help", "a"], ["operator", "unseal", "a"], ["namespace", "list", "-detailed"], ["namespace", "create", "a"],
                  ["namespace", "patch", "-custom-metadata=a=b", "a"], ["namespace", "delete", "a"], ["namespace", "lock", "a"],
                  ["namespace", "unlock", "a"], ["namespace", "seal-status", "a"], ["namespace", "unseal", "a", "b"]):
        for form in ("table", "yaml"):
            done = coffer(*words, COFFER_ADDR=server.address, COFFER_FORMAT=form)
            assert done.returncode in (0, 1, 2), (words, form, done.stderr)


@pytest.mark.parametrize("status, error, words, hint", [
    (503, "Vault is sealed", "read a", "operator unseal"), (400, "Vault is not initialized", "operator unseal x", "operator init"),
    (403, "permission denied", "read a", "coffer login"), (403, "permission denied", "token lookup", "coffer login"),
    (503, "namespace is sealed", "read a", "namespace unseal"), (404, "namespace not found", "read -ns=b a", "namespace scan"),
    (503, "locked by an administrator", "read a", "namespace unlock"),
    (404, 'no handler for route "auth/a/role/b"', "write auth/a/role/b c=d", "auth list"),
    (404, 'no handler for route "authors/a"', "write authors/a b=c", "secrets list"),
    (404, 'no handler for route "a"', "write a b=c", "secrets list"), (400, "role 'x' not found", "read a", None),
])
def test_who_fails_is_told_what_to_do(fake, coffer, status, error, words, hint):
    server = fake((status, {}, {"errors": [error]}))
    done = coffer(*words.split(), COFFER_ADDR=server.address)
    found = done.stderr.partition("\nHint: ")[2]
    assert done.returncode == 2 and error in done.stderr and (hint in found if hint else not found)


def test_who_forgets_the_namespace_of_a_token_is_told_so(fake, coffer):
    server = fake((403, {}, {"errors": ["permission denied"]}))
    for token, words, is_told in (("hvs.secret.AbC123", [], True), ("hvs.secret.AbC123", ["-ns=a"], False), ("hvs.secret", [], False)):
        done = coffer("read", *words, "a", COFFER_ADDR=server.address, COFFER_TOKEN=token)
        assert ("VAULT_NAMESPACE" in done.stderr) == is_told


def test_who_gives_no_address_is_told_how(coffer):
    done = coffer("kv", "get", "secret/a", VAULT_MAX_RETRIES="0")
    assert done.returncode == 2 and "Set VAULT_ADDR" in done.stderr and "wait for its peers" in done.stderr and "dev mode" not in done.stderr


def test_warnings_of_a_refusal_are_shown(fake, coffer):
    server = fake((404, {}, {"data": None, "warnings": ["use another path"]}))
    done = coffer("write", "a", "b=c", COFFER_ADDR=server.address)
    assert done.returncode == 2 and "* use another path" in done.stderr and "Raw Message" not in done.stderr
    assert coffer("list", "a", COFFER_ADDR=server.address).returncode == 0


def test_what_a_token_may_do_can_be_asked_by_its_accessor(fake, coffer):
    server = fake(data(capabilities=["read", "list"]))
    assert coffer("token", "capabilities", "-accessor", "acc", "a/b", COFFER_ADDR=server.address).stdout == "list, read\n"
    assert server.requests[0][1] == "/v1/sys/capabilities-accessor"
    assert json.loads(server.requests[0][3]) == {"accessor": "acc", "paths": ["a/b"]}
    assert coffer("token", "capabilities", "-accessor", "a/b", COFFER_ADDR=server.address).returncode == 1


def test_a_node_is_asked_to_join_until_it_can_if_that_is_wanted(fake, coffer):
    not_yet, joined = (400, {}, {"errors": ["cannot ask https://node1: sealed"]}), (200, {}, {"joined": True})
    server = fake(not_yet, not_yet, joined)
    done = coffer("operator", "raft", "join", "-retry", "https://node1:8200", COFFER_ADDR=server.address)
    assert done.returncode == 0 and done.stderr.count("cannot ask") == 1 and len(server.requests) == 3
    server = fake((400, {}, {"errors": ["raft storage is already initialized"]}))
    assert coffer("operator", "raft", "join", "-retry", "https://node1:8200", COFFER_ADDR=server.address).returncode == 2
    assert coffer("operator", "raft", "join", "https://node1:8200", COFFER_ADDR=fake(not_yet).address).returncode == 2


def test_what_a_cloud_is_to_be_asked_is_no_address(fake, coffer):
    server = fake((200, {}, {"joined": True}))
    coffer("operator", "raft", "join", "-auto-join-port=8201", "provider=aws tag_key=x", COFFER_ADDR=server.address)
    assert json.loads(server.requests[0][3]) == {"auto_join": "provider=aws tag_key=x", "auto_join_port": 8201}


def test_where_two_variables_name_two_servers_the_one_that_counts_is_said(fake, coffer):
    first, second = fake(data(k="first")), fake(data(k="second"))
    done = coffer("read", "-field=k", "a", BAO_ADDR=first.address, VAULT_ADDR=second.address)
    assert done.stdout == "first" and "BAO_ADDR is used; VAULT_ADDR has a different value" in done.stderr
    for env in ({"COFFER_ADDR": first.address, "BAO_ADDR": second.address}, {"BAO_ADDR": first.address, "VAULT_ADDR": first.address}):
        assert coffer("read", "-field=k", "a", **env).stderr == ""


@pytest.mark.parametrize("end", ["/v1", "/v1/"])
def test_an_address_that_ends_in_v1_is_refused_with_the_right_one(fake, coffer, end):
    server = fake((404, {}, {"errors": []}))
    done = coffer("policy", "list", VAULT_ADDR=server.address + end)
    assert done.returncode == 2 and f"set it to {server.address}\n" in done.stderr and not server.requests


@pytest.mark.parametrize("words, meant", [(["kvget", "a"], '"kv get"'), (["kv", "gte", "a"], '"kv get"'), (["read", "-filed=k", "a"], "-field?")])
def test_who_mistypes_is_told_what_there_is(coffer, words, meant):
    done = coffer(*words)
    assert done.returncode != 0 and meant in done.stderr


def test_a_mistyped_engine_is_told_the_nearest_one(fake, coffer):
    refusal = (400, {}, {"errors": ["plugin not found in the catalog: kvv"]})
    done = coffer("secrets", "enable", "kvv", COFFER_ADDR=fake(refusal, data(secret=["aws", "kv", "transit"])).address)
    assert done.returncode == 2 and "catalog: kvv" in done.stderr and 'Did you mean "kv"?' in done.stderr
