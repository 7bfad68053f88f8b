"""Topics with spec.bootstrapServers: on a cluster that the operator doesn't run, Dohle's broker or Apache Kafka."""

import itertools
import json

from harness import broker as brokers
from harness.cluster import APACHE, BOTH, BROKER, Cluster
from harness.process import run as run_process
from harness.scenario import check, contains, equal, eventually
from world import topic

from .lag import on_apache_kafka

from . import growth


ALONE = {"default.replication.factor": "1", "min.insync.replicas": "1", "offsets.topic.replication.factor": "1"}


def _partitions(broker, name):
    _, out, _ = run_process(["kcat", "-b", broker.bootstrap, "-L", "-J"])
    found = [t for t in json.loads(out)["topics"] if t["topic"] == name and "error" not in t]
    return len(found[0]["partitions"]) if found else 0


def topics_on(world, broker):
    servers = broker.bootstrap
    name = f"guest-{broker.name}"
    world.write(f"{name}.yaml", topic(name, bootstrapServers=servers, partitions=2, config={"retention.ms": "60000"}))
    world.ready("Topic", name, 30)
    eventually(lambda: _partitions(broker, name) == 2, "2 partitions")
    world.write(f"{name}.yaml", topic(name, bootstrapServers=servers, partitions=4, config={"retention.ms": "90000"}))
    eventually(lambda: _partitions(broker, name) == 4, "4 partitions")
    world.write(f"{name}.yaml", topic(name, bootstrapServers=servers, partitions=4, replicas=2, config={"retention.ms": "90000"}))
    contains(world.not_ready(name, "TooFewBrokers", 30), "there is 1 broker", "the condition")
    world.write(f"{name}.yaml", topic(name, bootstrapServers=servers, partitions=4, config={"retention.ms": "90000"}))
    world.ready("Topic", name, 30)
    world.remove(f"{name}.yaml")
    world.gone("Topic", name)
    eventually(lambda: _partitions(broker, name) == 0, "the deleted topic is gone")


def copied_with_a_throttle(world, cluster):
    """One more replica, on an Apache Kafka of two nodes: the rate is there before the first copy and gone after the last one, as the log says."""
    servers = cluster.nodes[1].bootstrap
    world.write("copied.yaml", topic("copied", bootstrapServers=servers))
    world.ready("Topic", "copied", 30)
    run_process(["kcat", "-b", servers, "-P", "-t", "copied"], stdin="".join(f"{i}\n" for i in range(10000)))
    world.write("copied.yaml", topic("copied", bootstrapServers=servers, replicas=2))
    world.until("Topic", "copied", lambda t: t["status"].get("replicas") == 2, "two replicas", 60)

    def changes():
        text = cluster.nodes[1].log_path.read_text(errors="replace")
        lines = [line.partition("Updating ")[2] for line in text.splitlines() if "broker id=1] Updating" in line]
        lines = itertools.dropwhile(lambda line: "throttled" not in line, lines)
        return [line for line, _ in itertools.groupby(lines)]  # what is set again is told again
    eventually(lambda: len(changes()) >= 4, "the throttle is taken back", 30)
    rate, held, free, end = changes()
    contains(rate, "follower.replication.throttled.rate -> 50000001", "first change")
    contains(held, "follower.replication.throttled.replicas -> *", "second change")
    check("throttled" not in free + end, f"the last changes leave something: {free}, {end}")
    world.remove("copied.yaml")
    world.gone("Topic", "copied")


def nobody_there(world):
    """The first word comes only after its patience with connecting."""
    world.write("alone.yaml", topic("alone", bootstrapServers=f"localhost:{brokers.free_port()}"))
    contains(world.not_ready("alone", "BrokerUnreachable", 60), "localhost", "the condition")
    world.remove("alone.yaml")


def run(session):
    world = session.world().start()
    started = []
    try:
        for kind in ("dohle", "apache"):
            if session.parts and not any(part in f"topics_on_{kind} growth_on_{kind}" for part in session.parts):
                continue
            started.append(brokers.KINDS[kind](session.directory / kind))
            started[-1].start()
            session.run(f"topics_on_{kind}", topics_on, world, started[-1])
            if kind == "apache":
                session.run("topics_on_apache_lag", on_apache_kafka, world, started[-1])
            session.run(f"growth_on_{kind}", growth.on_external_broker, world, started[-1])
        if not session.parts or any(part in "topics_copied_with_a_throttle" for part in session.parts):
            nodes = {1: (APACHE, BOTH), 2: (APACHE, BROKER)}
            started.append(Cluster(session.directory / "two", nodes, overrides=ALONE))
            started[-1].start()
            session.run("topics_copied_with_a_throttle", copied_with_a_throttle, world, started[-1])
        session.run("topics_on_nobody", nobody_there, world)
    finally:
        for broker in started:
            broker.close() if isinstance(broker, Cluster) else broker.kill()
