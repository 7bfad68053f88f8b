"""Tests client quotas on three brokers and a separate controller, so that every topic mutation travels in an
envelope.

The tests whose names begin with test_wire state what Apache Kafka does, and they also pass with Apache Kafka
nodes.
"""

import contextlib
import time

import pytest

from harness import acls, packages, wire
from harness.cluster import APACHE, BROKER, CONTROLLER
from harness.process import PATIENCE, run
from harness.scenario import check, contains, equal, eventually
from interop import tools
from interop.admin_endpoint import Admin
from interop.ground import Ground

THROTTLED, TOPIC_EXISTS, INVALID_REPLICATION_FACTOR = 89, 36, 38
IDLE_MS = 3000


class Client:
    """Sends requests with one client id over one connection."""

    protocol = None

    def __init__(self, node, client_id, source=None):
        Client.protocol = Client.protocol or wire.Protocol()
        self.client_id = client_id
        self.sent_at = None
        self.connection = wire.Connection(node.port, 40 * PATIENCE, source=source)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.connection.close()

    def send(self, api, version, **body):
        self.sent_at = time.monotonic()
        self.connection.send(self.protocol.request(api, version, body, client_id=self.client_id))

    def ask(self, api, version, **body):
        """Returns the response, or None if the node has closed the connection."""
        self.send(api, version, **body)
        data = self.connection.receive()
        return data and self.protocol.response(api, version, data)[1]

    def produce(self, topic, size):
        response = self.ask("Produce", 9, **_produce_request(topic, size, -1))
        equal(0, response["responses"][0]["partitionResponses"][0]["errorCode"], "the error of Produce")
        return response["throttleTimeMs"]

    def fetch(self, topic, offset=0, **fields):
        topics = [{"topic": topic, "partitions": [{"fetchOffset": offset, "partitionMaxBytes": 1 << 20}]}]
        return self.ask(
            "Fetch",
            12,
            **{"replicaId": -1, "maxBytes": 1 << 20, "sessionEpoch": -1, "topics": topics, **fields},
        )

    def create(self, version, name, partitions, replicas=1):
        response = self.ask(
            "CreateTopics",
            version,
            timeoutMs=30000,
            topics=[{"name": name, "numPartitions": partitions, "replicationFactor": replicas}],
        )
        return response["topics"][0]["errorCode"], response["throttleTimeMs"]

    def seconds_muted(self):
        """Returns the time from sending the previous request until another one has been answered."""
        began = self.sent_at
        check(self.ask("ApiVersions", 0), "the node closed a muted connection")
        return time.monotonic() - began


def _produce_request(topic, size, acks):
    records = wire.batch([wire.record(0, b"k", b"v" * size)], int(time.time() * 1000))
    return {
        "acks": acks,
        "timeoutMs": 20000,
        "topicData": [{"name": topic, "partitionData": [{"records": records}]}],
    }


def _record_bytes(response):
    return sum(
        len(partition["records"] or b"")
        for topic in response["responses"]
        for partition in topic["partitions"]
    )


def _set_quota(ground, entity_type, name, key, value):
    """Sets a quota, or removes it if `value` is None. Returns when all brokers have the change."""

    def stored(node):
        with Client(node, "admin") as client:
            entries = client.ask(
                "DescribeClientQuotas",
                1,
                strict=True,
                components=[
                    {"entityType": entity_type, "matchType": 1 if name is None else 0, "match": name}
                ],
            )["entries"]
        return next(
            (pair["value"] for entry in entries for pair in entry["values"] if pair["key"] == key), None
        )

    with Client(ground.nodes[1], "admin") as admin:
        admin.ask(
            "AlterClientQuotas",
            1,
            entries=[
                {
                    "entity": [{"entityType": entity_type, "entityName": name}],
                    "ops": [{"key": key, "value": float(value or 0), "remove": value is None}],
                }
            ],
        )
    for node in ground.cluster.brokers():
        eventually(lambda n=node: stored(n) == value, f"node {node.node_id} has the quota")


@contextlib.contextmanager
def _quota(ground, entity_type, name, key, value):
    _set_quota(ground, entity_type, name, key, value)
    try:
        yield
    finally:
        _set_quota(ground, entity_type, name, key, None)


def _topic(ground, hint):
    """Creates a topic with one partition on all brokers, and returns it with its leader."""
    topic = ground.topic(hint, 1, 3, **{"min.insync.replicas": 3})
    return topic, ground.nodes[ground.state.partitions(topic)[0].leader]


def _near(expected_ms, actual_ms, what):
    """Allows for the part of a sampling window that has passed, and for the headers of the messages."""
    check(
        expected_ms - 1500 <= actual_ms <= expected_ms + 300,
        f"{what} is {actual_ms} ms instead of about {expected_ms} ms",
    )


