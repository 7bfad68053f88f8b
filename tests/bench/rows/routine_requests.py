"""Measures the CPU time of each request that clients send routinely.

With --baseline, the rows show whether a build leaves the code of such a request unoptimised.
"""

import contextlib
import hashlib
import time

from bench.engine.benchmark import Benchmark, Row
from harness import sasl, wire
from harness.scenario import check, eventually
from harness.share_consumer import ShareConsumer

TOPIC, PARTITIONS = "routine", range(12)
USER, PASSWORD, SALT, ITERATIONS = "alice", "secret", b"salt", 4096
SCRAM_SHA_512, TOPIC_RESOURCE = 2, 2
LISTENERS = "PLAINTEXT://127.0.0.1:{port},SASL://127.0.0.1:{ec_port}"
SETTINGS = {
    "listeners": LISTENERS + ",CONTROLLER://127.0.0.1:{controller_port}",
    "advertised.listeners": LISTENERS,
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL:SASL_PLAINTEXT",
    "share.coordinator.state.topic.replication.factor": "1",
    "share.coordinator.state.topic.min.isr": "1",
    **sasl.listener_properties("SASL", {USER: PASSWORD}),
}


def _has_error(value):
    if isinstance(value, dict):
        return bool(value.get("errorCode")) or _has_error(list(value.values()))
    return isinstance(value, list) and any(map(_has_error, value))


class _Client:
    """Sends the requests. Each public method does the work of one row, and raises Failure after an error."""

    def __init__(self, node, stack):
        self._node, self._protocol = node, wire.Protocol()
        self._session = stack.enter_context(contextlib.closing(sasl.Session(self._protocol, node.port)))
        self._members = {}  # Maps a group to its last heartbeat response.
        self._batch = wire.batch([wire.record(0, None, b"x" * 100)], int(time.time() * 1000))
        topics = [
            {"name": name, "numPartitions": n, "replicationFactor": 1}
            for name, n in ((TOPIC, len(PARTITIONS)), ("queue", 1))
        ]
        self._topic_id = self._ask("CreateTopics", 7, topics=topics, timeoutMs=30_000)["topics"][0]["topicId"]
        salted = hashlib.pbkdf2_hmac("sha512", PASSWORD.encode(), SALT, ITERATIONS)
        credential = {
            "mechanism": SCRAM_SHA_512,
            "iterations": ITERATIONS,
            "salt": SALT,
            "saltedPassword": salted,
        }
        self._ask("AlterUserScramCredentials", 0, upsertions=[{"name": USER, **credential}])
        self._queue = stack.enter_context(ShareConsumer(f"127.0.0.1:{node.port}", "queue", ["queue"]))
        self._queue.configure(auto_offset_reset="earliest")

    def _ask(self, api, version, **fields):
        response = self._session.ask(api, version, **fields)
        check(response is not None and not _has_error(response), f"{api} has failed: {response}")
        return response

    def _produce(self, topic):
        data = [{"name": topic, "partitionData": [{"index": 0, "records": self._batch}]}]
        self._ask("Produce", 9, acks=-1, timeoutMs=30_000, topicData=data)

    def _heartbeat(self, api, version, **joining):
        """Joins the group with the name of `api` if necessary, and otherwise sends an ordinary heartbeat."""
        last = self._members.get(api)
        fields = {"memberEpoch": last["memberEpoch"]} if last else {"rebalanceTimeoutMs": 60_000, **joining}
        self._members[api] = self._ask(api, version, groupId=api, memberId="member", **fields)

    def api_versions(self):
        self._ask("ApiVersions", 3, clientSoftwareName="bench", clientSoftwareVersion="1")

    def metadata(self):
        self._ask("Metadata", 12, topics=[{"name": TOPIC}])

    def produce(self):
        self._produce(TOPIC)

    def fetch(self):
        partitions = [{"partition": index, "partitionMaxBytes": 1024} for index in PARTITIONS]
        self._ask(
            "Fetch", 13, maxBytes=1 << 20, topics=[{"topicId": self._topic_id, "partitions": partitions}]
        )

    def list_offsets(self):
        partitions = [{"partitionIndex": index, "timestamp": -1} for index in PARTITIONS]
        self._ask("ListOffsets", 7, replicaId=-1, topics=[{"name": TOPIC, "partitions": partitions}])

    def find_coordinator(self):
        self._ask("FindCoordinator", 3, key="group")

    def offset_commit(self):
        partitions = [{"partitionIndex": index, "committedOffset": 0} for index in PARTITIONS]
        self._ask("OffsetCommit", 8, groupId="group", topics=[{"name": TOPIC, "partitions": partitions}])

    def offset_fetch(self):
        self._ask(
            "OffsetFetch", 7, groupId="group", topics=[{"name": TOPIC, "partitionIndexes": list(PARTITIONS)}]
        )

    def consumer_heartbeat(self):
        self._heartbeat("ConsumerGroupHeartbeat", 1, subscribedTopicNames=[TOPIC], topicPartitions=[])

    def streams_heartbeat(self):
        topology = {"subtopologies": [{"subtopologyId": "0", "sourceTopics": [TOPIC]}]}
        tasks = {role: [] for role in ("activeTasks", "standbyTasks", "warmupTasks")}
        self._heartbeat("StreamsGroupHeartbeat", 0, processId="process", topology=topology, **tasks)

    def share_delivery(self):
        self._produce("queue")
        check(self._queue.acknowledge(self._queue.take(1)), "The acknowledgement has failed.")

    def init_producer_id(self):
        self._ask("InitProducerId", 4, transactionalId=None)

    def describe_configs(self):
        resource = {"resourceType": TOPIC_RESOURCE, "resourceName": TOPIC, "configurationKeys": None}
        self._ask("DescribeConfigs", 4, resources=[resource])

    def scram_login(self):
        with contextlib.closing(sasl.Session(self._protocol, self._node.ports["ec_port"])) as session:
            check(session.log_in(sasl.SCRAM_512, USER, PASSWORD), "The login has failed.")


