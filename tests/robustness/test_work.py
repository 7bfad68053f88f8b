"""Expensive requests must neither exhaust a broker's memory nor make its other clients wait."""

import concurrent.futures
import contextlib

import pytest

from harness import wire
from harness.cluster import BROKER
from harness.compression_bombs import bomb
from harness.process import PATIENCE
from harness.scenario import check, equal, eventually

from .request_costs import MAX_GROWTH_BYTES, MB, measure, peak_resident_bytes

REQUEST_TIMED_OUT, MESSAGE_TOO_LARGE = 7, 10
MAX_STALL_CPU_S = 0.25 * PATIENCE
SMALL_BATCH = wire.batch([wire.record(0, b"key", b"value")], 1000)


class SingleNode:
    """A broker with one event loop, which all connections therefore share."""

    def __init__(self, cluster):
        self.cluster, self.node, self.protocol = cluster, cluster.nodes[1], wire.Protocol()
        self.baseline_bytes = self.node.resident_bytes()

    def create_topic(self, name, partitions=1, configs=None):
        self.cluster.state.create_topic(
            name, partitions, 1, configs={"min.insync.replicas": 1, "retention.ms": -1, **(configs or {})}
        )
        self.cluster.await_whole(name)

    def connect(self):
        return contextlib.closing(
            wire.Connection(self.node.port, timeout_s=180 * PATIENCE, host=self.node.host)
        )

    def ask(self, api, version, body):
        """Uses a new connection, so that several threads can call it."""
        with self.connect() as connection:
            connection.send(self.protocol.request(api, version, body))
            return self.protocol.response(api, version, connection.receive())[1]

    def produce(self, topic, batches):
        """Sends batch i to partition i, and returns the error codes."""
        data = [{"index": index, "records": batch} for index, batch in enumerate(batches)]
        response = self.ask(
            "Produce",
            7,
            {"acks": 1, "timeoutMs": 30_000, "topicData": [{"name": topic, "partitionData": data}]},
        )
        return [partition["errorCode"] for partition in response["responses"][0]["partitionResponses"]]

    def offset_at(self, topic, timestamp):
        body = {
            "replicaId": -1,
            "topics": [{"name": topic, "partitions": [{"partitionIndex": 0, "timestamp": timestamp}]}],
        }
        partition = self.ask("ListOffsets", 7, body)["topics"][0]["partitions"][0]
        equal(0, partition["errorCode"], "the error of ListOffsets")
        return partition["offset"]

    def check_memory(self, max_growth_bytes=MAX_GROWTH_BYTES):
        growth_bytes = peak_resident_bytes(self.node) - self.baseline_bytes
        check(growth_bytes <= max_growth_bytes, f"the broker grew by {growth_bytes // MB} MB")

    def run_beside_producer(self, topic, *jobs):
        """Runs `jobs` concurrently and returns their results. Fails if they stall a producer of `topic`.

        A stall is measured in the broker's processor time, so the load of the machine hardly affects it.
        """
        longest_stall_s = 0
        with concurrent.futures.ThreadPoolExecutor(len(jobs)) as pool:
            futures = [pool.submit(job) for job in jobs]
            while concurrent.futures.wait(futures, timeout=0.01).not_done:
                before_s = self.node.cpu_s()
                equal([0], self.produce(topic, [SMALL_BATCH]), "the errors of the ordinary producer")
                longest_stall_s = max(longest_stall_s, self.node.cpu_s() - before_s)
        print(f"the longest stall was {longest_stall_s:.2f} s of processor time")
        check(
            longest_stall_s <= MAX_STALL_CPU_S,
            f"a producer waited for {longest_stall_s:.2f} s of the broker's processor time",
        )
        return [future.result() for future in futures]


@pytest.fixture
def broker(new_cluster):
    single = SingleNode(
        new_cluster(1, overrides={"dohle.event.loops": "1", "log.cleaner.backoff.ms": "100"}).start()
    )
    single.create_topic("orders", 16)
    equal([0] * 16, single.produce("orders", [SMALL_BATCH] * 16), "the errors of the first records")
    return single


@pytest.mark.quick
def test_record_with_millions_of_headers(broker):
    equal(
        [0], broker.produce("orders", [bomb("gzip", empty_headers=20_000_000, timestamp=2000)]), "the errors"
    )
    equal(1, broker.offset_at("orders", 2000), "the offset of the record")
    broker.check_memory(64 * MB)


@pytest.mark.parametrize("codec, value_mb", [("gzip", 64), ("snappy", 20), ("lz4", 60), ("zstd", 60)])
def test_compression_bombs_do_not_stall_other_clients(broker, codec, value_mb):
    batch = bomb(codec, value_mb * 1_000_000)
    equal(
        [[0] * 16],
        broker.run_beside_producer("orders", lambda: broker.produce("orders", [batch] * 16)),
        "the errors",
    )
    broker.check_memory(128 * MB)


def test_concurrent_bombs_share_bounded_memory(broker):
    batch = bomb("zstd", 250_000_000)
    equal(
        [[0]] * 12,
        broker.run_beside_producer("orders", *[lambda: broker.produce("orders", [batch])] * 12),
        "the errors",
    )
    broker.check_memory(256 * MB)