def _metric(node, name, **labels):
    return Admin(node).scrape().get(f"kafka_server_{name}", **labels)


@pytest.fixture(scope="module")
def ground(module_testbed):
    nodes = {9: (module_testbed.kind, CONTROLLER), **{i: (module_testbed.kind, BROKER) for i in (1, 2, 3)}}
    # Four JVMs need a long time to start on a busy machine.
    settings = {"auto.create.topics.enable": "true", "initial.broker.registration.timeout.ms": 300_000}
    with Ground(module_testbed, "quotas", nodes, **settings) as started:
        yield started


def test_wire_produce_is_answered_at_once_and_then_muted(ground):
    topic, leader = _topic(ground, "produce")
    with (
        Client(leader, "writer") as writer,
        Client(leader, "writer") as second,
        Client(leader, "other") as other,
    ):
        equal(0, writer.produce(topic, 150_000), "the throttle time without a quota")
        with _quota(ground, "client-id", "writer", "producer_byte_rate", 10_000):
            _near(4000, writer.produce(topic, 140_000), "the throttle time")
            check(second.produce(topic, 1) > 0, "another connection with the same client id is not throttled")
            equal(0, other.produce(topic, 150_000), "the throttle time of another client id")
            check(writer.seconds_muted() > 3, "the connection was not muted")
            # A response that waited for its own throttle time would not arrive before the socket's timeout.
            with _quota(ground, "client-id", "other", "producer_byte_rate", 1):
                check(other.produce(topic, 10_000) > 3_600_000, "the throttle time is too short")
        equal(0, writer.produce(topic, 150_000), "the throttle time after the quota's removal")


def test_wire_produce_without_acks_is_muted(ground):
    topic, leader = _topic(ground, "noacks")
    with (
        _quota(ground, "client-id", "silent", "producer_byte_rate", 10_000),
        Client(leader, "silent") as client,
    ):
        client.send("Produce", 9, **_produce_request(topic, 130_000, 0))
        check(client.seconds_muted() > 2, "the connection was not muted")


def test_wire_throttled_fetch_is_empty_and_loses_nothing(ground):
    topic, leader = _topic(ground, "fetch")
    with (
        _quota(ground, "client-id", "reader", "consumer_byte_rate", 10_000),
        Client(leader, "reader") as reader,
    ):
        for _ in range(2):
            reader.produce(topic, 60_000)
        first = reader.fetch(topic, sessionEpoch=0, maxBytes=61_000)
        check(
            60_000 < _record_bytes(first) <= 61_000 and first["throttleTimeMs"] == 0,
            "the first batch was not delivered",
        )
        session = first["sessionId"]
        second = reader.fetch(topic, 1, sessionId=session, sessionEpoch=1)
        equal(
            (0, session, []),
            (second["errorCode"], second["sessionId"], second["responses"]),
            "the throttled response",
        )
        _near(2100, second["throttleTimeMs"], "the throttle time")
        with Client(leader, "reader") as newcomer:
            full = newcomer.fetch(topic, 1, sessionEpoch=0)
        equal(
            (0, [], True),
            (full["sessionId"], full["responses"], full["throttleTimeMs"] > 0),
            "a throttled full response",
        )
        epochs = iter(range(2, 1000))
        eventually(
            lambda: (
                _record_bytes(reader.fetch(topic, sessionId=session, sessionEpoch=next(epochs), topics=[]))
                > 60_000
            ),
            "the session delivers the withheld batch",
        )


def test_wire_request_quota_spares_replication(ground):
    topic, leader = _topic(ground, "requests")
    with (
        Client(leader, "free") as free,
        _quota(ground, "client-id", "free", "request_percentage", 1000),
        _quota(ground, "client-id", "free", "consumer_byte_rate", 1 << 30),
        _quota(ground, "client-id", None, "consumer_byte_rate", 1),
        _quota(ground, "client-id", "admin", "request_percentage", 1000),
        _quota(ground, "client-id", None, "request_percentage", 0.00001),
    ):
        with Client(leader, "busy") as busy:
            eventually(
                lambda: busy.ask("Metadata", 12, topics=[])["throttleTimeMs"] == 1000,
                "the throttle time is one window",
            )
            check(busy.seconds_muted() > 0.5, "the connection was not muted")
            equal(1000, busy.create(7, "forwarded", 1)[1], "the throttle time of a forwarded request")
            equal(
                0,
                busy.fetch(topic, replicaId=77)["throttleTimeMs"],
                "the throttle time of a follower's request",
            )
            equal(
                0,
                busy.fetch(topic, replicaId=-2)["throttleTimeMs"],
                "the throttle time of a repair's request",
            )
            equal(
                1000,
                busy.ask("Metadata", 12, topics=[])["throttleTimeMs"],
                "the throttle time after claiming to be a follower",
            )
        # This needs all followers, which could fetch only ten bytes if they had a quota.
        free.produce(topic, 10_000)


