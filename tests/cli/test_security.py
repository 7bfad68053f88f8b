"""Tests `dohle acl`, `dohle user` and `dohle quota`. kcat and raw requests check each change."""

import contextlib
import json
import pathlib
import re

import pytest

from harness import acls, packages, sasl, wire
from harness.cluster import Cluster, combined
from harness.process import run
from harness.scenario import check, contains, equal, eventually
from harness.tool import Tool

AUTHENTICATION = "docs/security/authentication.md"
AUTHORIZATION = "docs/security/authorization.md"
QUOTAS = "docs/security/quotas.md"
PASSWORD = "a secret, with=[signs]"


@pytest.fixture
def secured(kind, tmp_path):
    """Returns a cluster, the Tool of a super user, and the port of an additional listener with SASL."""
    settings = {
        **acls.AUTHORIZER,
        **sasl.listener_properties("CLIENT", dict.fromkeys(("alice", "bob"), "plain")),
        "super.users": "User:ANONYMOUS",
        "delegation.token.secret.key": "key",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,CLIENT:SASL_PLAINTEXT",
    }
    with Cluster(tmp_path, combined(kind), overrides=settings) as cluster:
        _, port = cluster.add_listener("CLIENT").popitem()
        yield cluster.start(), cluster.dohle, port


def tool_of(user, port, directory):
    login = directory / f"{user}.properties"
    jaas = sasl.jaas(sasl.PLAIN, username=user, password="plain")
    login.write_text(f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config={jaas}\n")
    return Tool(directory, f"localhost:{port}", login)


def logs_in(port, *login):
    with contextlib.closing(sasl.Session(wire.Protocol(), port)) as session:
        return session.log_in(*login)


def stored_acls(cluster, principal):
    """Returns the resource and the operation of each ACL of a principal."""
    names = {code: name for name, code in acls.OPERATIONS.items()}
    response = cluster.state.ask(
        cluster.nodes[3], "DescribeAcls", 3, acls.acl_filter(principalFilter=principal)
    )
    return {
        f"{resource['resourceName']} {names[acl['operation']]}"
        for resource in response["resources"]
        for acl in resource["acls"]
    }


@pytest.mark.parametrize("kind", ["dohle"])
def test_kafka_configs_sets_both_passwords(secured):
    _, dohle, port = secured
    dohle.shell(
        "exec -a kafka-configs.sh dohle --alter --entity-type users --entity-name carol "
        "--add-config 'SCRAM-SHA-256=[iterations=8192,password=a b=],SCRAM-SHA-512=[password=c,d]'"
    )
    eventually(lambda: logs_in(port, sasl.SCRAM_256, "carol", "a b="), "the first password works")
    eventually(lambda: logs_in(port, sasl.SCRAM_512, "carol", "c,d"), "the second password works")
    dohle.shell(
        "exec -a kafka-configs.sh dohle --alter --user carol --delete-config SCRAM-SHA-256,SCRAM-SHA-512"
    )
    check("carol" not in dohle("user", "list"), "A password of carol remains.")


def test_kafka_configs_does_not_quote_a_password(offline):
    refused = offline.shell(
        "exec -a kafka-configs.sh dohle --alter --entity-type users --entity-name carol "
        "--add-config 'SCRAM-SHA-256=[password=a],SCRAM-SHA-512=[pasword=hidden]'",
        code=1,
    )
    check("password=TEXT" in refused.err and "hidden" not in refused.err, refused.err)


def test_a_token_file_is_private_from_its_creation(offline, tmp_path):
    waiting = offline.start("-c", "umask 0; exec dohle user token create login --timeout 5m", program="bash")
    eventually((tmp_path / "login").exists, "the file exists")
    contains(pathlib.Path(f"/proc/{waiting.process.pid}/status").read_text(), "Umask:\t0077", "the process")


def test_the_guide_grants_and_revokes_access(secured, tmp_path):
    cluster, dohle, port = secured
    cluster.state.create_topic("orders.eu", 1, 3)
    cluster.await_whole("orders.eu")

    def kcat(user, *words):
        login = [
            "-Xsecurity.protocol=SASL_PLAINTEXT",
            "-Xsasl.mechanism=PLAIN",
            f"-Xsasl.username={user}",
            "-Xsasl.password=plain",
        ]
        _, out, err = run(
            [packages.command("kcat", "kcat"), "-b", f"localhost:{port}", *login, *words],
            stdin="order\n",
            check=False,
        )
        return out + err

    contains(kcat("alice", "-Pt", "orders.eu"), "authorization failed", "a write without ACLs")
    listed = dohle.run_page(AUTHORIZATION, "acl (create|list)")[-1].out
    equal((3, 2), (listed.count("User:alice"), listed.count("User:bob")), "the ACLs that apply to the topic")
    equal("", kcat("alice", "-Pt", "orders.eu"), "the errors of a write")
    equal(
        "order\n", kcat("bob", "-qc1", "-Xauto.offset.reset=earliest", "-G", "billing", "orders.eu"), "a read"
    )
    dohle.run_page(AUTHORIZATION, "acl delete")
    contains(kcat("bob", "-Cet", "orders.eu"), "authorization failed", "a read after the deletion")
    bob = tool_of("bob", port, tmp_path)
    for subject in ("acl", "user", "quota"):
        bob(subject, "list", code=4)
    equal("unknown", bob.json("cluster", "health", code=4)["health"], "the health without permissions")


@pytest.mark.quick
def test_only_the_acls_that_were_shown_are_deleted(cluster, dohle, unique):
    principal = unique("User:payments")
    dohle.run_page("docs/how-to/transactions.md", "acl create", {"User:payments": principal})
    granted = {
        f"{name} {operation}"
        for name in ("debits", "credits", "payments-0")
        for operation in ("WRITE", "DESCRIBE", "CREATE")
    } - {"payments-0 CREATE"}
    dohle("acl", "delete", "--principal", principal, stdin="no\n", code=1)
    equal(granted, stored_acls(cluster, principal), "the ACLs of a producer")
    create = ["acl", "create", "--principal", principal, "--operation"]
    dohle(*create, "AlterConfigs", "--cluster-resource", "--permission", "deny")
    deletion = dohle.start("acl", "delete", "--principal", principal, "-o", "json")
    eventually(lambda: deletion.log_tail().count(principal) == len(granted), "the matches are shown")
    dohle(*create, "read", "--topic", "late")
    deletion.send("yes")
    equal(len(granted), len(json.loads(deletion.next_line(60))["deleted"]), "the number of deleted ACLs")
    equal({"late READ", "kafka-cluster ALTER_CONFIGS"}, stored_acls(cluster, principal), "the other ACLs")
    for code in (0, 5):
        dohle("acl", "delete", "--principal", principal, "--permission", "any", "--yes", code=code)
    equal(set(), stored_acls(cluster, principal), "the remaining ACLs")


def test_passwords_and_tokens_work_and_stay_secret(secured, tmp_path):
    _, dohle, port = secured
    mechanisms = (sasl.SCRAM_256, sasl.SCRAM_512)
    dohle("user", "set-password", "alice", stdin="\n", code=2)
    results = [dohle.run("user", "set-password", "alice", PASSWORD, code=2)]
    results += dohle.run_page(AUTHENTICATION, "set-password", stdin=f"{PASSWORD}\n")
    eventually(lambda: logs_in(port, sasl.SCRAM_512, "alice", PASSWORD), "the password works")
    results.append(
        dohle.run(
            "user",
            "set-password",
            "alice",
            "--mechanism",
            sasl.SCRAM_256,
            "--iterations",
            8192,
            "-ojson",
            stdin=PASSWORD,
        )
    )
    dohle("user", "set-password", "alice", stdin="changed\n")
    eventually(lambda: all(logs_in(port, m, "alice", "changed") for m in mechanisms), "both passwords change")
    equal([8192, 4096], [row["iterations"] for row in dohle.json("user", "list")], "the iterations")
    contains(dohle.run_page("docs/security/threat-model.md", "user list")[0].out, "alice", "the users")
    dohle.run_page(AUTHENTICATION, "user delete")
    eventually(lambda: not any(logs_in(port, m, "alice", "changed") for m in mechanisms), "alice is refused")
    dohle("user", "delete", "alice", "--yes", code=5)

    # An anonymous client gets no token, and its attempt leaves no file in the way.
    dohle.run_page(AUTHENTICATION, "token create", code=1)
    bob = tool_of("bob", port, tmp_path)
    results += bob.run_page(AUTHENTICATION, "token create")
    bob.run_page(AUTHENTICATION, "token create", code=1)
    bob("user", "token", "create", "stolen.properties", "--owner", "User:alice", code=4)
    login = tmp_path / "job.properties"
    equal(0, login.stat().st_mode & 0o077, "the permissions of other users")
    token, hmac = re.search('username="(.*?)" password="(.*?)"', login.read_text()).groups()
    equal(
        [(token, "User:bob", ["User:scheduler"])],
        [(row["token"], row["owner"], row["renewers"]) for row in bob.json("user", "token", "list")],
        "the tokens",
    )
    eventually(lambda: logs_in(port, sasl.SCRAM_512, token, hmac, ",tokenauth=true"), "the token works")
    results += bob.run_page(AUTHENTICATION, "token (list|renew|expire)", {"TOKENID": token})
    eventually(
        lambda: not logs_in(port, sasl.SCRAM_512, token, hmac, ",tokenauth=true"), "the token is refused"
    )
    check(PASSWORD not in str(results) and hmac not in str(results), f"a secret is in {results}")


@pytest.mark.quick
def test_a_quota_belongs_to_exactly_one_entity(cluster, dohle):
    def stored():
        response = cluster.state.ask(cluster.nodes[3], "DescribeClientQuotas", 1, {"components": []})
        return {
            value["value"]: {part["entityType"]: part["entityName"] for part in entry["entity"]}
            for entry in response["entries"]
            for value in entry["values"]
        }

    dohle.run_page(QUOTAS, "quota set")
    dohle("quota", "set", "--user", "alice", "--default-client-id", "request_percentage=12.5")
    dohle("quota", "set", "--ip", "127.0.0.9", "connection_creation_rate=7")
    dohle("quota", "set", "--user", "alice", "producer_rate=1", code=2)
    others = {12.5: {"user": "alice", "client-id": None}, 7: {"ip": "127.0.0.9"}}
    equal({1048576: {"user": "alice"}, **others}, stored(), "the quotas")
    equal(
        {(None, 1048576), ("<default>", 12.5)},
        {(row["client_id"], row["value"]) for row in dohle.json("quota", "list", "--user", "alice")},
        "the quotas of alice",
    )
    dohle.run_page(QUOTAS, "quota (list|delete)")
    dohle("quota", "delete", "--user", "alice", "--yes", code=5)
    equal(others, stored(), "the other quotas")
    dohle("quota", "delete", "--user", "alice", "--default-client-id", "--yes")
    dohle("quota", "delete", "--ip", "127.0.0.9", "--yes")
    equal({}, stored(), "the remaining quotas")


@pytest.mark.parametrize("kind", ["dohle"])
def test_a_verdict_needs_access_to_all_topics_of_the_group(secured, tmp_path):
    cluster, dohle, port = secured
    for topic in ("open", "secret"):
        cluster.create_topic(topic, 1, 3)
    dohle("acl", "create", "--principal", "User:bob", "--consumer", "--topic", "open", "--group", "*")
    dohle("group", "reset", "plain", "--topic", "open", "--to", "end", "--yes")
    dohle("group", "reset", "mixed", "--topic", "open", "--topic", "secret", "--to", "end", "--yes")

    def verdicts(tool):
        return [tool.json("group", "describe", group)["verdict"] for group in ("plain", "mixed")]

    eventually(lambda: verdicts(dohle) == ["Stopped"] * 2, "both groups have a verdict", 120, 1)
    equal(["Stopped", None], verdicts(tool_of("bob", port, tmp_path)), "the verdicts that bob sees")