def test_large_batch_overtakes_waiting_bombs(broker):
    slow, large = bomb("zstd", empty_headers=12_000_000), bomb("gzip", 1_000_000)
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        bombs = [pool.submit(broker.produce, "orders", [slow]) for _ in range(6)]
        concurrent.futures.wait(bombs, return_when=concurrent.futures.FIRST_COMPLETED)
        equal([0], broker.produce("orders", [large]), "the errors")
        check(sum(future.done() for future in bombs) < 6, "the batch waited until all bombs were processed")


def test_decompression_is_limited_per_batch_and_per_request(broker):
    equal(
        [MESSAGE_TOO_LARGE, 0],
        broker.produce("orders", [bomb("zstd", 2_000_000_000), SMALL_BATCH]),
        "the errors",
    )
    errors = broker.produce("orders", [bomb("zstd", 250_000_000)] * 16)
    equal([0] * 5 + [REQUEST_TIMED_OUT] * 11, errors, "the errors")


@pytest.mark.parametrize(
    "codec, error",
    [("uncompressed", MESSAGE_TOO_LARGE), ("snappy", MESSAGE_TOO_LARGE), ("gzip", 0), ("lz4", 0)],
)
def test_recompression_is_bounded(broker, codec, error):
    broker.create_topic("recompressed", configs={"compression.type": codec})
    batch = bomb("zstd", 150_000_000)
    equal(
        [[error]],
        broker.run_beside_producer("orders", lambda: broker.produce("recompressed", [batch])),
        "the errors",
    )
    equal(-1 if error else 0, broker.offset_at("recompressed", 1000), "the offset of the record")
    broker.check_memory(256 * MB)


def test_search_by_timestamp_does_not_hold_the_partition(broker):
    equal(
        [0], broker.produce("orders", [bomb("zstd", empty_headers=30_000_000, timestamp=2000)]), "the errors"
    )
    searches = [lambda: broker.offset_at("orders", 2000), lambda: broker.offset_at("orders", -3)]
    equal([1] * 4, broker.run_beside_producer("orders", *searches * 2), "the offsets")
    broker.check_memory(256 * MB)


def test_cleaner_rewrites_the_largest_batch(broker):
    broker.create_topic(
        "compacted", configs={"cleanup.policy": "compact", "segment.ms": 1, "min.cleanable.dirty.ratio": 0}
    )
    superseded = wire.record(0, b"key", b"old")
    equal(
        [0],
        broker.produce("compacted", [bomb("zstd", 260_000_000, first_records=[superseded])]),
        "the errors",
    )
    timestamps = iter(range(10_000, 10**9, 10_000))

    def first_record_is_removed():
        # Each record starts a new segment, so that the cleaner may process the previous one.
        broker.produce("compacted", [wire.batch([wire.record(0, b"key", b"new")], next(timestamps))])
        return broker.offset_at("compacted", 0) == 1

    eventually(
        first_record_is_removed,
        "the cleaner removes the first record and keeps the large one",
        120,
        interval_s=0.5,
    )
    broker.check_memory()


def test_many_partitions_do_not_stall_other_clients(broker):
    field = broker.protocol.requests["Produce"].struct.fields[-1].struct.fields[-1]
    data = wire.EncodedArray(100_000, field.write_element({"index": 1, "records": SMALL_BATCH}, 7) * 100_000)
    request = broker.protocol.request(
        "Produce", 7, {"acks": 1, "topicData": [{"name": "orders", "partitionData": data}]}
    )
    [cost] = broker.run_beside_producer("orders", lambda: measure(broker.node, broker.node.port, request, 0))
    check(cost.response_bytes, "the broker closed the connection")


def test_pipelined_requests_do_not_stall_other_clients(broker):
    request = broker.protocol.request(
        "Produce",
        7,
        {
            "acks": 0,
            "topicData": [{"name": "orders", "partitionData": [{"index": 1, "records": SMALL_BATCH}]}],
        },
    )

    def pipeline():
        with broker.connect() as connection:
            connection.send_raw((len(request).to_bytes(4, "big") + request) * 100_000)
            connection.send(broker.protocol.request("ApiVersions", 0, {}))
            return connection.receive() is not None

    equal([True], broker.run_beside_producer("orders", pipeline), "whether all requests were served")


@pytest.mark.quick
@pytest.mark.parametrize(
    "api, version, name_field, list_field, name_bytes, count",
    [
        ("DescribeProducers", 0, "name", "partitionIndexes", 6, 2_000_000),
        ("DescribeProducers", 0, "name", "partitionIndexes", 32_000, 20_000),
        ("DescribeLogDirs", 1, "topic", "partitions", 32_000, 20_000),
    ],
)
def test_request_with_too_many_entries_closes_the_connection(
    broker, api, version, name_field, list_field, name_bytes, count
):
    topic = {name_field: "t" * name_bytes, list_field: wire.EncodedArray(count, bytes(4 * count))}
    cost = measure(
        broker.node,
        broker.node.port,
        broker.protocol.request(api, version, {"topics": [topic]}),
        broker.baseline_bytes,
    )
    equal(None, cost.response_bytes, "the size of the response")
    broker.check_memory(64 * MB)