def test_wire_mutations_through_envelopes(ground):
    with (
        _quota(ground, "client-id", "creator", "controller_mutation_rate", 0.5),
        contextlib.ExitStack() as stack,
    ):

        def connect(node_id):
            return stack.enter_context(Client(ground.nodes[node_id], "creator"))

        client = connect(1)
        equal(
            (INVALID_REPLICATION_FACTOR, 0), client.create(7, "invalid", 50, replicas=9), "an invalid topic"
        )
        equal(
            [(0, 0), (0, 0)],
            [client.create(7, name, 5) for name in ("first", "second")],
            "the topics that fit",
        )
        equal((TOPIC_EXISTS, 0), client.create(7, "first", 5), "an existing topic")
        error, throttle_ms = client.create(7, "third", 1)
        check(
            error == THROTTLED and 0 < throttle_ms <= 9000,
            f"the third topic got error {error} and {throttle_ms} ms",
        )
        grown = connect(2).ask(
            "CreatePartitions",
            3,
            timeoutMs=30000,
            topics=[{"name": "first", "count": 6, "assignments": None}],
        )
        deleted = connect(3).ask("DeleteTopics", 5, timeoutMs=30000, topicNames=["first"])
        created = connect(3).ask(
            "CreateTopics",
            7,
            timeoutMs=30000,
            topics=[{"name": "fourth", "numPartitions": 1, "replicationFactor": 1}],
        )
        for name, result in (
            ("fourth", created["topics"][0]),
            ("first", grown["results"][0]),
            ("first", deleted["responses"][0]),
        ):
            equal(
                (name, THROTTLED, None),
                (result["name"], result["errorCode"], result["errorMessage"]),
                "the refusal",
            )
        error, old_throttle_ms = connect(2).create(5, "old", 1)
        check(
            error == 0 and old_throttle_ms > 0, f"an old version got error {error} and {old_throttle_ms} ms"
        )
        check(client.seconds_muted() > throttle_ms / 1000 - 0.5, "the broker did not mute the client")


def test_wire_connection_rate_of_an_address(ground):
    def is_served(source):
        with contextlib.suppress(ConnectionError), Client(ground.nodes[2], "connector", source) as client:
            return bool(client.ask("ApiVersions", 0))
        return False

    with _quota(ground, "ip", "127.0.0.7", "connection_creation_rate", 1):
        equal([True] * 10, [is_served("127.0.0.7") for _ in range(10)], "the connections within the burst")
        check(not all(is_served("127.0.0.7") for _ in range(3)), "no connection was refused")
        check(all(is_served("127.0.0.8") for _ in range(15)), "another address was refused")
    check(
        all(is_served("127.0.0.7") for _ in range(15)), "a connection was refused after the quota's removal"
    )


def test_wire_the_controller_does_not_mute_the_broker(ground):
    with (
        _quota(ground, "client-id", "greedy", "controller_mutation_rate", 0.0001),
        Client(ground.nodes[1], "greedy") as greedy,
    ):
        equal((0, 0), greedy.create(7, "greedy", 1), "the topic that overdraws the quota")
        check(greedy.create(7, "refused", 1)[1] > 3_600_000, "the throttle time is too short")
        with Client(ground.nodes[1], "bystander") as bystander:
            equal((0, 0), bystander.create(7, "bystander", 1), "another client of the same broker")


def test_automatic_creation_is_never_refused(ground):
    with (
        _quota(ground, "client-id", "auto", "controller_mutation_rate", 0.001),
        Client(ground.nodes[3], "auto") as client,
    ):
        equal((0, 0), client.create(7, "overdraft", 1), "the topic that overdraws the quota")
        eventually(
            lambda: client.ask("Metadata", 12, topics=[{"name": "automatic"}], allowAutoTopicCreation=True)[
                "topics"
            ][0]["partitions"],
            "the topic has been created",
        )
        if ground.nodes[9].kind != APACHE:
            check(
                _metric(ground.nodes[9], "controllermutation_tokens", user="", client_id="auto") < -1,
                "the topic was not charged",
            )


