"""Checks the files that a broker leaves after a clean shutdown, mostly with Apache's DumpLogSegments."""

import contextlib
import json
import re

import pytest

from harness.scenario import check, contains, equal
from interop.tools import DUMP, PRODUCER_PERFORMANCE, Tools


class Files:
    """Fills one partition with 6000 records, reads 100 of them in a group, and stops the broker."""

    def __init__(self, broker, tools):
        self._tools = tools
        self.topic = tools.topic("files", 1, "segment.bytes=1048576", "index.interval.bytes=2000")
        self.group = self.topic + ".group"
        tools.call(
            PRODUCER_PERFORMANCE,
            "--topic",
            self.topic,
            "--num-records",
            6000,
            "--record-size",
            500,
            "--throughput",
            -1,
            "--command-property",
            f"bootstrap.servers={broker.bootstrap}",
            "acks=all",
            "batch.size=4000",
        )
        tools.consume(self.topic, 100, "--from-beginning", "--group", self.group)
        broker.stop()
        self.data = broker.data
        self.partition = broker.data / f"{self.topic}-0"

    def dump(self, *args):
        return self._tools.call(DUMP, *args)


@pytest.fixture(scope="module")
def files(module_broker):
    with contextlib.closing(Tools(module_broker)) as tools:
        yield Files(module_broker, tools)


def test_segments_hold_valid_batches(files):
    logs = sorted(files.partition.glob("*.log"))
    check(len(logs) >= 3, f"the partition has fewer than three segments: {[x.name for x in logs]}")
    text = files.dump("--deep-iteration", "--files", ",".join(map(str, logs)))
    offsets = [int(x) for x in re.findall(r"^\| offset: (\d+)", text, re.M)]
    equal(list(range(6000)), offsets, "the offsets of all records")
    check("isvalid: false" not in text, "the log contains an invalid batch")
    bases = [int(x) for x in re.findall(r"^baseOffset: (\d+)", text, re.M)]
    starts = [int(log.stem) for log in logs]
    check(set(starts) <= set(bases), f"not all segment names in {starts} are the base offset of a batch")


def test_indexes_pass_the_sanity_check(files):
    for suffix in ("index", "timeindex"):
        paths = sorted(files.partition.glob(f"*.{suffix}"))
        equal(len(list(files.partition.glob("*.log"))), len(paths), f"the number of .{suffix} files")
        text = files.dump("--index-sanity-check", "--files", ",".join(map(str, paths)))
        equal(len(paths), text.count("passed sanity check."), f"the number of passed sanity checks in {text}")
        text = files.dump("--files", ",".join(map(str, paths)))
        verified = files.dump("--verify-index-only", "--files", ",".join(map(str, paths)))
        for fault in ("Mismatch", "not found", "Non-consecutive", "out of order", "Exception"):
            check(fault not in text, f"the dump of the .{suffix} files reports a problem: {text[-1500:]}")
            check(
                fault not in verified,
                f"the verification of the .{suffix} files reports a problem: {verified[-1500:]}",
            )
        entries = re.findall(r"^(offset|timestamp): \d+", text, re.M)
        check(
            len(entries) >= (100 if suffix == "index" else 10),
            f"the .{suffix} files have only {len(entries)} entries",
        )


def test_snapshots_hold_the_producer_state(files):
    paths = sorted(files.partition.glob("*.snapshot"))
    check(
        paths and paths[-1].stem == f"{6000:020d}",
        f"no producer snapshot is at the log end offset: {[p.name for p in paths]}",
    )
    text = files.dump("--files", paths[-1])
    check(
        re.search(
            r"producerId: \d+ producerEpoch: 0 coordinatorEpoch: -1 currentTxnFirstOffset: "
            r"OptionalLong.empty lastTimestamp: \d+ firstSequence: \d+ lastSequence: 5999 lastOffset: 5999",
            text,
        ),
        text,
    )


def test_consumer_offsets_can_be_dumped(files):
    logs = sorted(files.data.glob("__consumer_offsets-*/*.log"))
    equal(3, len(logs), "the number of segments of __consumer_offsets")
    text = files.dump("--offsets-decoder", "--files", ",".join(map(str, logs)))
    lines = [line for line in text.splitlines() if f'"group":"{files.group}"' in line]
    commits = [line for line in lines if f'"topic":"{files.topic}"' in line]
    check(commits, f"the dump has no commit of {files.group}:\n{text[-2000:]}")
    contains(commits[-1], '"offset":100', "the last commit")
    check(any('"protocolType":"consumer"' in line for line in lines), "the dump has no group metadata record")


def test_metadata_log_can_be_dumped(files):
    log = next(iter(sorted((files.data / "__cluster_metadata-0").glob("*.log"))))
    text = files.dump("--cluster-metadata-decoder", "--files", log)
    for record in (
        "LeaderChange",
        "FEATURE_LEVEL_RECORD",
        "REGISTER_CONTROLLER_RECORD",
        "REGISTER_BROKER_RECORD",
        "TOPIC_RECORD",
        "PARTITION_RECORD",
        "CONFIG_RECORD",
        "PRODUCER_IDS_RECORD",
        "BROKER_REGISTRATION_CHANGE_RECORD",
    ):
        contains(text, record, "the dump of the metadata log")
    contains(
        text, f'"TOPIC_RECORD","version":0,"data":{{"name":"{files.topic}"', "the dump of the metadata log"
    )
    for fault in ("isvalid: false", "Could not", "Exception"):
        check(fault not in text, f"the dump of the metadata log contains '{fault}'")
    for checkpoint in (files.data / "__cluster_metadata-0").glob("*.checkpoint"):
        text = files.dump("--cluster-metadata-decoder", "--files", checkpoint)
        contains(text, "SnapshotHeader", checkpoint.name)
        contains(text, "SnapshotFooter", checkpoint.name)


def test_small_files_have_the_format_of_apache_kafka(files):
    meta = dict(
        line.split("=") for line in (files.data / "meta.properties").read_text().splitlines() if "=" in line
    )
    equal({"version", "cluster.id", "node.id", "directory.id"}, set(meta), "the keys of meta.properties")
    equal(("1", "1"), (meta["version"], meta["node.id"]), "the version and the node id in meta.properties")
    shutdown = json.loads((files.data / ".kafka_cleanshutdown").read_text())
    equal({"version", "brokerEpoch"}, set(shutdown), "the keys of .kafka_cleanshutdown")
    state = json.loads((files.data / "__cluster_metadata-0/quorum-state").read_text())
    equal(
        (1, 1), (state["leaderId"], state["data_version"]), "the leader and the data version in quorum-state"
    )
    for name in ("recovery-point-offset-checkpoint", "replication-offset-checkpoint"):
        lines = (files.data / name).read_text().splitlines()
        equal(("0", len(lines) - 2), (lines[0], int(lines[1])), name)
        check(f"{files.topic} 0 6000" in lines, f"{name} lacks the partition's end offset: {lines}")
    lines = (files.partition / "leader-epoch-checkpoint").read_text().splitlines()
    equal(["0", "1", "0 0"], lines, "leader-epoch-checkpoint")
    check(
        re.fullmatch(
            r"version: 0\ntopic_id: [A-Za-z0-9_-]{22}",
            (files.partition / "partition.metadata").read_text().strip(),
        ),
        "partition.metadata does not have Kafka's format",
    )
