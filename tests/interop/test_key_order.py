"""Grows keyed topics from 6 to 12 to 24 partitions under real clients, with Apache Kafka's own tool.

The tests print the figures of docs/how-to/add-partitions.md. DOHLE_PATIENCE multiplies the allowed pauses.
"""

import contextlib
import dataclasses
import time

import pytest

from harness.cluster import APACHE, combined
from harness.process import PATIENCE
from harness.scenario import check, contains, equal, eventually
from interop import drivers, tools
from interop.applications import WordCountAndJoin
from interop.ground import Ground
from interop.keyed_load import KEY_COUNT, Driver, Pacer, Producer, check_order

pytestmark = pytest.mark.slow

PARTITIONER = "dohle.key.order.partitioner"
MAX_MOVED_PAUSE_S, MAX_OTHER_PAUSE_S = 10, 1
FRANZ_GO_MIN_AGE_S = 5  # franz-go does not refresh younger metadata after a disconnect.


@dataclasses.dataclass
class Library:
    name: str
    partitioner: str
    busy: tuple  # The kinds of its busy producers.
    protocols: tuple = ("default",)
    orders_by_default: bool = True  # Whether its default producer is idempotent or has one request in flight.

    def argv(self):
        if self.name == "librdkafka":
            return drivers.python_command("keyed")
        name = drivers.JAVA.name if self.name == "java" else self.name
        return next(c for c in [*drivers.ALL, drivers.SARAMA] if c.name == name).command("keyed")


EVERY_PROTOCOL = ("default", "cooperative", "consumer")
JAVA = Library("java", "murmur2", ("default", "transactional"), EVERY_PROTOCOL)
LIBRDKAFKA = Library("librdkafka", "crc32", ("default", "idempotent", "transactional"), EVERY_PROTOCOL, False)
FRANZ_GO = Library("franz_go", "murmur2", ("default", "patient"))
SARAMA = Library("sarama", "fnv1a", ("default", "idempotent", "patient"), orders_by_default=False)
KAFKAJS = Library("kafkajs", "murmur2", ("patient", "default", "idempotent", "batching"))
# A stale producer would prolong the switch beyond the retries of the others.
PATIENT_KAFKAJS = Library("kafkajs", "murmur2", ("patient",))


def new_ground(testbed):
    # The time until a group gets a new partition depends on these two settings, so they keep their defaults.
    defaults = {"group.consumer.session.timeout.ms": None, "group.consumer.heartbeat.interval.ms": None}
    return Ground(testbed, "key-order", combined(testbed.kind), **defaults)


