"""Runs clusters whose nodes are each Apache Kafka or Dohle, with a static or a dynamic controller quorum.

A node gets its addresses when it is created (see network.py), so the configuration of every node can name
them before any node runs. Both kinds of node read the same properties file.
"""

import base64
import os
import pathlib
import signal
import subprocess
import uuid

from . import broker as brokers
from .cluster_state import ClusterState
from .network import Loopback
from .process import Failure
from .scenario import check, eventually
from .tool import Tool

APACHE, DOHLE = "apache", "dohle"
BOTH, BROKER, CONTROLLER = "broker,controller", "broker", "controller"

_SETTINGS = {
    "auto.create.topics.enable": "false",
    # Preferred leaders are elected only when a scenario requests it.
    "auto.leader.rebalance.enable": "false",
    "controlled.shutdown.enable": "true",
    # All nodes detect failures as they do in production. Any explicit session timeout turns Dohle's pings
    # off.
    "broker.session.timeout.ms": None,
    "broker.heartbeat.interval.ms": None,
}


def _replication(broker_count):
    """Returns the usual replication settings of production, or the closest ones for fewer brokers."""
    copies = max(1, min(broker_count, 3))
    topics = ("default", "offsets.topic", "transaction.state.log", "share.coordinator.state.topic")
    minimums = ("min.insync.replicas", *(f"{topic}.min.isr" for topic in topics[2:]))
    return {f"{topic}.replication.factor": copies for topic in topics} | dict.fromkeys(
        minimums, min(copies, 2)
    )


def combined(kinds=DOHLE, count=3):
    """Describes the nodes from 1 to `count` with both roles. They take a list of `kinds` in turn."""
    kinds = [kinds] if isinstance(kinds, str) else kinds
    return {i + 1: (kinds[i % len(kinds)], BOTH) for i in range(count)}


def random_uuid():
    """Returns a UUID in Kafka's format, which is URL-safe base64 without padding or a leading dash."""
    while True:
        text = base64.urlsafe_b64encode(uuid.uuid4().bytes).decode().rstrip("=")
        if not text.startswith("-"):
            return text