REQUESTS = {
    _Client.api_versions: "ApiVersions",
    _Client.metadata: "Metadata",
    _Client.produce: "Produce",
    _Client.fetch: "Fetch",
    _Client.list_offsets: "ListOffsets",
    _Client.find_coordinator: "FindCoordinator",
    _Client.offset_commit: "OffsetCommit",
    _Client.offset_fetch: "OffsetFetch",
    _Client.consumer_heartbeat: "ConsumerGroupHeartbeat",
    _Client.streams_heartbeat: "StreamsGroupHeartbeat",
    _Client.share_delivery: "Produce, ShareFetch and ShareAcknowledge of one record",
    _Client.init_producer_id: "InitProducerId",
    _Client.describe_configs: "DescribeConfigs of a topic",
    _Client.scram_login: "A new connection with SCRAM-SHA-512",
}


def _cost_us(node, send, seconds):
    # The first requests fail while the coordinators load their topics.
    eventually(lambda: send() or True, "the request succeeds")
    for _ in range(20):
        send()
    count, before_s, end = 0, node.cpu_s(), time.monotonic() + seconds
    while time.monotonic() < end:
        send()
        count += 1
    return (node.cpu_s() - before_s) * 1e6 / count


def _measure(trial):
    with trial.new_node(SETTINGS) as node, contextlib.ExitStack() as stack:
        node.start()
        client = _Client(node, stack)
        seconds = trial.sizes.window_s / 4
        return [{send.__name__: _cost_us(node, send.__get__(client), seconds) for send in REQUESTS}]


BENCHMARKS = [
    Benchmark(
        "routine-requests",
        _measure,
        "routine-requests",
        [Row(f"{title}: CPU time", send.__name__, "µs") for send, title in REQUESTS.items()],
        servers=("dohle",),
        rounds=True,
        slow=True,
    )
]
