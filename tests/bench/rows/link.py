"""Measures the link, which copies from a single Dohle node to three others.

The source is not Apache Kafka, because it would take most of two cores from the cluster that is measured.
"""

import contextlib
import os
import time

from bench.engine import clusters, machine, records, servers
from bench.engine.benchmark import Benchmark, Row
from bench.engine.sizes import MIB
from bench.engine.trial import new_directory
from bench.rows import everyday
from bench.rows.tiered_storage import compared
from harness import acls, cluster_link, history, packages
from harness.cluster import Cluster, combined
from harness.process import Child, Failure
from harness.scenario import check, eventually
from interop.applications import LOGGER

COPIED_PARTITIONS = 6
MIGRATED_PARTITIONS = 12
WARMUP_COPIES = 2
LONG_S = 300
ONE_RECORD = {"connections": 1, "partitions": 1, "warmup": 0, "bytes": 1}
MIRROR_MAKER_SETTINGS = {
    "clusters": "old, new",
    "old->new.enabled": "true",
    "emit.heartbeats.enabled": "false",
    "sync.topic.acls.enabled": "false",
    "replication.policy.class": "org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
    "offset-syncs.topic.location": "target",
    "refresh.topics.interval.seconds": 1,
    "replication.factor": 3,
    # With the defaults, MirrorMaker would use one thread, and write small batches without compression.
    "tasks.max": 2,
    "new.producer.compression.type": "lz4",
    "new.producer.batch.size": 262144,
    "new.producer.linger.ms": 20,
    "old.consumer.max.poll.records": 5000,
}


@contextlib.contextmanager
def _source(trial, settings=None):
    """Yields the source, which has not been started."""
    with (
        new_directory(trial.directory) as directory,
        Cluster(directory, combined(count=1), overrides=clusters.DEFAULTS | (settings or {})) as cluster,
    ):
        yield cluster


@contextlib.contextmanager
def _destination(trial, address):
    with (
        new_directory(trial.directory) as directory,
        cluster_link.LinkedCluster(directory, address, clusters.DEFAULTS) as cluster,
    ):
        yield cluster.start()


def _total(cluster, topic):
    """Returns the sum of the high watermarks, with one request for each broker."""
    partitions, total = cluster.state.partitions(topic), 0
    for node in cluster.brokers():
        led = [
            {"partitionIndex": i, "timestamp": -1} for i, p in partitions.items() if p.leader == node.node_id
        ]
        body = {"replicaId": -1, "topics": [{"name": topic, "partitions": led}]}
        for listed in cluster.state.ask(node, "ListOffsets", 7, body)["topics"]:
            total += sum(max(partition["offset"], 0) for partition in listed["partitions"])
    return total


def _stream(stack, cluster, topic, partitions, **options):
    log = cluster.directory / f"{topic}.log"
    stream = history.Stream(history.librdkafka(), cluster.bootstrap, topic, partitions, topic, log, **options)
    stack.callback(stream.kill)
    return stream


def _lag(trial):
    with _source(trial) as old, _destination(trial, old.start().bootstrap) as new:
        old.create_topic("everyday", everyday.PARTITIONS)
        new.await_copied({"everyday": 0})
        properties = {"bootstrap.servers": old.bootstrap, "consumer:bootstrap.servers": new.bootstrap}
        rate = everyday.RECORDS_PER_S
        clients = everyday.EverydayLoad(
            everyday.librdkafka(), "everyday", properties, trial.directory, clusters.pids_of(new), rate
        )
        with contextlib.closing(clients):
            clients.await_start()
            clients.window(trial.sizes.window_s)
            results = [clients.window(trial.sizes.cluster_window_s) for _ in range(trial.sizes.rounds)]
        check(all(result["records"] for result in results), "No record arrived during a whole window.")
        return results


def _migration(trial):
    """Moves an application with a producer and a group, and measures the gap between its acknowledgements."""

    def migrate(topic):
        with contextlib.ExitStack() as stack:
            before = _stream(stack, old, topic, MIGRATED_PARTITIONS, group=topic, rate=500)
            before.await_progress("on the source")
            before.drain()
            before.end()
            cluster_link.call(new.state, cluster_link.PROMOTE, [topic])
            after = _stream(stack, new, topic, MIGRATED_PARTITIONS, group=topic, rate=500)
            after.await_progress("after the promotion")
            check(not after.errors(), f"The application has seen errors: {after.errors()[:3]}")
            resumed_us = max(
                min(ack.acked_us for ack in after.acks() if ack.partition == partition)
                for partition in range(MIGRATED_PARTITIONS)
            )
            return {"pause_s": (resumed_us - max(ack.acked_us for ack in before.acks())) / 1e6}

    with _source(trial) as old, _destination(trial, old.start().bootstrap) as new:
        topics = [trial.new_name() for _ in range(trial.sizes.rounds)]
        for topic in topics:
            old.create_topic(topic, MIGRATED_PARTITIONS)
        new.await_copied(dict.fromkeys(topics, 0))
        return [migrate(topic) for topic in topics]