def test_fetch_merges_repeated_partitions_and_limits_its_response(broker):
    large = wire.batch([wire.record(0, None, bytes(1_000_000))], 1000)
    for _ in range(5):
        equal([0] * 16, broker.produce("orders", [large] * 16), "the errors")

    def fetch(partitions):
        entries = [
            {"partition": index, "fetchOffset": offset, "partitionMaxBytes": 2**31 - 1}
            for index, offset in partitions
        ]
        return {
            "replicaId": -1,
            "maxBytes": 2**31 - 1,
            "topics": [{"topic": "orders", "partitions": entries}],
        }

    response = broker.ask("Fetch", 4, fetch([(0, 1), (1, 6), (0, 5)]))["responses"][0]["partitions"]
    equal(
        [(0, len(large)), (1, 0)],
        [(p["partitionIndex"], len(p["records"])) for p in response],
        "the partitions and their bytes",
    )
    everything = broker.protocol.request("Fetch", 4, fetch([(index, 0) for index in range(16)]))
    size = measure(broker.node, broker.node.port, everything, 0).response_bytes
    check(50 * MB < size < 56 * MB, f"the response has {size} bytes, but fetch.max.bytes is 55 MiB")


@pytest.mark.parametrize("default_of", ["broker", "controller"])
def test_automatic_creation_makes_progress_with_many_partitions(new_cluster, broker_kind, default_of):
    cluster = new_cluster(
        1,
        overrides={
            "auto.create.topics.enable": "true",
            "num.partitions": None,
        },
    )
    broker = cluster.add(2, broker_kind, BROKER)
    (broker if default_of == "broker" else cluster.nodes[1]).overrides["num.partitions"] = "50"
    cluster.start()
    names = [{"name": f"topic-{number}"} for number in range(200)]
    cluster.state.ask(broker, "Metadata", 4, {"topics": names, "allowAutoTopicCreation": True})

    def partition_counts():
        topics = cluster.state.ask(broker, "Metadata", 4, {"topics": names, "allowAutoTopicCreation": False})[
            "topics"
        ]
        return [len(topic["partitions"]) for topic in topics if topic["partitions"]]

    equal(
        [50] * 20,
        eventually(partition_counts, "some topics exist", 20),
        "the partitions of the created topics",
    )


def test_description_of_large_topic_settings_fits_into_a_response(broker):
    # These broker defaults appear as synonyms, and they add 150 KB to the description of every topic.
    keys = [
        "log.retention.ms",
        "log.retention.bytes",
        "log.segment.bytes",
        "log.roll.ms",
        "log.cleaner.delete.retention.ms",
    ]
    configs = [{"name": key, "configOperation": 0, "value": "1000000000".zfill(30_000)} for key in keys]
    change = {"resourceType": 4, "resourceName": "", "configs": configs}
    equal(
        0,
        broker.ask("IncrementalAlterConfigs", 1, {"resources": [change]})["responses"][0]["errorCode"],
        "the error of the change",
    )
    names = [f"topic-{number}" for number in range(800)]
    topics = [{"name": name, "numPartitions": 1, "replicationFactor": 1} for name in names]
    broker.ask("CreateTopics", 7, {"topics": topics, "timeoutMs": 120_000})
    broker.cluster.await_whole(names[-1])
    resources = [{"resourceType": 2, "resourceName": name, "configurationKeys": None} for name in names]
    request = broker.protocol.request("DescribeConfigs", 4, {"resources": resources, "includeSynonyms": True})
    size = measure(broker.node, broker.node.port, request, broker.baseline_bytes).response_bytes
    check(size and 70 * MB < size < 90 * MB, f"the size of the response is {size}")


def test_automatic_creation_is_limited_per_request(new_cluster):
    overrides = {"auto.create.topics.enable": "true"}
    single = SingleNode(new_cluster(1, overrides=overrides).start())
    body = {"topics": [{"name": f"topic-{number}"} for number in range(1100)]}

    def existing():
        return sum(topic["errorCode"] == 0 for topic in single.ask("Metadata", 4, body)["topics"])

    check(existing() <= 1000, "one request created more than 1000 topics")
    eventually(lambda: existing() == 1100, "retries create the remaining topics")


def test_broker_stops_cleanly_while_bombs_wait(broker):
    data = [{"index": index, "records": bomb("zstd", 100_000_000)} for index in range(4)]
    request = broker.protocol.request(
        "Produce", 7, {"acks": 1, "topicData": [{"name": "orders", "partitionData": data}]}
    )
    with contextlib.ExitStack() as stack:
        for _ in range(4):
            stack.enter_context(broker.connect()).send(request)
        eventually(
            lambda: broker.cluster.state.high_watermark("orders", 0) > 1,
            "the first bomb is appended",
            interval_s=0.01,
        )
        broker.node.stop()
