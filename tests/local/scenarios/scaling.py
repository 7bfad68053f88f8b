"""A Cluster grows, shrinks, sleeps and wakes under load: no acknowledged record is lost or doubled, no client sees an error."""

import json
import pathlib
import re

from harness import history, packages
from harness.local_operator import ready
from harness.scenario import check, equal, eventually
from world import condition, topic

LONG = 150  # seconds for what several brokers do, one after the other
CLIENTS = pathlib.Path(__file__).resolve().parents[2] / "interop/clients/python"


def _stream(world, name, topic_name, partitions, **how):
    """An idempotent producer and a consumer group, librdkafka; how: see history.Stream."""
    argv = [packages.python_venv(CLIENTS / "requirements.txt"), CLIENTS / "stream.py"]
    stream = history.Stream(argv, world.bootstrap, topic_name, partitions, name, world.log.parent / f"{name}.log", group=f"readers.{name}", **how)
    stream.await_progress("at first", LONG)
    return stream


def _logs(world, topic_name, partitions):
    logs = {p: [] for p in range(partitions)}
    for line in world.kcat("-C", "-t", topic_name, "-o", "beginning", "-e", "-q", "-f", "%p %o %s\n")[1].splitlines():
        partition, offset, value = line.split(" ")
        logs[int(partition)].append((int(offset), value))
    return logs


def _settle(world, stream, topic_name, partitions):
    stream.await_progress("at the end", LONG)
    stream.drain()
    logs = _logs(world, topic_name, partitions)
    places = {(p, o) for p, found in logs.items() for o, _ in found}
    eventually(lambda: places <= stream.positions_read(), "the group reads to the end", 60, 0.5)
    stream.end()
    history.check_history([stream], logs)
    equal([], stream.refused(), "records that were refused")
    print(f"      {len(stream.acks())} acknowledged, longest gap {history.longest_gap_ms(stream.acks()):.0f} ms", flush=True)


def _scale(world, brokers, **spec):
    world.write("cluster.yaml", world.cluster(brokers=brokers, **spec))


def _has(world, brokers, timeout_s=LONG):
    """Ready with these brokers, which a client sees and no others."""
    def so(cluster):
        there = [b["id"] for b in cluster["status"].get("brokers", [])]
        return ready(cluster) and there == brokers
    world.until("Cluster", "main", so, f"Ready with brokers {brokers}", timeout_s)
    world.await_brokers(brokers)


def _replicas(world, name):
    return [sorted(r["id"] for r in p["replicas"]) for p in world.places(name)]


def one_to_three(world):
    """A Cluster of one becomes one of three while it is written to; Ready says that the voters are as wanted, too."""
    stream = _stream(world, "growing", "early", 2)
    _scale(world, 3)
    _has(world, [0, 1, 2])
    _settle(world, stream, "early", 2)


def three_to_five_to_three(world):
    """Two more, and two less: what they hold moves away first, and no client notices."""
    world.write("moved.yaml", topic("moved", partitions=6, replicas=3))
    world.ready("Topic", "moved", LONG)
    stream = _stream(world, "moving", "moved", 6)
    eventually(lambda: not _throttles(world), "no throttle is left from before", LONG)
    since = len(world.operator.lines)
    _scale(world, 5)
    _has(world, [0, 1, 2, 3, 4])
    _throttled(world, since)
    world.write("spread.yaml", topic("spread", partitions=10, replicas=3))
    world.ready("Topic", "spread", LONG)
    eventually(lambda: any(b > 2 for p in _replicas(world, "spread") for b in p), "the new brokers hold some of a new topic")
    world.produce("spread", range(1000))
    _scale(world, 3)
    _has(world, [0, 1, 2])
    eventually(lambda: [[0, 1, 2]] * 10 == _replicas(world, "spread"), "replicas are on the brokers that stay")
    equal(sorted(map(str, range(1000))), sorted(world.consume("spread")), "records")
    for broker in (3, 4):
        claim = world.get("PersistentVolumeClaim", f"data-main-{broker}")
        equal("done", claim["metadata"]["annotations"]["dohle.dev/removal"], f"removal of broker {broker}")
    _settle(world, stream, "moved", 6)


def replicas_change(world):
    """A topic gets more replicas and fewer again while it is written to, under a throttle that leaves nothing behind."""
    _scale(world, 3, balance={"throttle": "20M"})
    world.write("copied.yaml", topic("copied", partitions=4, replicas=1))
    world.ready("Topic", "copied", LONG)
    stream = _stream(world, "copying", "copied", 4)
    for replicas in (3, 2):
        world.write("copied.yaml", topic("copied", partitions=4, replicas=replicas))
        world.until("Topic", "copied", lambda t, n=replicas: t["status"].get("replicas") == n and condition(t).get("status") == "True",
                    f"Ready with {replicas} replicas", LONG)
        eventually(lambda n=replicas: [n] * 4 == [len(p) for p in _replicas(world, "copied")], f"each partition has {replicas} replicas")
    world.write("copied.yaml", topic("copied", partitions=4, replicas=4))
    check("3 brokers" in world.not_ready("copied", "TooFewBrokers", LONG), "who has three brokers is told so")
    world.write("copied.yaml", topic("copied", partitions=4, replicas=2))
    world.ready("Topic", "copied", LONG)
    eventually(lambda: not _throttles(world), "the throttle goes soon after the last copy", 15)
    _scale(world, 3)
    _settle(world, stream, "copied", 4)


