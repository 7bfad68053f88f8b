"""Gives `dohle doctor` each kind of problem, and checks the diagnosis and the remedy."""

import contextlib
import socket

import pytest

from harness import sasl
from harness.broker import Dohle, dohle_executable, free_port
from harness.certificates import Authority
from harness.cluster import BOTH, BROKER, DOHLE, Cluster, combined, random_uuid
from harness.process import run
from harness.scenario import check, contains, equal, eventually

PROTOCOLS = {
    "PLAINTEXT": "PLAINTEXT",
    "CONTROLLER": "PLAINTEXT",
    "ASTRAY": "PLAINTEXT",
    "TLS": "SSL",
    "MUTUAL": "SSL",
    "EXPIRED": "SSL",
    "MISNAMED": "SSL",
    "LOGIN": "SASL_PLAINTEXT",
}


def login(password, mechanism=sasl.PLAIN):
    return {
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": mechanism,
        "sasl.jaas.config": sasl.jaas(mechanism, username="alice", password=password),
    }


@pytest.fixture(scope="module")
def connect(tmp_path_factory):
    """Starts a broker, and yields a function that returns the flags for a listener and a kind of client."""
    directory = tmp_path_factory.mktemp("doctor")
    authority, stranger = Authority(directory / "ca"), Authority(directory / "other", "Other CA")
    ports = {name: free_port() for name in PROTOCOLS}
    broker = Dohle(
        directory,
        {
            "listeners": ",".join(f"{name}://localhost:{port}" for name, port in ports.items()),
            "advertised.listeners": ",".join(
                f"{name}://localhost:{port}" for name, port in {**ports, "ASTRAY": free_port()}.items()
            ),
            "listener.security.protocol.map": ",".join(map(":".join, PROTOCOLS.items())),
            **authority.issue("broker").stores(),
            "listener.name.mutual.ssl.client.auth": "required",
            "listener.name.expired.ssl.keystore.location": authority.issue("old", days=-1).pem,
            "listener.name.misnamed.ssl.keystore.location": authority.issue("far", hosts=["DNS:far"]).pem,
            "sasl.enabled.mechanisms": sasl.PLAIN,
            "listener.name.login.plain.sasl.jaas.config": sasl.jaas(sasl.PLAIN, user_alice="secret"),
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:ANONYMOUS",
        },
    )
    broker.port, broker.controller_port = ports["PLAINTEXT"], ports["CONTROLLER"]
    tls = {"security.protocol": "SSL", "ssl.truststore.type": "PEM"}
    clients = {
        "plaintext": {},
        "tls": {**tls, "ssl.truststore.location": authority.certificate},
        "other-authority": {**tls, "ssl.truststore.location": stranger.certificate},
        "certificate": authority.issue("alice").java(),
        "alice": login("secret"),
        "wrong-password": login("wrong"),
        "wrong-mechanism": login("secret", sasl.SCRAM_512),
    }

    def flags(listener, client):
        properties = [word for key, value in clients[client].items() for word in ("-X", f"{key}={value}")]
        return ["-b", f"localhost:{ports[listener]}", *properties]

    # The harness would give this broker the id of all other clusters.
    run(
        [
            dohle_executable(),
            "storage",
            "format",
            "--standalone",
            "-t",
            random_uuid(),
            "-c",
            broker.write_properties(),
        ]
    )
    broker.start()
    yield flags
    broker.kill()


def expect(tool, words, problem, code, text):
    report = tool.json("doctor", *words, code=code)
    equal(
        (False, problem, "failed"),
        (report["ok"], report["kind"], report["checks"][-1]["result"]),
        str(report),
    )
    contains(f"{report['problem']} {report['remedy']}", text, "the diagnosis")
    return True


@pytest.mark.quick
def test_doctor_accepts_a_healthy_cluster_and_writes_nothing(dohle, new_topic, unique):
    topic, missing = new_topic(), unique("missing")
    report = dohle.json("doctor", "--topic", topic, "--write", "--group", unique("group"))
    passed = {row["check"] for row in report["checks"] if row["result"] == "ok"}
    equal({"bootstrap", "broker 1", "broker 2", "broker 3", "topic", "group"}, passed, "the passed checks")
    expect(dohle, ["--topic", missing], "topic", 5, f"topic create {missing}")
    equal("", dohle("topic", "consume", topic), "the topic's records")
    check(missing not in dohle("topic", "list"), "the doctor has created a topic")


