"""Changes listeners and config providers at run time, and compares the outcome with Apache Kafka's."""

import contextlib
import socket

import pytest

from conformance.wire.test_settings import DELETE, SET, describe
from conformance.wire.transcript import Transcript
from harness import sasl
from harness.broker import KINDS, answers, free_port
from harness.certificates import Authority
from harness.scenario import check, eventually

TRANSCRIPTS = "settings"
MAP = "listener.security.protocol.map"
PROTOCOLS = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SPARE:PLAINTEXT,NEW:PLAINTEXT"
PROVIDER = "org.apache.kafka.common.config.provider.EnvVarConfigProvider"


class Node:
    """Runs a broker that advertises only PLAINTEXT, and that also has the listener SPARE."""

    def __init__(self, protocol, broker):
        self.broker = broker
        self.ports = {name: free_port() for name in ("PLAINTEXT", "CONTROLLER", "SPARE", "NEW", "OTHER")}
        broker.port, broker.controller_port = self.ports["PLAINTEXT"], self.ports["CONTROLLER"]
        broker.environment |= {"SECRET_JAAS": sasl.jaas(sasl.PLAIN, user_alice="secret"), "NUMBER": "1234567"}
        broker.overrides |= {
            "listeners": self.listeners("SPARE"),
            MAP: PROTOCOLS,
            "config.providers": "env",
            "config.providers.env.class": PROVIDER,
            "config.providers.env.param.allowlist.pattern": "SECRET_.*",
        }
        self.t = Transcript(protocol, broker.start())

    def listeners(self, *names, **moved):
        """Returns a value of `listeners`. `moved` maps a listener to the name of its port, or to None."""
        ports = {name: name for name in ("PLAINTEXT", "CONTROLLER", *names)} | moved
        return ",".join(f"{name}://localhost:{self.ports[port]}" for name, port in ports.items() if port)

    def alter(self, what, values, keep=True):
        """Records the error code of a change. None deletes a key. Without `keep`, it is only validated."""
        configs = [
            {"name": key, "configOperation": DELETE if value is None else SET, "value": value}
            for key, value in values.items()
        ]
        resources = [{"resourceType": 4, "resourceName": "1", "configs": configs}]
        response = self.t.ask(
            "IncrementalAlterConfigs", 1, quiet=True, resources=resources, validateOnly=not keep
        )
        error = response["responses"][0]["errorCode"]
        self.t.lines += [f"> {what}", f"< {error}"]
        if keep and not error and values.get("listeners"):
            describe(self.t, "broker", "listeners", lambda entry: entry["value"] == values["listeners"])

    def await_ports(self, *names):
        """Waits until exactly these ports accept connections, besides those of PLAINTEXT and CONTROLLER."""

        def is_open(name):
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", self.ports[name])) == 0

        expected = {"PLAINTEXT", "CONTROLLER", *names}
        eventually(lambda: set(filter(is_open, self.ports)) == expected, f"the open ports are {expected}")

    def connect(self, name):
        return contextlib.closing(sasl.Session(self.t.protocol, self.ports[name]))


@pytest.fixture(scope="module")
def module_node(protocol, broker_kind, tmp_path_factory):
    node = Node(protocol, KINDS[broker_kind](tmp_path_factory.mktemp("listeners"), {}))
    with contextlib.closing(node.t):
        yield node
    node.broker.kill()


@pytest.fixture
def node(module_node):
    module_node.t.lines.clear()
    return module_node


