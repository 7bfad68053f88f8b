"""Consumer groups with default settings read every record of the partitions that the operator adds.

By default a consumer starts at the end of a partition without a committed offset, and it looks for new partitions only every
five minutes. The scenarios therefore produce to the new partitions first. To avoid the wait, they then start another member
of each group, because a rebalance also discovers the partitions.
"""

import collections
import contextlib
import itertools
import json
import re
import signal

from harness import packages
from harness.numbered_producer import NumberedProducer
from harness.process import Child, run as run_process
from harness.scenario import check, contains, equal, eventually
from world import topic

from .scaling import CLIENTS

TIMEOUT_S = 90
JAVA_OPTIONS = ["-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]


class ConsumedTopic:
    """A topic with its consumer groups. It remembers which records were produced and which each group has read."""

    def __init__(self, world, name, bootstrap=None):
        self.world, self.name, self.bootstrap = world, name, bootstrap or world.bootstrap
        self.produced = set()
        self._members = collections.defaultdict(list)  # These are all consumers of each group, including stopped ones.

    def close(self):
        for consumer in itertools.chain(*self._members.values()):
            consumer.kill()

    def start(self, group, mode="subscribe"):
        argv = [packages.python_venv(CLIENTS / "requirements.txt"), CLIENTS / "default_consumer.py", self.bootstrap, self.name, group, mode]
        self._members[group].append(Child(argv, self.world.log.parent / f"{self.name}.{group}.err"))

    def start_java(self, group):
        argv = ["java", *JAVA_OPTIONS, "-cp", f"{packages.kafka_jars()}/*", "org.apache.kafka.tools.consumer.ConsoleConsumer",
                "--bootstrap-server", self.bootstrap, "--topic", self.name, "--group", group]
        self._members[group].append(Child(argv, self.world.log.parent / f"{self.name}.{group}.err"))

    def stop(self, group):
        """Stops the newest member of the group."""
        consumer = self._members[group][-1]
        consumer.process.stdin.close()
        equal(0, consumer.finish(), f"the exit code of the consumer of group {group}")

    def await_positions(self, group, partitions):
        """Waits until the newest member has reached the end of that many partitions."""
        ends = {f"end of partition {p}" for p in range(partitions)}
        self._members[group][-1].wait_for(lambda lines: ends <= set(lines), f"group {group} reaches the end of {partitions} partitions", TIMEOUT_S)

    def read_by(self, group):
        return [line for member in self._members[group] for line in member.lines if not line.startswith("end of")]

    def await_all_read(self, group, expected=None):
        expected = self.produced if expected is None else expected

        def complete():
            missing = expected - set(self.read_by(group))
            check(not missing, f"{len(missing)} of {len(expected)} records are missing, for example {sorted(missing)[:5]}")
            return True
        eventually(complete, f"group {group} reads every record", TIMEOUT_S)

    def produce(self, partitions):
        """Produces ten records to each of the partitions, and returns their values."""
        before = set(self.produced)
        for partition in partitions:
            values = [f"p{partition}-{len(self.produced) + i}" for i in range(10)]
            eventually(lambda: partition < len(self.leaders()), f"partition {partition} exists", TIMEOUT_S)
            run_process(["kcat", "-b", self.bootstrap, "-P", "-t", self.name, "-p", partition], stdin="\n".join(values))
            self.produced.update(values)
        return self.produced - before

    def leaders(self):
        listed = json.loads(run_process(["kcat", "-b", self.bootstrap, "-L", "-J", "-t", self.name])[1])
        return [p["leader"] for p in listed["topics"][0]["partitions"]]

    def apply(self, **spec):
        self.world.write(f"{self.name}.yaml", topic(self.name, **spec))

    def await_partitions(self, count):
        self.world.until("Topic", self.name, lambda t: t.get("status", {}).get("partitions") == count, f"{count} partitions", TIMEOUT_S)

    def warnings(self):
        return [e["note"] for e in self.world.objects("Event") if e["regarding"]["name"] == self.name and e["reason"] == "ConsumerGroupsAtRisk"]


def edited(world):
    """The Topic grows three times. The last growth is interrupted by killing the operator, which also kills all coordinators."""
    with contextlib.closing(ConsumedTopic(world, "edited")) as edited_topic:
        edited_topic.apply(partitions=2, replicas=3)
        edited_topic.await_partitions(2)
        edited_topic.start_java("java")
        for group, mode in (("active", "subscribe"), ("stopped", "subscribe"), ("assigned", "assign")):
            edited_topic.start(group, mode)
        for group in ("active", "stopped", "assigned"):
            edited_topic.await_positions(group, 2)
        # The Java consumer does not report its position, so it is positioned once it has printed a record.
        eventually(lambda: edited_topic.produce([0]) and edited_topic.read_by("java"), "the Java consumer reads a record", TIMEOUT_S, 1)
        for group in ("stopped", "assigned"):
            edited_topic.await_all_read(group)
            edited_topic.stop(group)
        edited_topic.start("uncommitted")
        edited_topic.await_positions("uncommitted", 2)

        added = set()
        for before, after in ((2, 3), (3, 5)):
            edited_topic.apply(partitions=after, replicas=3)
            edited_topic.await_partitions(after)
            added |= edited_topic.produce(range(before, after))
        # The operator announces a growth to the 50 coordinator shards in order. It is killed as soon as the first one has stored that.
        first_shard = next(world.state.glob("volumes/*/data-main-0/log/__consumer_offsets-0/*.log"))
        size = first_shard.stat().st_size
        edited_topic.apply(partitions=7, replicas=3)
        eventually(lambda: first_shard.stat().st_size > size, "the announcement begins", interval_s=0.001)
        world.kill()
        world.start_again()
        edited_topic.await_partitions(7)
        world.ready("Cluster", "main", TIMEOUT_S)
        added |= edited_topic.produce(range(5, 7))
        # This moves a third of the coordinators, and it makes the Java consumer refresh its metadata.
        world.signal_broker(signal.SIGKILL, broker=edited_topic.leaders()[0])

        for group in ("active", "uncommitted", "stopped", "late"):
            edited_topic.start(group)
        edited_topic.start("assigned", "assign")
        for group in ("active", "stopped", "assigned"):
            edited_topic.await_all_read(group)
        for group in ("uncommitted", "java"):
            edited_topic.await_all_read(group, added)
        for group in ("stopped", "assigned"):
            equal(len(edited_topic.produced), len(edited_topic.read_by(group)), f"the records that group {group} has read, with duplicates")
        edited_topic.await_positions("late", 7)
        equal([], edited_topic.read_by("late"), "the records read by a group that started after the growth")
        equal([], edited_topic.warnings(), "the warnings")


def autoscaled(world):
    """Autoscaling adds partitions under load, and the producer uses them long before the consumer knows them."""
    world.ready("Cluster", "main", TIMEOUT_S)
    with contextlib.closing(ConsumedTopic(world, "scaled")) as scaled:
        scaled.apply(partitions=2, replicas=3, autoscaling={"maxPartitions": 6, "targetBytesPerSecondPerPartition": "10k", "keyOrder": "Relaxed"})
        scaled.await_partitions(2)
        created = world.get("Topic", "scaled")["metadata"]["creationTimestamp"]
        scaled.start("scaled")
        scaled.await_positions("scaled", 2)
        load = NumberedProducer(["kcat"], world.bootstrap, "scaled", world.log.parent / "scaled.producer.err",
                                "-X", "topic.metadata.refresh.interval.ms=1000", "-X", "sticky.partitioning.linger.ms=0",
                                rate=200, record=lambda number: f"{number} ".ljust(1000, "x"))
        try:
            # The load asks for 20 partitions, so the topic grows to its maximum.
            scaled.await_partitions(6)
            eventually(lambda: re.search(r"offset [1-9]", world.kcat("-Q", "-t", "scaled:5:-1")[1]), "the producer uses the last partition", TIMEOUT_S)
        finally:
            sent = load.end()
        status = world.get("Topic", "scaled")["status"]["autoscaling"]
        check(status["wanted"] >= 6 and status["reason"] and status["message"], f"status.autoscaling is {status}")
        check(created <= status["lastScaleTime"] and created <= status["since"], f"status.autoscaling has times before {created}: {status}")
        equal(6, len(scaled.leaders()), "the partitions at maxPartitions")
        print(f"growth_autoscaled: the group had read {len(scaled.read_by('scaled'))} of {sent} records when the load ended", flush=True)
        scaled.start("scaled")
        scaled.await_all_read("scaled", {str(number) for number in range(sent)})


def on_external_broker(world, broker):
    """Behind bootstrapServers, Dohle protects all groups. Apache Kafka protects groups without members, and the others are reported."""
    with contextlib.closing(ConsumedTopic(world, f"growing-{broker.name}", broker.bootstrap)) as growing:
        growing.apply(bootstrapServers=broker.bootstrap, partitions=1)
        growing.await_partitions(1)
        growing.start("stopped")
        growing.await_positions("stopped", 1)
        growing.produce([0])
        growing.await_all_read("stopped")
        growing.stop("stopped")
        growing.start("active")
        growing.await_positions("active", 1)
        growing.apply(bootstrapServers=broker.bootstrap, partitions=2)
        growing.await_partitions(2)
        added = growing.produce([1])
        growing.start("stopped")
        growing.await_all_read("stopped")
        equal(len(growing.produced), len(growing.read_by("stopped")), "the records that the stopped group has read, with duplicates")
        growing.stop("active")
        if broker.name == "apache":
            contains(world.event(growing.name, "ConsumerGroupsAtRisk"), "These consumer groups are at risk: active.", "the warning")
        else:
            growing.start("active")
            growing.await_all_read("active", added)
            equal([], growing.warnings(), "the warnings")

        # If partitions are added without the operator, both brokers leave the start offset to auto.offset.reset.
        growing.stop("stopped")
        run_process([packages.python_venv(CLIENTS / "requirements.txt"), "-c", _ADD_THIRD_PARTITION, broker.bootstrap, growing.name])
        unannounced = growing.produce([2])
        growing.start("stopped")
        growing.await_positions("stopped", 3)
        equal(set(), unannounced & set(growing.read_by("stopped")), "the records read from a partition that the operator did not add")
    world.remove(f"{growing.name}.yaml")
    world.gone("Topic", growing.name)


_ADD_THIRD_PARTITION = """
import sys
from confluent_kafka.admin import AdminClient, NewPartitions
admin = AdminClient({"bootstrap.servers": sys.argv[1]})
admin.create_partitions([NewPartitions(sys.argv[2], 3)])[sys.argv[2]].result(30)
"""


def run(session):
    world = session.world().up(brokers=3, timeout_s=TIMEOUT_S)
    session.run("growth_edited", edited, world)
    session.run("growth_autoscaled", autoscaled, world)