def _many_topics(trial):
    """Measures an idle standby with many small topics, and then promotes all of them at once."""
    count = trial.sizes.linked_topics
    topics = [f"small-{i}" for i in range(count)]

    def has_all(status, key, value):
        return sum(status.topics.get(topic, {}).get(key) == value for topic in topics) == count

    def idle_cores():
        began, before_s = time.monotonic(), machine.cpu_s(pids)
        time.sleep(trial.sizes.backup_window_s)
        return (machine.cpu_s(pids) - before_s) / (time.monotonic() - began)

    with _source(trial) as old, _destination(trial, old.start().bootstrap) as new:
        pids = clusters.pids_of(new)
        servers.load("topics", old.nodes[1].port, prefix="small", partitions=1, bytes=count)
        eventually(lambda: has_all(new.status(), "lag_records", 0), "the mirrors exist", LONG_S, 1)
        for topic in topics:
            servers.load("single", old.nodes[1].port, topic=topic, **ONE_RECORD)
        eventually(lambda: _total(new, topics[-1]) > 0, "the last topic is copied", LONG_S, 1)
        # The status of 3,000 topics is expensive, so the loops ask for it only once a second.
        eventually(lambda: has_all(new.status(), "lag_records", 0), "the link has caught up", LONG_S, 1)
        os.sync()
        trial.say(f"measuring the processes {','.join(map(str, pids))}")
        standby_cores = idle_cores()
        servers.load("single", old.nodes[1].port, topic=topics[0], **ONE_RECORD)
        began = time.monotonic()
        cluster_link.call(new.state, cluster_link.PROMOTE, topics)
        eventually(lambda: has_all(new.status(), "phase", "Promoted"), "all are promoted", LONG_S, 1)
        pause_s = time.monotonic() - began
        trial.say(f"the promotion has taken {pause_s:.1f} s")
        return [{"standby_cores": standby_cores, "pause_s": pause_s}]


def _copies(trial, old, new, totals, pids):
    """Reveals one topic after another to the copier, and measures each from its first record to its last."""
    results = []
    for topic, total in totals.items():
        os.sync()
        old.state.ask(old.nodes[1], "DeleteAcls", 3, {"filters": [acls.acl_filter(resourceNameFilter=topic)]})

        def sample(condition):
            count = _total(new, topic)
            return condition(count) and (count, time.monotonic(), machine.cpu_s(pids))

        first = eventually(lambda: sample(lambda count: count > 0), f"{topic} begins", LONG_S, 0.02)
        last = eventually(lambda: sample(lambda count: count >= total), f"{topic} is copied", LONG_S, 0.05)
        count, elapsed_s, cpu_s = (b - a for a, b in zip(first, last))
        if count < total / 2 and not trial.sizes.quick:
            raise Failure(f"The copy of {topic} was too short to be measured.")
        size = trial.sizes.linked_bytes * max(count, 1) / total
        results.append({"mb_per_s": size / 1e6 / elapsed_s, "cpu_s_per_gb": cpu_s * 1e9 / size})
        trial.say(f"{len(pids)} processes copied {topic}: {results[-1]}")
    return results[-trial.sizes.rounds :]


def _hide(old, topics):
    creations = [acls.acl(acls.TOPIC, topic, "ALL", permission=acls.DENY) for topic in topics]
    old.state.ask(old.nodes[1], "CreateAcls", 3, {"creations": creations})
    eventually(lambda: not set(topics) & set(old.state.topics()), "the source hides the topics")


@contextlib.contextmanager
def _mirror_maker(trial, old, new):
    settings = {"old.bootstrap.servers": old.bootstrap, "new.bootstrap.servers": new.bootstrap}
    for name in ("config.storage", "offset.storage", "status.storage"):
        settings[f"old.{name}.replication.factor"] = 1
    path = trial.directory / "mirror-maker.properties"
    path.write_text("".join(f"{k}={v}\n" for k, v in (MIRROR_MAKER_SETTINGS | settings).items()))
    # Maven Central lacks connect-mirror 4.4.0.
    artifacts = [
        f"org.apache.kafka:connect-{name}:{packages.PREVIOUS_KAFKA_VERSION}" for name in ("mirror", "runtime")
    ]
    jars = packages.maven_jars("connect-mirror", [*artifacts, LOGGER])
    # The last class path replaces that of the broker.
    command = servers.java_of_apache("-cp", f"{jars}/*", "org.apache.kafka.connect.mirror.MirrorMaker", path)
    child = Child(command, trial.directory / "mirror-maker.log")
    try:
        yield child.process.pid
    except Failure as failure:
        raise Failure(f"{failure}\n{child.log_tail()}") from None
    finally:
        child.kill()