class Node:
    """Represents one member of a cluster.

    Its id, addresses and data directory are fixed, but the program that runs on them can change between
    Apache Kafka and Dohle.
    """

    def __init__(self, cluster, node_id, kind, roles):
        self.cluster, self.node_id, self.roles = cluster, node_id, roles
        self.directory = cluster.directory / f"node-{node_id}"
        self.directory_id = random_uuid()
        self.paused = False
        # True while the node is cut off from the network. The harness then sends it no requests.
        self.apart = False
        self.host, self.port, self.controller_port, self._prefix = cluster.network.place(node_id)
        self.environment = {}  # Additional environment variables of the node's process.
        self._formatted = False
        self._running = False  # True if the test has started the node and has not stopped it since.
        self.overrides = {}  # The properties that apply only to this node.
        self.further_ports = {}  # Maps the name of each listener of Cluster.add_listener() to its port.
        self.become(kind)

    def become(self, kind):
        """Makes the next start run the program `kind` on the same directory. The node must be stopped."""
        if not (self.directory / "data").exists():
            self.directory.mkdir(parents=True, exist_ok=True)
        self.kind = kind
        self.program = self.cluster.programs[kind](self.directory)
        self.program.port, self.program.controller_port = self.port, self.controller_port
        self.program.prefix, self.program.environment = self._prefix, self.environment
        self.program.cluster_id = self.cluster.cluster_id
        return self

    @property
    def data(self):
        return self.program.data

    @property
    def log_dirs(self):
        """Returns the log directories. The first one holds the metadata log."""
        return [pathlib.Path(path) for path in self.overrides.get("log.dirs", str(self.data)).split(",")]

    def partition_directory(self, topic, partition):
        """Returns the replica's directory, or its path in the first log directory if none exists."""
        places = [path / f"{topic}-{partition}" for path in self.log_dirs]
        return next((place for place in places if place.is_dir()), places[0])

    @property
    def log_path(self):
        return self.program.log_path

    @property
    def pid(self):
        return self.program.process.pid

    @property
    def bootstrap(self):
        return f"{self.host}:{self.port}"

    @property
    def controller_address(self):
        return f"{self.host}:{self.controller_port}"

    def is_broker(self):
        return BROKER in self.roles

    def is_controller(self):
        return CONTROLLER in self.roles

    def alive(self):
        return self.program.alive()

    def serves(self):
        return self.alive() and not self.paused and not self.apart

    def write_properties(self):
        ports = {self.cluster.listener: self.port, **self.further_ports} if self.is_broker() else {}
        advertised = [f"{name}://{self.host}:{port}" for name, port in ports.items()]
        controller = [f"CONTROLLER://{self.controller_address}"] if self.is_controller() else []
        self.program.overrides.update(
            {
                **_SETTINGS,
                **self.cluster.replication,
                # One node has a single event loop, which is the default on two cores. The others have two.
                **({"dohle.event.loops": "1"} if self.node_id == 2 and self.kind == DOHLE else {}),
                **self.cluster.quorum_properties(),
                "process.roles": self.roles,
                "node.id": str(self.node_id),
                "listeners": ",".join(advertised + controller),
                "advertised.listeners": ",".join(advertised) or None,
                **self.cluster.overrides,
                **self.overrides,
            }
        )
        return self.program.write_properties()

    def launch(self):
        """Starts the process without waiting for it. Formats the log directories before the first start."""
        properties = self.write_properties()
        if not self._formatted:
            self.program.format(properties, *self.cluster.format_words(self))
            self._formatted = True
        self.program.launch(properties)
        self.paused, self._running = False, True
        return self

    def forget(self):
        """Makes the next start format the log directories again. Call it after emptying them."""
        self._formatted = False

    def death(self):
        """Returns a description of the exit if the process has exited unexpectedly, and None otherwise."""
        if not self._running or self.alive():
            return None
        return (
            f"node {self.node_id} ({self.kind}) ended with code {self.program.process.returncode}\n"
            f"{self.program.log_tail()}"
        )

    def _answers_or_died(self):
        return self.death() or brokers.answers(
            self.port if self.is_broker() else self.controller_port, self.host, self.cluster.tls
        )

    def await_answer(self, timeout_s=90):
        try:
            answer = eventually(
                self._answers_or_died,
                f"node {self.node_id} ({self.kind}) responds to requests",
                timeout_s,
                0.05,
            )
        except Failure as failure:
            raise Failure(f"{failure}\n{self.program.log_tail()}") from None
        if answer is not True:
            raise Failure(answer)
        return self

    def start(self, timeout_s=90):
        return self.launch().await_answer(timeout_s)

    def stop(self, timeout_s=60):
        self._running = False
        self.program.stop(timeout_s)

    def leave(self):
        """Sends SIGTERM without waiting for the process to exit."""
        self._running = False
        self.program.process.send_signal(signal.SIGTERM)

    def kill(self):
        self._running = False
        self.program.kill()
        self.paused = False

    def pause(self):
        """Suspends the process with SIGSTOP. Its connections stay open, but it does not respond."""
        self.program.process.send_signal(signal.SIGSTOP)
        # On a busy machine, the other threads keep serving until one thread has run and received the signal.
        if self.alive():
            os.waitid(os.P_PID, self.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        self.paused = True

    def resume(self):
        self.program.process.send_signal(signal.SIGCONT)
        self.paused = False

    def cpu_s(self):
        fields = (self._proc("stat")).rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def resident_bytes(self):
        return next(
            int(line.split()[1]) * 1024
            for line in self._proc("status").splitlines()
            if line.startswith("VmRSS:")
        )

    def _proc(self, name):
        with open(f"/proc/{self.pid}/{name}", encoding="ascii", errors="replace") as file:
            return file.read()

    def close(self):
        if self.program.process is not None and self.alive():
            self.kill()


class Cluster:
    """Controls a set of nodes. As a context manager, it kills them on exit.

    `nodes` maps each node id to (kind, roles). `voters` is "static" (controller.quorum.voters with
    kraft.version 0) or "dynamic" (KIP-853). `overrides` holds properties for all nodes. The replication
    factors follow from the number of brokers in `nodes`. `dohle` is the command-line tool for these brokers.
    """

    def __init__(
        self,
        directory,
        nodes,
        voters="static",
        overrides=None,
        programs=None,
        network=None,
        cluster_id=brokers.CLUSTER_ID,
    ):
        self.cluster_id = cluster_id
        self.directory = directory
        self.network = network or Loopback()
        self.voters = voters
        self.listener = "PLAINTEXT"  # The name of the brokers' client listener.
        self.tls = None  # The ssl.SSLContext with which the harness connects. See certificates.py.
        self.format_options = []  # Further options of the storage tool, such as --release-version.
        self.overrides = overrides or {}
        self.programs = programs or brokers.KINDS
        self.nodes = {}
        for node_id, (kind, roles) in nodes.items():
            self.nodes[node_id] = Node(self, node_id, kind, roles)
        self.replication = _replication(len(self.brokers()))
        self.state = ClusterState(self)
        self.dohle = Tool(directory, self.bootstrap)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def brokers(self):
        return [node for node in self.nodes.values() if node.is_broker()]

    def controllers(self):
        return [node for node in self.nodes.values() if node.is_controller()]

    @property
    def bootstrap(self):
        """Returns the addresses of all brokers as a bootstrap list.

        The brokers that are serving come first.
        """
        return ",".join(node.bootstrap for node in sorted(self.brokers(), key=lambda node: not node.serves()))

    @property
    def serving_bootstrap(self):
        """Returns a bootstrap list without the brokers that are stopped, paused or cut off."""
        return ",".join(node.bootstrap for node in self.brokers() if node.serves())

    @property
    def bootstrap_controllers(self):
        return ",".join(node.controller_address for node in self.controllers())

    def add(self, node_id, kind, roles):
        """Adds a node that is not an initial voter, and returns it without starting it."""
        self.nodes[node_id] = Node(self, node_id, kind, roles)
        self.nodes[node_id].directory_id = None
        return self.nodes[node_id]

    def add_listener(self, name):
        """Gives each broker a further listener from its next start on, and returns {broker: port}."""
        for node in self.brokers():
            node.further_ports[name] = brokers.free_port()
        return {node: node.further_ports[name] for node in self.brokers()}

    def _initial_voters(self):
        return [node for node in self.controllers() if node.directory_id]

    def quorum_properties(self):
        if self.voters == "static":
            names = ",".join(f"{node.node_id}@{node.controller_address}" for node in self._initial_voters())
            return {"controller.quorum.voters": names, "controller.quorum.bootstrap.servers": None}
        return {
            "controller.quorum.voters": None,
            "controller.quorum.bootstrap.servers": self.bootstrap_controllers,
        }

    def format_words(self, node):
        """Returns the options of the storage tool. Each program enables its own default features."""
        if self.voters == "static":
            return self.format_options
        if not node.is_controller() or not node.directory_id:
            return ["--no-initial-controllers", *self.format_options]
        voters = ",".join(
            f"{n.node_id}@{n.controller_address}:{n.directory_id}" for n in self._initial_voters()
        )
        return ["--initial-controllers", voters, *self.format_options]

    def start(self, timeout_s=150):
        """Starts all nodes, and waits until every broker lists all the others."""
        # Formatting is slow for Apache Kafka, and its brokers exit after a minute without a controller.
        for node in sorted(self.nodes.values(), key=lambda node: not node.is_controller()):
            node.launch()
        for node in self.nodes.values():
            node.await_answer(timeout_s)
        self.await_brokers(timeout_s)
        return self

    def await_brokers(self, timeout_s=60):
        """Waits until every serving broker reports exactly the serving brokers as registered and unfenced."""
        wanted = {node.node_id for node in self.brokers() if node.serves()}
        for node in self.brokers():
            if node.serves():
                eventually(
                    lambda n=node: self.state.brokers(n) == wanted,
                    f"node {node.node_id} lists the brokers {sorted(wanted)}",
                    timeout_s,
                )

    def await_whole(self, *topics, timeout_s=60):
        """Waits until every partition of `topics` (by default, all topics) has a leader and a full ISR."""
        eventually(
            lambda: self.state.whole(topics),
            f"all replicas of {topics or 'all topics'} are in sync",
            timeout_s,
        )
        for topic in topics:  # Apache Kafka announces a leader before that broker has created its replica.
            eventually(
                lambda t=topic: [self.state.high_watermark(t, p) for p in self.state.partitions(t)],
                f"the leaders of {topic} respond to ListOffsets",
                timeout_s,
            )

    def create_topic(self, name, *arguments, **options):
        """Calls ClusterState.create_topic(), waits until all replicas are in sync, and returns self."""
        self.state.create_topic(name, *arguments, **options)
        self.await_whole(name)
        return self

    def samples(self, name, label=""):
        """Returns the values of a metric whose labels contain `label`, from all serving Dohle brokers."""
        programs = [node.program for node in self.brokers() if node.serves() and node.kind == DOHLE]
        return [value for program in programs for value in program.samples(name, label)]

    def restart(self, node):
        node.stop()
        node.start()
        self.await_brokers()

    def stop(self, timeout_s=20):
        """Sends SIGTERM to all nodes, and kills each node that does not exit within `timeout_s`.

        The last Apache Kafka nodes do not exit in time, because no controller is left to approve their
        shutdown.
        """
        for node in self.nodes.values():
            if node.alive():
                node.leave()
        for node in self.nodes.values():
            try:
                node.program.process.wait(timeout_s)
            except subprocess.TimeoutExpired:
                node.kill()

    def check_alive(self):
        """Raises Failure if the process of any node has exited unexpectedly."""
        deaths = [death for node in self.nodes.values() if (death := node.death())]
        check(not deaths, "\n".join(deaths))

    def close(self):
        for node in self.nodes.values():
            node.close()
        self.dohle.close()
        self.state.close()
        self.network.close()