def test_matches_apache_kafka_on_changes_of_listeners(node, verify):
    node.t.topic("t")
    node.alter("add a listener", {"listeners": node.listeners("SPARE", "NEW")})
    node.await_ports("SPARE", "NEW")
    with node.connect("NEW") as session, node.connect("SPARE") as spare:
        node.t.note(node.t.text(session.ask("Metadata", 12, topics=[{"name": "t"}]), hide=["controllerId"]))
        for what, values in {
            "add a listener without a protocol": {"listeners": node.listeners("OTHER")},
            "use a port twice": {"listeners": node.listeners(NEW="PLAINTEXT")},
            "remove the advertised listener": {"listeners": node.listeners("NEW", PLAINTEXT=None)},
            "remove the controller listener": {"listeners": node.listeners(CONTROLLER=None)},
            "move the inter-broker listener": {"listeners": node.listeners(PLAINTEXT="OTHER")},
            "move the controller listener": {"listeners": node.listeners(CONTROLLER="OTHER")},
            **{
                f"change the protocol of {name}": {MAP: PROTOCOLS.replace(f"{name}:PLAINTEXT", f"{name}:SSL")}
                for name in ("NEW", "SPARE", "CONTROLLER")
            },
            "add TLS without a key": {MAP: f"{PROTOCOLS},OTHER:SSL", "listeners": node.listeners("OTHER")},
            "add SASL without a JAAS entry": {
                MAP: f"{PROTOCOLS},OTHER:SASL_PLAINTEXT",
                "listeners": node.listeners("OTHER"),
            },
            "configure a missing listener": {"listener.name.other.max.connections": "5"},
        }.items():
            node.alter(what, values, keep=False)
        check(spare.is_open(), "The static listener does not answer.")
        node.alter("remove an added and a static listener", {"listeners": node.listeners()})
        node.await_ports()
        eventually(lambda: not session.is_open() and not spare.is_open(), "their connections are closed")
    node.alter("add them again", {"listeners": node.listeners("SPARE", "NEW")})
    node.await_ports("SPARE", "NEW")
    node.alter("move a listener", {"listeners": node.listeners("SPARE", NEW="OTHER")})
    node.await_ports("SPARE", "NEW")
    node.t.close()
    node.broker.restart()
    node.await_ports("SPARE", "OTHER")
    node.alter("delete the setting", {"listeners": None})
    node.await_ports("SPARE")
    with socket.create_server(("127.0.0.1", 0)) as occupied:
        value = f"{node.listeners('SPARE')},NEW://localhost:{occupied.getsockname()[1]}"
        node.alter("add a listener whose port is in use", {"listeners": value}, keep=False)
    verify(node.t.lines)


def test_matches_apache_kafka_on_dynamic_providers(node, verify, tmp_path):
    own = {"config.providers": "own", "config.providers.own.class": PROVIDER}
    node.alter("declare a provider without a class", {"config.providers": "own"}, keep=False)
    node.alter("declare an unknown class", own | {"config.providers.own.class": "a.B"}, keep=False)
    node.alter("declare a provider", own)
    # Apache Kafka describes the new source a moment before the new value.
    describe(node.t, "broker", "config.providers", lambda entry: entry["value"] == "own")
    for key in own:
        node.t.note(node.t.text(describe(node.t, "broker", key)))
    node.alter("copy a variable into a visible setting", {"log.retention.ms": "${own:NUMBER}"}, keep=False)
    identity = Authority(tmp_path / "ca").issue("node")
    node.alter(
        "add a SASL listener whose users are in a variable, and a TLS listener",
        {
            MAP: PROTOCOLS.replace("NEW:PLAINTEXT", "LOGIN:SASL_PLAINTEXT,OTHER:SSL"),
            "listeners": node.listeners("SPARE", "OTHER", LOGIN="NEW"),
            "listener.name.login.sasl.enabled.mechanisms": sasl.PLAIN,
            "listener.name.login.plain.sasl.jaas.config": "${own:SECRET_JAAS}",
            **{f"listener.name.other.{key}": value for key, value in identity.stores().items()},
        },
    )
    node.await_ports("SPARE", "NEW", "OTHER")
    for password in ("secret", "wrong"):
        with node.connect("NEW") as session:
            node.t.note(
                f"The password {password} is accepted: {session.log_in(sasl.PLAIN, 'alice', password)}"
            )
    check(answers(node.ports["OTHER"], tls=identity.context()), "The TLS listener does not answer.")
    verify(node.t.lines)