def alter(ground, topics, partitions, ok=True):
    return ground.tools.ask(
        tools.TOPIC, "--alter", "--topic", "|".join(topics), "--partitions", partitions, ok=ok
    )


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
        self.idle = [self.producer("idle", kind) for kind in ("default", "patient") if kind in library.busy]
        self.frozen = self.producer("frozen", driver=self.start_driver())
        for protocol in library.protocols:
            self.join(protocol, protocol, "ab")
        self.running_groups = list(self.groups)
        self.join("stopped", "default", "a")

    def wake_up(self):
        """Lets the idle producers and the frozen one write. The latter finds its records when it thaws."""
        for producer in (*self.idle, self.frozen):
            producer.send(KEY_COUNT // 4)
        self.frozen.driver.thaw()
        for producer in (*self.idle, self.frozen):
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
        eventually(lambda: ground.state.whole(topics), "all new partitions are open", 60, 0.5)
        for application in applications:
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
        for group in application.groups:
            check_order(application.sends(), application.driver.reads[group], group)
    return applications, growths


@pytest.mark.alone
def test_java_and_librdkafka_keep_the_order_without_a_failed_send(ground):
    with contextlib.ExitStack() as cleanup:
        applications, growths = grow_twice(ground, cleanup, [JAVA, LIBRDKAFKA])
    for application in applications:
        equal([], application.driver.errors, f"the errors of the members of {application.topic}")
        for producer in [*application.busy, *application.idle]:
            equal({}, producer.errors(), f"the failed sends of {producer.name}")
            moved, other = application.pauses(producer, growths)
            check(moved <= MAX_MOVED_PAUSE_S * PATIENCE, f"{producer.name} has paused for {moved:.1f} s")
            check(other <= MAX_OTHER_PAUSE_S * PATIENCE, f"other keys of {producer.name} took {other:.1f} s")


@pytest.mark.parametrize(
    "library",
    [FRANZ_GO, SARAMA, KAFKAJS, PATIENT_KAFKAJS],
    ids=["franz_go", "sarama", "stale_kafkajs", "patient_kafkajs"],
)
def test_go_and_node_clients_keep_the_order_and_lose_no_acknowledged_record(ground, library):
    with contextlib.ExitStack() as cleanup:
        (application,), _ = grow_twice(ground, cleanup, [library])
    equal([], application.driver.errors, "the errors of the members")
    for producer in [*application.busy, *application.idle]:
        if producer.kind == "patient" and library in (FRANZ_GO, PATIENT_KAFKAJS):
            equal({}, producer.errors(), f"the failed sends of {producer.name}")


def test_clients_find_the_new_partitions_of_an_ordinary_topic(ground):
    with contextlib.ExitStack() as cleanup:
        libraries = (JAVA, LIBRDKAFKA, FRANZ_GO, SARAMA, KAFKAJS)
        applications = [Application(ground, cleanup, library, {}) for library in libraries]
        for application in applications:
            for kind in {"default", "idempotent"} & set(application.library.busy):
                application.producer("busy", kind).send(1)
            application.join("default", "default", "a")
        cleanup.callback(Pacer([p for application in applications for p in application.producers]).close)
        ground.tools.ask(tools.TOPIC, "--list")
        for application in applications:
            eventually(lambda: application.driver.reads[application.groups[0]], "the group reads", 60)
        connected_s = time.monotonic()
        eventually(lambda: time.monotonic() > connected_s + FRANZ_GO_MIN_AGE_S, "the metadata is old enough")
        began_s = time.monotonic()
        alter(ground, [application.topic for application in applications], 12)
        # Some clients never react, so only the clock can end the observation.
        eventually(lambda: time.monotonic() > began_s + 15 * PATIENCE, "the clients have had their time", 60)
    delays = {}
    for application in applications:
        new = [send for send in application.sends() if (send.partition or 0) >= 6]
        for producer in application.producers:
            delays[producer.name] = [send.answered_s - began_s for send in new if send.producer is producer]
            equal({}, producer.errors(), f"the failed sends of {producer.name}")
        reads = application.driver.reads[application.groups[0]]
        delays[application.groups[0]] = [reads[send.value] - began_s for send in new if send.value in reads]
    for name, found in delays.items():
        print(
            f"{name} used a new partition", f"after {min(found):.1f} s" if found else "not at all", flush=True
        )
    for application in applications[:3]:
        # librdkafka's default producer lacks idempotence, so it stays connected.
        following = [
            p for p in application.producers if p.kind != "default" or application.library.orders_by_default
        ]
        for name in [*application.groups, *(producer.name for producer in following)]:
            check(delays[name], f"{name} has not used a new partition")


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


def test_kafkas_tool_cannot_grow_the_input_of_a_running_or_stopped_streams_application(testbed):
    with new_ground(testbed) as ground, WordCountAndJoin(ground, "classic") as application:
        topic = ("--entity-type", "topics", "--entity-name", application.left)
        ground.tools.ask(tools.CONFIG, *topic, "--alter", "--add-config", f"{PARTITIONER}=crc32")
        application.await_output("at first")
        contains(alter(ground, [application.left], 4, ok=False), "Streams application reads", "the refusal")
        application.stop()
        contains(alter(ground, [application.left], 4, ok=False), "Streams application reads", "the refusal")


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
        eventually(lambda: ground.state.whole([right.topic]), "all new partitions are open", 60, 0.5)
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
