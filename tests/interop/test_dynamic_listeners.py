"""Adds, changes and removes a SASL_SSL listener with Apache Kafka's tool, on three brokers without security.

The brokers have no advertised.listeners, so they advertise the listeners that they open when they start.
"""

import contextlib
import socket

from harness import packages, sasl, wire
from harness.broker import answers, free_port
from harness.certificates import Authority
from harness.process import run
from harness.scenario import check, contains, equal, eventually
from interop import tools
from interop.ground import Ground

MAP = "listener.security.protocol.map"
PROTOCOLS = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,APPS:PLAINTEXT"
PREFIX = "listener.name.new."


def new_ground(testbed):
    ground = Ground(testbed, "listeners", **{"advertised.listeners": None, MAP: PROTOCOLS})
    ground.cluster.add_listener("APPS")
    ground.cluster.format_options += sasl.add_scram_words({"alice": "secret"})
    return ground


def _configure(ground, node, values=None, delete=(), ok=True):
    added = ",".join(f"{key}=[{value}]" for key, value in (values or {}).items())
    change = ["--add-config", added] if added else ["--delete-config", ",".join(delete)]
    words = ["--bootstrap-server", node.bootstrap, "--alter", "--broker", str(node.node_id), *change]
    return ground.tools.call(tools.CONFIG, *words, ok=ok)


def _listeners(node, **changed):
    ports = {"PLAINTEXT": node.port, "CONTROLLER": node.controller_port, **node.further_ports, **changed}
    return ",".join(f"{name}://{node.host}:{port}" for name, port in ports.items())


def _kcat(address, *words, **options):
    return run([packages.command("kcat", "kcat"), "-b", address, *words], **options)[1]


def _check_records(ground, address, *login):
    """Writes to a partition on each broker, with all replicas in sync, and reads the records."""
    topic = ground.topic("listeners", **{"min.insync.replicas": 3})
    for partition in "012":
        _kcat(address, *login, "-P", "-t", topic, "-p", partition, "-X", "acks=all", stdin=f"{partition}\n")
    equal(list("012"), sorted(_kcat(address, *login, "-C", "-t", topic, "-e", "-q").split()), "the records")


def test_a_secured_listener_is_added_and_removed(ground):
    authority, nodes = Authority(ground.directory / "ca"), ground.cluster.brokers()
    ports = {node: free_port() for node in nodes}
    identity = authority.issue(
        "node", hosts=["DNS:localhost", *(f"IP:{socket.gethostbyname(n.host)}" for n in nodes)]
    )
    security = {
        MAP: f"{PROTOCOLS},NEW:SASL_SSL",
        f"{PREFIX}sasl.enabled.mechanisms": sasl.SCRAM_512,
        f"{PREFIX}scram-sha-512.sasl.jaas.config": sasl.jaas(sasl.SCRAM_512),
        **{PREFIX + key: value for key, value in identity.stores().items()},
    }
    properties = {
        "security.protocol": "SASL_SSL",
        "ssl.ca.location": authority.certificate,
        "sasl.mechanism": sasl.SCRAM_512,
        "sasl.username": "alice",
        "sasl.password": "secret",
    }
    login = [word for key, value in properties.items() for word in ("-X", f"{key}={value}")]
    first, address = nodes[0], f"{nodes[0].host}:{ports[nodes[0]]}"

    def serves(node):
        return answers(ports[node], node.host, identity.context())

    for node in nodes:
        _configure(ground, node, {"listeners": _listeners(node, NEW=ports[node]), **security})
        eventually(lambda n=node: serves(n), f"node {node.node_id} opens the listener")
    for node in nodes:
        ground.cluster.restart(node)
    _check_records(ground, address, *login)

    _configure(ground, first, {f"{PREFIX}max.connections": 0})
    eventually(lambda: not serves(first), "the limit of the listener applies")
    _configure(ground, first, delete=["listeners", f"{PREFIX}max.connections", *security])
    eventually(lambda: "Closed listener NEW" in first.log_path.read_text(), "the listener is closed")
    _configure(
        ground, first, {"listeners": _listeners(first, NEW=ports[first]), MAP: f"{PROTOCOLS},NEW:PLAINTEXT"}
    )
    eventually(lambda: answers(ports[first], first.host), "the name is used with another protocol")
    for node in nodes:
        _configure(ground, node, delete=["listeners", *([MAP] if node is first else security)])
        eventually(lambda n=node: not serves(n) and not answers(ports[n], n.host), "the listener is closed")
    _check_records(ground, first.bootstrap)


def test_a_stored_value_does_not_cut_a_broker_off(ground):
    node = ground.nodes[2]
    apps = f"{node.host}:{node.further_ports['APPS']}"
    with contextlib.ExitStack() as stack:
        first, second = (
            stack.enter_context(socket.create_server((node.host, 0))).getsockname()[1] for _ in "12"
        )
        _configure(
            ground,
            node,
            {"listeners": _listeners(node, APPS=first, NEW=second), MAP: f"{PROTOCOLS},NEW:PLAINTEXT"},
        )
        ground.cluster.restart(node)
    for name in ("APPS", "NEW"):
        contains(node.log_path.read_text(), f"Listener {name} cannot be opened", "the log")
    _check_records(ground, apps)
    _configure(ground, node, {"max.connections": 1000})
    eventually(lambda: answers(second, node.host), "the next change opens the listener")

    # A request to the controller bypasses the validation of the broker.
    moved = [{"name": "listeners", "configOperation": 0, "value": _listeners(node, PLAINTEXT=free_port())}]
    resources = [{"resourceType": 4, "resourceName": "2", "configs": moved}]

    def is_stored_by(controller):
        with contextlib.closing(
            sasl.Session(wire.Protocol(), controller.controller_port, controller.host)
        ) as session:
            return (
                session.ask("IncrementalAlterConfigs", 1, resources=resources)["responses"][0]["errorCode"]
                == 0
            )

    check(any(map(is_stored_by, ground.cluster.controllers())), "No controller has stored the value.")
    ground.cluster.restart(node)
    contains(node.log_path.read_text(), "The stored definition of the listeners is ignored", "the log")
    _check_records(ground, apps)
    _configure(ground, node, delete=["listeners", MAP])
