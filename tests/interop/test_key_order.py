"""Grows keyed topics from 6 to 12 to 24 partitions under real clients, with Apache Kafka's own tool.

The suite tests/clients covers the default settings of all libraries. These tests add the other kinds of
producers and groups. DOHLE_PATIENCE multiplies the allowed pauses.
"""

import contextlib
import dataclasses
import json
import time
import zlib

import pytest

from harness import packages
from harness.cluster import APACHE, combined
from harness.process import PATIENCE, run
from harness.scenario import check, contains, equal, eventually
from interop import drivers, tools
from interop.ground import Ground
from interop.keyed_load import KEY_COUNT, Driver, Pacer, Producer, check_order

pytestmark = pytest.mark.slow

PARTITIONER = "dohle.key.order.partitioner"
MAX_MOVED_PAUSE_S, MAX_OTHER_PAUSE_S = 10, 1


@dataclasses.dataclass
class Library:
    name: str
    partitioner: str
    busy: tuple  # The kinds of its busy producers.
    orders_by_default: bool = True  # Whether its default producer is idempotent or has one request in flight.

    def argv(self):
        return drivers.JAVA.command("keyed") if self.name == "java" else drivers.python_command("keyed")


PROTOCOLS = ("default", "cooperative", "consumer")
JAVA = Library("java", "murmur2", ("default", "transactional"))
LIBRDKAFKA = Library("librdkafka", "crc32", ("default", "idempotent", "transactional"), False)


def new_ground(testbed):
    # The time until a group gets a new partition depends on these two settings, so they keep their defaults.
    defaults = {"group.consumer.session.timeout.ms": None, "group.consumer.heartbeat.interval.ms": None}
    return Ground(testbed, "key-order", combined(testbed.kind), **defaults)


def alter(ground, topics, partitions, ok=True):
    return ground.tools.ask(
        tools.TOPIC, "--alter", "--topic", "|".join(topics), "--partitions", partitions, ok=ok
    )


def await_open(ground, topic, partitions):
    """Asks with librdkafka, because only it and Java see a closed partition without a leader."""

    def all_open():
        listed = run([packages.command("kcat", "kcat"), "-b", ground.cluster.bootstrap, "-LJ", "-t", topic])
        leaders = [partition["leader"] for partition in json.loads(listed[1])["topics"][0]["partitions"]]
        return len(leaders) == partitions and min(leaders) >= 0

    eventually(all_open, f"all new partitions of {topic} are open", 60, 0.5)


class Application:
    """Holds the clients of one library on one topic, and stops them when `cleanup` ends."""

    def __init__(self, ground, cleanup, library, configs):
        self.library, self._ground, self._cleanup = library, ground, cleanup
        self.topic = ground.topic(library.name, 6, **configs)
        self.driver = self.start_driver()
        self.producers, self.groups = [], []

    def start_driver(self):
        log = self._ground.directory / f"{self.topic}.log"
        driver = Driver(self.library.argv(), self._ground.cluster.bootstrap, log)
        self._cleanup.callback(driver.child.kill)
        return driver

    def producer(self, role, kind="default", driver=None):
        keeps_order = kind != "default" or self.library.orders_by_default
        name = f"{self.topic}.{role}.{kind}"
        self.producers.append(Producer(driver or self.driver, name, self.topic, kind, keeps_order))
        return self.producers[-1]

    def join(self, role, protocol, members):
        group = f"{self.topic}.{role}"
        self.groups += [group] * (group not in self.groups)
        for member in members:
            self.driver.step("member", f"{group}.{member}", self.topic, group, protocol)

    def sends(self):
        return [send for producer in self.producers for send in producer.sends]

    def await_reads(self, groups):
        """Waits until `groups` have received all records that are acknowledged by now."""
        due = {send.value for send in self.sends() if send.partition is not None}
        for group in groups:
            eventually(
                lambda g=group: due.issubset(self.driver.reads[g].copy()),
                f"{group} has received all records (the errors of the members so far: {self.driver.errors})",
                120,
                0.5,
            )