def test_large_requests_and_the_metrics_of_every_quota(ground):
    topic, leader = _topic(ground, "metrics")
    if leader.kind == APACHE:
        pytest.skip("Apache Kafka has no metrics endpoint")
    name = 'odd"\n'
    labels = {"user": "", "client_id": 'odd\\"%0A'}
    with (
        _quota(ground, "client-id", name, "request_percentage", 0.00001),
        _quota(ground, "client-id", name, "consumer_byte_rate", 1000),
        _quota(ground, "ip", "127.0.0.9", "connection_creation_rate", 5),
        Client(leader, name, "127.0.0.9") as client,
    ):
        # A request of this size is served on the background thread.
        unknown = [{"name": f"{i:0200}"} for i in range(300)]
        equal(
            1000,
            client.ask("Metadata", 12, topics=unknown, allowAutoTopicCreation=False)["throttleTimeMs"],
            "the throttle time",
        )
        check(client.seconds_muted() > 0.9, "the connection was not muted")
        equal([], client.fetch(topic)["responses"], "a Fetch response over the request quota")
        check(_metric(leader, "request_request_time", **labels) > 0, "there is no request time")
        equal(1000, round(_metric(leader, "request_throttle_time", **labels)), "the mean throttle time")
        equal(0, _metric(leader, "fetch_byte_rate", **labels), "the byte rate of withheld responses")
        check(
            _metric(leader, "socket_server_metrics_connection_accept_rate", ip="127.0.0.9") > 0,
            "there is no connection rate",
        )
    equal(None, _metric(leader, "request_request_time", **labels), "the metric after the quota's removal")


def test_only_authorized_senders_are_exempt(testbed):
    nodes = {1: (testbed.kind, BROKER), 9: (testbed.kind, CONTROLLER)}
    with Ground(
        testbed, "exempt", nodes, **acls.AUTHORIZER, **{"allow.everyone.if.no.acl.found": "true"}
    ) as small:
        topic = small.topic("exempt", 1, 1)
        with Client(small.nodes[1], "admin") as admin:
            admin.ask("CreateAcls", 3, creations=acls.administrator())
        _set_quota(small, "client-id", "claimant", "request_percentage", 0.00001)
        for source, expected_ms in (("127.0.0.1", 0), ("127.0.0.5", 1000)):
            with Client(small.nodes[1], "claimant", source) as client:
                equal(
                    expected_ms,
                    client.fetch(topic, replicaId=77)["throttleTimeMs"],
                    f"the throttle time of a follower from {source}",
                )


def test_kafka_configs_limits_java_and_librdkafka(ground):
    """Moves 20 seconds' worth of the quota, half of which is the initial burst."""
    topic, leader = _topic(ground, "clients")
    entity = ["--entity-type", "users", "--entity-name", "ANONYMOUS"]
    ground.tools.ask(
        tools.CONFIG,
        "--alter",
        *entity,
        "--add-config",
        "producer_byte_rate=100000,consumer_byte_rate=100000",
    )
    try:
        contains(
            ground.tools.ask(tools.CONFIG, "--describe", *entity),
            "producer_byte_rate=100000",
            "the description",
        )
        began = time.monotonic()
        ground.tools.apart(
            tools.PRODUCER_PERFORMANCE,
            "--topic",
            topic,
            "--num-records",
            2000,
            "--record-size",
            1000,
            "--throughput",
            -1,
            "--producer-props",
            f"bootstrap.servers={ground.cluster.bootstrap}",
        )
        check(time.monotonic() - began > 8, f"the Java producer took {time.monotonic() - began} s")
        if leader.kind != APACHE:
            check(
                0 < _metric(leader, "produce_byte_rate", user="ANONYMOUS", client_id="") < 200_000,
                "the byte rate is wrong",
            )
            check(
                _metric(leader, "produce_throttle_time", user="ANONYMOUS", client_id="") > 0,
                "there is no throttle time",
            )
        began = time.monotonic()
        offsets = run(
            [
                packages.command("kcat", "kcat"),
                "-b",
                ground.cluster.bootstrap,
                "-C",
                "-t",
                topic,
                "-e",
                "-q",
                "-f",
                "%o\n",
            ]
        )[1]
        equal(list(range(2000)), [int(offset) for offset in offsets.split()], "the offsets that kcat read")
        check(time.monotonic() - began > 8, f"kcat took {time.monotonic() - began} s")
    finally:
        ground.tools.ask(
            tools.CONFIG, "--alter", *entity, "--delete-config", "producer_byte_rate,consumer_byte_rate"
        )


def test_a_muted_connection_is_not_idle_and_quotas_survive_a_restart(testbed):
    with Ground(
        testbed,
        "muted",
        {1: (testbed.kind, BROKER), 9: (testbed.kind, CONTROLLER)},
        **{"connections.max.idle.ms": IDLE_MS},
    ) as small:
        topic = small.topic("muted", 1, 1)
        _set_quota(small, "user", None, "producer_byte_rate", 10_000)
        small.nodes[1].stop()
        small.nodes[1].start()
        small.cluster.await_whole(topic)
        with Client(small.nodes[1], "patient") as client:
            _near(7000, client.produce(topic, 170_000), "the throttle time")
            check(client.seconds_muted() > 1.5 * IDLE_MS / 1000, "the connection was not muted")
            equal(None, client.connection.receive(), "the end of the idle connection")