def _initial_copy(trial):
    with _source(trial, acls.AUTHORIZER | {"allow.everyone.if.no.acl.found": "true"}) as old:
        old.start()
        totals = {}
        flags = {"values": records.write(trial.directory), "codec": "lz4", "bytes": trial.sizes.linked_bytes}
        for _ in range(trial.sizes.rounds + (0 if trial.sizes.quick else WARMUP_COPIES)):
            topic = trial.new_name()
            spread = clusters.create_spread_topic(old, topic, COPIED_PARTITIONS, {"min.insync.replicas": 1})
            servers.load("produce", **spread, **flags)
            totals[topic] = _total(old, topic)
        _hide(old, totals)
        with _destination(trial, old.bootstrap) as new:
            linked = _copies(trial, old, new, totals, clusters.pids_of(new))
        _hide(old, totals)
        with _destination(trial, "") as new, _mirror_maker(trial, old, new) as pid:
            mirrored = _copies(trial, old, new, totals, [*clusters.pids_of(new), pid])
        return [compared(*pair) for pair in zip(linked, mirrored)]


def _outage(trial):
    """Fills the partitions while the source lacks the listener that the link uses."""
    partitions = trial.sizes.recovery_partitions
    with _source(trial) as old, contextlib.ExitStack() as stack:
        old.overrides["listener.security.protocol.map"] = (
            "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,LINK:PLAINTEXT"
        )
        [(node, port)] = old.add_listener("LINK").items()
        old.start().state.create_topic("wide", partitions)
        new = stack.enter_context(_destination(trial, f"localhost:{port}"))
        new.await_status(lambda s: s.topics.get("wide", {}).get("lag_records") == 0, "the link works", LONG_S)
        local = _stream(stack, new.create_topic("local", 3), "local", 3, rate=200)
        local.await_progress("before the outage")

        node.further_ports.clear()
        old.restart(node)
        flags = {"partitions": partitions, "spread": 1, "record_bytes": 1024, "warmup": 0}
        servers.load("produce", node.port, topic="wide", bytes=partitions * MIB, **flags)
        total = _total(old, "wide")
        new.await_problem("SourceUnreachable")
        os.sync()
        pids = clusters.pids_of(new)
        before_mib, acks_before = [machine.resident_mib([pid]) for pid in pids], local.count("acked")
        for pid in pids:
            machine.reset_peak_resident(pid)
        node.further_ports["LINK"] = port
        old.restart(node)
        began = time.monotonic()
        eventually(lambda: _total(new, "wide") == total, "the mirror has caught up", LONG_S, 0.5)
        elapsed_s = time.monotonic() - began
        local.drain()
        new.check_alive()
        peaks_mib = [machine.peak_resident_mib(pid) for pid in pids]
        return [
            {
                "caught_up_s": elapsed_s,
                "peak_mib": max(peaks_mib),
                "added_mib": max(peak - before for peak, before in zip(peaks_mib, before_mib)),
                "errors": len(local.errors()),
                "slowest_ms": max(ack.acked_us - ack.sent_us for ack in local.acks()[acks_before:]) / 1000,
            }
        ]


def _benchmark(name, measure, *rows):
    return Benchmark(f"link-{name}", measure, "link", list(rows), servers=("dohle",), slow=True)


BENCHMARKS = [
    _benchmark(
        "lag",
        _lag,
        Row("p50 from produce on the source to consume from the mirror", "p50_ms", "ms"),
        Row("p99 from produce on the source to consume from the mirror", "p99_ms", "ms", limit=1000),
    ),
    _benchmark(
        "migration", _migration, Row("Time without writes in a planned migration", "pause_s", "s", limit=15)
    ),
    _benchmark(
        "topics",
        _many_topics,
        Row("3,000 small topics: CPU use of the three idle brokers", "standby_cores", "cores", limit=0.05),
        Row("3,000 small topics: time without writes in their promotion", "pause_s", "s", limit=15),
    ),
    _benchmark(
        "initial-copy",
        _initial_copy,
        Row("Initial copy with the link", "mb_per_s", "MB/s", higher_is_better=True),
        Row("Initial copy with MirrorMaker 2", "mb_per_s_reference", "MB/s", higher_is_better=True),
        Row(
            "The link's throughput relative to MirrorMaker 2",
            "mb_per_s_ratio",
            "times",
            limit=2,
            higher_is_better=True,
        ),
        Row("Cost of the three brokers with the link", "cpu_s_per_gb", "CPU-s/GB"),
        Row("Cost of the three brokers and MirrorMaker 2", "cpu_s_per_gb_reference", "CPU-s/GB"),
        Row("The link's cost relative to MirrorMaker 2", "cpu_s_per_gb_ratio", "times", limit=0.25),
    ),
    _benchmark(
        "outage",
        _outage,
        Row("Time until 1,000 partitions with 1 MiB each have caught up", "caught_up_s", "s"),
        Row("Peak memory of a broker while 1,000 partitions catch up", "peak_mib", "MiB"),
        Row("The part of it that the catching up has added", "added_mib", "MiB", limit=256),
        Row("Failed writes of a local producer", "errors", "", limit=0),
        Row("Slowest write of that producer", "slowest_ms", "ms"),
    ),
]