class KeyedApplication(Application):
    def __init__(self, ground, cleanup, library):
        super().__init__(ground, cleanup, library, {PARTITIONER: library.partitioner})
        self.busy = [self.producer("busy", kind) for kind in library.busy]
        self.idle = self.producer("idle")
        self.frozen = self.producer("frozen", driver=self.start_driver())
        for protocol in PROTOCOLS:
            self.join(protocol, protocol, "ab")
        self.running_groups = list(self.groups)
        self.join("stopped", "default", "a")

    def wake_up(self):
        """Lets the idle producers and the frozen one write. The latter finds its records when it thaws."""
        for producer in (self.idle, self.frozen):
            producer.send(KEY_COUNT // 4)
        self.frozen.driver.thaw()
        for producer in (self.idle, self.frozen):
            producer.await_answers()

    def pauses(self, producer, growths):
        """Returns the longest times to an acknowledgement after a growth, for moved and for other keys."""
        moved, other = [0], [0]
        for send in producer.sends:
            counts = [before for began_s, before in growths if began_s <= send.answered_s]
            if counts and send.partition is not None:
                waits_for_child = send.partition >= counts[-1] or producer.kind == "transactional"
                (moved if waits_for_child else other).append(send.answered_s - send.sent_s)
        return max(moved), max(other)


def grow_twice(ground, cleanup, libraries):
    """Checks the order in all groups. Returns the applications, and [(time, old count)] of the growths."""
    applications = [KeyedApplication(ground, cleanup, library) for library in libraries]
    for application in applications:
        for producer in application.producers:
            producer.send(KEY_COUNT // 4)
        for producer in application.producers:
            producer.await_answers()
    pacer = Pacer([producer for application in applications for producer in application.busy])
    cleanup.callback(pacer.close)
    topics = [application.topic for application in applications]
    ground.tools.ask(tools.TOPIC, "--list")  # The start of its JVM would delay the clients later.
    for application in applications:
        application.await_reads(application.groups)
        application.driver.leave(f"{application.topic}.stopped.a")
    growths = []
    for count in (12, 24):
        for application in applications:
            application.wake_up()
            application.frozen.driver.freeze()
        growths.append((time.monotonic(), count // 2))
        alter(ground, topics, count)
        for application in applications:
            await_open(ground, application.topic, count)
            first = application.busy[0]
            eventually(
                lambda: max(first.partitions()) >= count // 2, f"{first.name} uses a new partition", 60
            )
            application.wake_up()
            application.await_reads(application.running_groups)
    pacer.close()
    for application in applications:
        application.join("stopped", "default", "b")
    for application in applications:
        for producer in application.producers:
            producer.await_answers()
            moved, other = application.pauses(producer, growths)
            print(
                f"{producer.name}: {len(producer.sends)} records in {len(producer.partitions())} partitions,",
                f"moved keys paused {moved:.1f} s, others {other:.2f} s, failed: {dict(producer.errors())}",
            )
        print(f"{application.topic}: the errors of the members: {application.driver.errors}", flush=True)
    for application in applications:
        application.await_reads(application.groups)
        # The frozen producer misses the growths, so its late records can be read out of order.
        timely = [send for send in application.sends() if send.producer is not application.frozen]
        for group in application.groups:
            check_order(timely, application.driver.reads[group], group)
    return applications, growths


@pytest.mark.alone
def test_java_and_librdkafka_keep_the_order_without_a_failed_send(ground):
    with contextlib.ExitStack() as cleanup:
        applications, growths = grow_twice(ground, cleanup, [JAVA, LIBRDKAFKA])
    for application in applications:
        equal([], application.driver.errors, f"the errors of the members of {application.topic}")
        for producer in application.producers:
            equal({}, producer.errors(), f"the failed sends of {producer.name}")
        for producer in [*application.busy, application.idle]:
            moved, other = application.pauses(producer, growths)
            check(moved <= MAX_MOVED_PAUSE_S * PATIENCE, f"{producer.name} has paused for {moved:.1f} s")
            check(other <= MAX_OTHER_PAUSE_S * PATIENCE, f"other keys of {producer.name} took {other:.1f} s")


def test_idempotent_producers_and_groups_find_the_new_partitions_of_an_ordinary_topic(ground):
    """Their own refresh of the metadata would take five minutes."""
    with contextlib.ExitStack() as cleanup:
        applications = [Application(ground, cleanup, library, {}) for library in (JAVA, LIBRDKAFKA)]
        producers = [application.producer("busy", "idempotent") for application in applications]
        cleanup.callback(Pacer(producers).close)
        for application, producer in zip(applications, producers):
            application.join("default", "default", "a")
            eventually(lambda: len(producer.partitions()) == 6, "all partitions have records", 60)
            application.await_reads(application.groups)
        alter(ground, [application.topic for application in applications], 12)
        for application, producer in zip(applications, producers):
            eventually(lambda: max(producer.partitions()) >= 6, f"{producer.name} uses a new partition", 30)
            application.await_reads(application.groups)
            equal({}, producer.errors(), f"the failed sends of {producer.name}")


def test_an_ordinary_growth_fails_no_send_of_librdkafka_without_retries(ground):
    with contextlib.ExitStack() as cleanup:
        application = Application(ground, cleanup, LIBRDKAFKA, {})
        producer = application.producer("busy", "once")
        pacer = Pacer([producer], interval_s=0.005)
        cleanup.callback(pacer.close)
        eventually(lambda: len(set(producer.partitions())) >= 6, "all partitions have records", 60)
        alter(ground, [application.topic], 12)
        began = len(producer.sends)
        eventually(lambda: len(producer.sends) > began + 1000, "all brokers have reacted to the growth", 60)
        pacer.close()
        producer.await_answers()
    equal({}, producer.errors(), "the failed sends")
    read = ground.tools.consume(application.topic, len(producer.sends), "--from-beginning")
    stored = [application.driver.sends[line.split(":", 1)[1]] for line in read]
    for partition in range(12):
        expected = [send.value for send in producer.sends if send.partition == partition]
        equal(
            expected, [send.value for send in stored if send.partition == partition], f"partition {partition}"
        )


def test_a_producer_that_chooses_its_partition_is_not_disconnected_again_and_again(ground):
    """Its records stay late whatever it learns, and librdkafka waits longer after each disconnect."""
    topic = ground.topic("chosen", 2, **{PARTITIONER: "crc32"})
    kcat = [packages.command("kcat", "kcat"), "-b", ground.cluster.bootstrap, "-P", "-t", topic, "-K:"]
    keys = [f"key-{i}" for i in range(400)]
    run(kcat, stdin="".join(f"{key}:before\n" for key in keys))
    alter(ground, [topic], 4)
    await_open(ground, topic, 4)
    late = "".join(f"{key}:late\n" for key in keys if zlib.crc32(key.encode()) % 4 == 2)
    one_by_one = ["-p", "0", "-X", "batch.num.messages=1", "-X", "max.in.flight=1", "-d", "broker"]
    code, _, log = run([*kcat, *one_by_one], stdin=late, check=False)
    equal([], [line for line in log.splitlines() if "Disconnected" in line], "the disconnects")
    equal(0, code, "the exit code of kcat")


@pytest.mark.release
def test_kafkas_tool_gets_the_refusals_and_apache_kafka_takes_over(testbed):
    with new_ground(testbed) as ground, contextlib.ExitStack() as cleanup:
        right = Application(ground, cleanup, LIBRDKAFKA, {PARTITIONER: "crc32"})
        wrong = Application(ground, cleanup, LIBRDKAFKA, {PARTITIONER: "murmur2"})
        contains(alter(ground, [right.topic], 12, ok=False), "keys", "the refusal without records")
        for application in (right, wrong):
            application.producer("busy", "idempotent").send(KEY_COUNT)
            application.producers[0].await_answers()
        contains(
            alter(ground, [right.topic], 8, ok=False), "12", "the refusal of a number that is no multiple"
        )
        contains(alter(ground, [wrong.topic], 12, ok=False), "crc32", "the refusal of a wrong partitioner")
        alter(ground, [right.topic], 12)
        await_open(ground, right.topic, 12)
        right.producers[0].send(KEY_COUNT)
        right.producers[0].await_answers()
        equal(12, len(right.producers[0].partitions()), "the number of used partitions")
        cleanup.close()

        ground.cluster.stop()
        for node in ground.nodes.values():
            node.become(APACHE)
        ground.cluster.start()
        ground.cluster.await_whole(right.topic)
        read = ground.tools.consume(right.topic, 2 * KEY_COUNT, "--from-beginning")
        equal({send.value for send in right.sends()}, {line.split(":", 1)[1] for line in read}, "the records")