@pytest.mark.quick
@pytest.mark.parametrize(
    "listener, client, problem, code, text",
    [
        ("ASTRAY", "plaintext", "tcp", 3, "correct advertised.listeners"),
        ("CONTROLLER", "plaintext", "protocol", 1, "not that of a controller"),
        ("PLAINTEXT", "tls", "tls", 3, "does not use TLS"),
        ("TLS", "plaintext", "protocol", 3, "SSL or SASL_SSL"),
        ("TLS", "other-authority", "tls", 4, "ssl.truststore.location"),
        ("EXPIRED", "tls", "tls", 4, "Renew"),
        ("MISNAMED", "tls", "tls", 4, "alternative names"),
        ("MUTUAL", "tls", "tls", 4, "ssl.keystore.location"),
        ("LOGIN", "plaintext", "login", 4, "requires a login"),
        ("LOGIN", "wrong-password", "login", 4, "Check the credentials"),
        ("LOGIN", "wrong-mechanism", "login", 4, "Set sasl.mechanism"),
        ("PLAINTEXT", "alice", "login", 4, "Choose a port with SASL"),
    ],
)
def test_doctor_explains_a_mismatch(offline, connect, listener, client, problem, code, text):
    expect(offline, connect(listener, client), problem, code, text)


def test_doctor_accepts_secured_listeners(offline, connect):
    contains(offline("doctor", *connect("MUTUAL", "certificate")), "with TLS", "the output")
    contains(offline("doctor", *connect("LOGIN", "alice")), "logged in with PLAIN", "the output")


def test_doctor_explains_an_unreachable_address(offline):
    contains(offline.run("doctor", code=3).err, "Check that the broker is running", "the error")
    # The resolver rejects an empty label without asking a name server.
    expect(offline, ["-b", "no..name:1"], "dns", 3, "Check the host name")
    with contextlib.closing(socket.create_server(("127.0.0.1", 0))) as silent:
        words = ["-b", f"127.0.0.1:{silent.getsockname()[1]}", "--timeout", "1s"]
        expect(offline, words, "protocol", 3, "does not respond")


def test_doctor_notices_addresses_of_two_clusters(dohle, cluster, connect):
    addresses = f"{cluster.bootstrap},{connect('PLAINTEXT', 'plaintext')[1]}"
    expect(dohle, ["-b", addresses], "address", 1, "belongs to another cluster")


def test_doctor_names_each_missing_permission(offline, connect):
    admin = connect("PLAINTEXT", "plaintext")
    alice = [*connect("LOGIN", "alice"), "--topic", "orders", "--write", "--group", "billing"]
    offline("topic", "create", "orders", *admin)
    for missing in (
        "Describe on the topic orders",
        "Write on the topic orders",
        "Read on the topic orders",
        "Read on the group billing",
    ):
        expect(offline, alice, "permission", 4, missing)
        operation, _, _, resource, name = missing.split()
        offline(
            "acl",
            "create",
            "--principal",
            "User:alice",
            "--operation",
            operation,
            f"--{resource}",
            name,
            *admin,
        )
    offline("doctor", *alice)


def test_doctor_notices_an_offline_partition_and_a_shared_address(offline, tmp_path):
    nodes = {1: (DOHLE, BOTH), 2: (DOHLE, BROKER)}
    with Cluster(tmp_path, nodes, "dynamic") as cluster:
        cluster.start()
        first, second = cluster.nodes.values()
        words = ["-b", first.bootstrap]
        offline("topic", "create", "orders", "-p", "2", "-r", "1", *words)
        second.stop()
        eventually(
            lambda: expect(offline, [*words, "-t", "orders"], "cluster", 3, "has no leader"),
            "a partition is offline",
            60,
        )
        second.overrides["advertised.listeners"] = f"PLAINTEXT://{first.bootstrap}"
        second.start()
        eventually(lambda: expect(offline, words, "address", 1, "both advertise"), "an address is shared", 60)


def test_doctor_fails_whenever_a_default_client_does(offline, tmp_path):
    with Cluster(tmp_path, combined()) as cluster:
        cluster.start()
        words = ["-b", cluster.nodes[1].bootstrap, "--timeout", "3s"]
        for name, minimum in (("strict", "2"), ("lenient", "1")):
            configs = {"min.insync.replicas": minimum}
            cluster.create_topic(name, -1, assignment={0: [1, 3]}, configs=configs)
        cluster.nodes[3].stop()
        for topic in (["-t", "strict"], []):
            eventually(
                lambda topic=topic: expect(offline, [*words, *topic], "cluster", 3, "min.insync.replicas"),
                "the doctor reports the refused writes",
                60,
            )
        contains(offline("doctor", *words, "-t", "lenient", "--write"), "warning", "the checks")
        cluster.nodes[2].kill()
        eventually(
            lambda: expect(offline, [*words, "-t", "lenient"], "cluster", 3, "quorum"),
            "the quorum is lost",
            60,
        )
