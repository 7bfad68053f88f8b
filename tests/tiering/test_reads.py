"""Tests reads of remote records that take unusual paths through the broker."""

from harness.certificates import Authority, secure_cluster
from harness.process import run
from harness.scenario import check, equal, eventually
from harness.share_consumer import ShareConsumer


def test_consumers_pass_the_gaps_of_an_earlier_compaction(cluster):
    cluster.overrides["log.cleaner.backoff.ms"] = 100
    configs = {
        "cleanup.policy": "compact",
        "internal.segment.bytes": "65536",
        "min.cleanable.dirty.ratio": "0",
    }
    topic = cluster.start().topic("orders", configs, replicas=[1], tiered=False).produce()
    topic.count = 100  # The following records replace most of the earlier ones.
    topic.produce(600)
    eventually(lambda: topic.read() == list(range(topic.count)), "the topic is compacted")
    topic.alter("cleanup.policy=delete", "remote.storage.enable=true")
    topic.await_remote().check_records()
    equal(list(range(100, topic.count)), topic.read(300), "the records after an offset within the gap")
    with ShareConsumer(cluster.bootstrap, "workers", [topic.name]) as worker:
        worker.configure(auto_offset_reset="earliest")
        records = worker.acknowledge(worker.take(topic.count))
        equal(topic.count, len({record.key for record in records}), "the keys that a share group receives")
        end = cluster.state.high_watermark(topic.name, 0)
        equal({(topic.name, 0): (end, 0)}, worker.offsets(), "the start offset and the lag of that group")


def test_remote_records_are_sent_over_tls(cluster, tmp_path):
    authority = Authority(tmp_path / "authority")
    topic = secure_cluster(cluster, authority).start().topic("orders")
    settings = authority.issue("client").librdkafka() | {"batch.size": 60_000}
    kcat = ["kcat", "-b", cluster.bootstrap, "-t", topic.name, *(f"-X{k}={v}" for k, v in settings.items())]
    lines = "".join(f"{number:01000}\n" for number in range(500))
    run([*kcat, "-P", "-Xenable.idempotence=true"], stdin=lines)
    topic.await_remote()
    check(run([*kcat, "-C", "-e"])[1] == lines, "the consumer receives all records")