def _throttles(world):
    """Whether the brokers' last throttle is still in place."""
    rates = [line for line in world.operator.lines if re.search(r"AlterConfig Cluster/main: .*throttled\.rate", line)]
    return bool(rates) and "back to its default" not in rates[-1]


def _throttled(world, since):
    """Nobody asked for it: what is copied leaves clients room, and nothing of that stays."""
    rate = r"AlterConfig Cluster/main: .*leader\.replication\.throttled\.rate"
    said = world.said(rf"{rate}=\d+", LONG, since)
    bytes_per_second = int(re.search(r"leader\.replication\.throttled\.rate=(\d+)", said).group(1))
    check(25_000_000 < bytes_per_second <= 100_000_000, f"four fifths of 125 MB/s beside a little load: {said}")
    world.said(rf"{rate} back to its default", LONG, since)


def taken_back(world):
    """Half-way out, and back again: the same brokers as before, open for new replicas."""
    _scale(world, 4)
    _has(world, [0, 1, 2, 3])
    world.write("back.yaml", topic("back", partitions=12, replicas=3), topic("heavy", partitions=12, replicas=3))
    for name in ("back", "heavy"):
        world.ready("Topic", name, LONG)
    # Of more than 20 MB on the broker that is to leave, 1 MB may go in a second: there is a half-way.
    slow = {"balance": {"throttle": "1M"}}
    _scale(world, 4, **slow)
    world.produce("heavy", ["x" * 100_000] * 300, "-X", "sticky.partitioning.linger.ms=0")
    stream = _stream(world, "wavering", "back", 12)
    pid = world.broker_pid(broker=3)
    since = len(world.operator.lines)
    _scale(world, 3, **slow)
    world.said("MoveReplicas Broker/3", LONG, since)
    _scale(world, 4, **slow)
    world.said("Uncordon Broker/3", LONG, since)
    _has(world, [0, 1, 2, 3])
    equal(pid, world.broker_pid(broker=3), "the process of the broker that stayed")
    made = []

    def placed():
        """The controller learns with the broker's next heartbeat that it is open."""
        made.append(f"after-{len(made)}")
        world.write(f"{made[-1]}.yaml", topic(made[-1], partitions=8, replicas=3))
        world.ready("Topic", made[-1], LONG)
        return any(3 in p for p in _replicas(world, made[-1]))
    eventually(placed, "the broker that stayed gets new replicas", LONG)
    _scale(world, 3)
    _has(world, [0, 1, 2])
    _settle(world, stream, "back", 12)


def refused(world):
    """Topics with three replicas forbid less than three brokers; nothing has moved when the number is back."""
    before = [world.broker_pid(broker=b) for b in range(3)]
    _scale(world, 2)
    message = world.until("Cluster", "main", lambda c: "more than the 2 brokers that would be left" in json.dumps(c["status"]), "the refusal", LONG)
    equal("True", condition(message, "Degraded").get("status"), "Degraded")
    _scale(world, 3)
    _has(world, [0, 1, 2])
    equal(before, [world.broker_pid(broker=b) for b in range(3)], "processes")


def hibernates(world):
    """All brokers gone, all volumes there; the same cluster comes back, also under another operator."""
    first = world.ready("Cluster", "main", LONG)["status"]["clusterId"]
    records = sorted(world.consume("moved"))
    _scale(world, 3, hibernated=True)
    world.until("Cluster", "main", lambda c: c["status"]["phase"] == "Hibernated", "Hibernated", LONG)
    equal([None] * 3, [world.broker_pid(broker=b) for b in range(3)], "processes")
    equal([], world.objects("Pod"), "Pods")
    world.stop()
    world.start_again()
    world.until("Cluster", "main", lambda c: c["status"]["phase"] == "Hibernated", "Hibernated still", LONG)
    _scale(world, 3)
    _has(world, [0, 1, 2])
    equal(first, world.get("Cluster", "main")["status"]["clusterId"], "id of the cluster")
    equal(records, sorted(world.consume("moved")), "records")


def run(session):
    world = session.world().up(topic("early", partitions=2), timeout_s=LONG, brokers=1)
    session.run("scaling_one_to_three", one_to_three, world)
    session.run("scaling_replicas_change", replicas_change, world)
    session.run("scaling_three_to_five_to_three", three_to_five_to_three, world)
    session.run("scaling_taken_back", taken_back, world)
    session.run("scaling_refused", refused, world)
    session.run("scaling_hibernates", hibernates, world)
