"""Tests disks that fail, fill up or become read-only, and corrupt files.

The tests check the error that a client receives, the log line and the metric, and that other partitions stay
available.
"""

import contextlib
import functools
import re
import socket
import struct

import pytest

from harness import packages, wire
from harness.process import run as run_program
from harness.scenario import check, contains, equal, eventually
from interop.admin_endpoint import Admin
from interop.disk import Disk

DISK_ERROR = "Disk error"  # This is librdkafka's text for KAFKA_STORAGE_ERROR.
CORRUPT_MESSAGE, STORAGE_ERROR, NOT_LEADER = 2, 56, 6
APACHE_STOPS = (
    "Apache Kafka shuts down when its only log directory refuses a write, and doesn't start with one that "
    "is read-only"
)

_protocol = functools.cache(wire.Protocol)


def kcat(broker, *args, stdin=None, must=True):
    code, out, err = run_program(
        [packages.command("kcat", "kcat"), "-b", broker.bootstrap, *args], stdin=stdin, check=must
    )
    return code, out, err


def create(broker, topic, partitions, *configs):
    """Creates a topic and waits until all its partitions have a leader."""
    settings = [dict(zip(("name", "value"), config.split("="))) for config in configs]
    body = {
        "topics": [{"name": topic, "numPartitions": partitions, "replicationFactor": 1, "configs": settings}],
        "timeoutMs": 60000,
    }
    with contextlib.closing(wire.Connection(broker.port, timeout_s=90)) as connection:
        connection.send(_protocol().request("CreateTopics", 7, body))
        result = _protocol().response("CreateTopics", 7, connection.receive())[1]["topics"][0]
    equal(0, result["errorCode"], f"the error code of CreateTopics ({result['errorMessage']})")
    eventually(
        lambda: all(fetch_error(broker, topic, p, 0) == 0 for p in range(partitions)),
        f"all partitions of {topic} have a leader",
    )


def produce(broker, topic, partition, values, must=True):
    """Produces each value in its own batch without retries, and returns kcat's error output."""
    lines = "".join(f"{value}\n" for value in values)
    return kcat(
        broker,
        "-P",
        "-t",
        topic,
        "-p",
        partition,
        "-X",
        "acks=all",
        "-X",
        "retries=0",
        "-X",
        "message.timeout.ms=8000",
        "-X",
        "batch.num.messages=1",
        stdin=lines,
        must=must,
    )[2]


def consume(broker, topic, partition, offset="beginning"):
    out = kcat(
        broker,
        "-C",
        "-t",
        topic,
        "-p",
        partition,
        "-o",
        offset,
        "-e",
        "-q",
        "-X",
        "check.crcs=true",
        "-f",
        "%s\n",
    )[1]
    return out.splitlines()


def fetch_error(broker, topic, partition, offset):
    """Sends a Fetch v4 request and returns the partition's error code."""
    name = topic.encode()
    body = struct.pack(">iiiib", -1, 100, 0, 1 << 20, 0) + struct.pack(">ih", 1, len(name)) + name
    body += struct.pack(">iiqi", 1, partition, offset, 1 << 20)
    request = struct.pack(">hhih", 1, 4, 7, -1) + body
    with socket.create_connection(("localhost", broker.port), timeout=20) as connection:
        connection.sendall(struct.pack(">i", len(request)) + request)
        size = struct.unpack(">i", connection.recv(4, socket.MSG_WAITALL))[0]
        answer = connection.recv(size, socket.MSG_WAITALL)
    # Skip the correlation id, throttle time, topic count, topic name, partition count and partition index.
    at = 4 + 4 + 4 + 2 + len(name) + 4 + 4
    return struct.unpack(">h", answer[at : at + 2])[0]


def values(first, end):
    return [f"value {i} " + "x" * 400 for i in range(first, end)]


def large(first, end):
    """Returns values of 20 kB. About fifty of them fill a segment of Kafka's minimum size, 1 MiB."""
    return [f"value {i} " + "x" * 20_000 for i in range(first, end)]


def segments(directory):
    return sorted(directory.glob("*.log"))


def new_broker(testbed, name, directories=1, **overrides):
    broker = testbed.new_broker("storage-" + name, **overrides)
    broker.all_data = [broker.data, *(broker.directory / f"data{i}" for i in range(2, directories + 1))]
    broker.overrides["log.dirs"] = ",".join(str(d) for d in broker.all_data)
    return broker


def lines_with(broker, *parts):
    return [
        line
        for line in broker.log_path.read_text(errors="replace").splitlines()
        if all(part in line for part in parts)
    ]


# ---- A log directory that rejects writes temporarily


def test_full_disk_gets_room(testbed):
    _check_refused_for_a_while(testbed, "ENOSPC", "free space")


def test_read_only_for_a_while(testbed):
    _check_refused_for_a_while(testbed, "EROFS", "read-only")


def _check_refused_for_a_while(testbed, how, advice):
    if testbed.kind != "dohle":
        pytest.skip(APACHE_STOPS)
    broker = new_broker(testbed, how.lower())
    disk = Disk(broker)
    broker.start()
    create(broker, "t", 1)
    produce(broker, "t", 0, values(0, 20))
    disk.fails(how, broker.data)
    for _ in range(3):
        contains(
            produce(broker, "t", 0, values(900, 930), must=False),
            DISK_ERROR,
            f"the producer's output during {how}",
        )
    equal(values(0, 20), consume(broker, "t", 0), "the records that are readable during the fault")
    # docs/robustness.md promises at most 10 such lines a minute.
    logged = lines_with(broker, "failed for partition t-0", advice)
    check(
        1 <= len(logged) <= 10,
        f"expected 1 to 10 log lines with {advice!r} for 90 rejected writes, found {len(logged)}\n"
        f"{broker.log_tail()}",
    )
    check(
        Admin(broker).scrape().get("dohle_storage_errors_total") >= 3,
        "dohle_storage_errors_total did not count the errors",
    )
    disk.is_well()
    eventually(
        lambda: not produce(broker, "t", 0, values(20, 21), must=False),
        "writes succeed again without a restart",
    )
    eventually(lambda: _created(broker, "again"), "topics can be created again")
    produce(broker, "again", 0, values(0, 5))
    produce(broker, "t", 0, values(21, 40))
    equal(values(0, 40), consume(broker, "t", 0), "the records after the fault")
    broker.restart()
    equal(values(0, 40), consume(broker, "t", 0), "the records after a restart")
    broker.stop()


def _created(broker, topic):
    """Creates a topic and returns True. It raises Failure otherwise, which makes eventually() retry."""
    create(broker, topic, 1)
    return True


# ---- The last log directory, and the directory of the metadata log


def test_last_log_directory_fails_and_the_broker_exits(testbed):
    """The error spares the metadata log, which would also stop the broker."""
    broker = new_broker(testbed, "last-directory")
    broker.overrides["metadata.log.dir"] = str(broker.directory / "metadata")
    disk = Disk(broker)
    broker.start()
    create(broker, "t", 1)
    produce(broker, "t", 0, values(0, 10))
    disk.fails("EIO", broker.data / "t-0")
    produce(broker, "t", 0, values(900, 901), must=False)
    eventually(lambda: not broker.alive(), "the broker exits", 60)
    equal(4 if testbed.kind == "dohle" else 1, broker.process.returncode, "the exit code")
    disk.is_well()
    broker.start()
    equal(values(0, 10), consume(broker, "t", 0), "the records after the repair")


def test_metadata_log_fails_and_the_broker_exits(testbed):
    """A broker exits when its metadata log fails, because it could no longer learn of new leaders."""
    broker = new_broker(testbed, "metadata-log")
    disk = Disk(broker)
    broker.start()
    create(broker, "t", 1)
    produce(broker, "t", 0, values(0, 10))
    disk.fails("EIO", broker.data / "__cluster_metadata-0")
    eventually(lambda: not broker.alive(), "the broker exits", 60)
    if testbed.kind == "dohle":
        equal(4, broker.process.returncode, "the exit code")
        contains(
            broker.log_path.read_text(errors="replace").splitlines()[-1],
            "its metadata log has failed",
            "the last line of the log",
        )
    else:
        equal(1, broker.process.returncode, "the exit code")
    disk.is_well()
    broker.start()
    equal(values(0, 10), consume(broker, "t", 0), "the records after the repair")
    broker.stop()


# ---- One of two log directories


def spread_over_two(testbed, name):
    """Starts a broker with two log directories, each with two partitions of ten records.

    Returns the broker, its Disk, and the partitions of the first and of the second directory.
    """
    broker = new_broker(testbed, name, directories=2)
    disk = Disk(broker)
    broker.start()
    create(broker, "t", 4)
    for p in range(4):
        produce(broker, "t", p, values(0, 10))
    where = {p: d for d in broker.all_data for p in range(4) if (d / f"t-{p}").is_dir()}
    equal([0, 1, 2, 3], sorted(where), "the partitions on disk")
    good = [p for p in where if where[p] == broker.all_data[0]]
    bad = [p for p in where if where[p] == broker.all_data[1]]
    check(len(good) == len(bad) == 2, f"the partitions are not spread evenly over the directories: {where}")
    return broker, disk, good, bad


def check_offline(testbed, broker, good, bad):
    failed = str(broker.all_data[1])
    for p in good:
        produce(broker, "t", p, values(10, 15))
        equal(
            values(0, 15), consume(broker, "t", p), f"the records of partition {p} in the healthy directory"
        )
    for p in bad:
        check(
            fetch_error(broker, "t", p, 0) in (STORAGE_ERROR, NOT_LEADER),
            f"a fetch from the offline partition {p} returned the code {fetch_error(broker, 't', p, 0)}",
        )
    # The broker reports the failure to the controller, which leaves these partitions without a leader.
    eventually(
        lambda: all(re.search(rf"partition {p}, leader -1,", kcat(broker, "-L", "-t", "t")[1]) for p in bad),
        "the offline partitions have no leader",
    )
    check(
        all(re.search(rf"partition {p}, leader 1,", kcat(broker, "-L", "-t", "t")[1]) for p in good),
        "a partition in the healthy directory lost its leader",
    )
    if testbed.kind == "dohle":
        scrape = Admin(broker).scrape()
        equal(1.0, scrape.get("kafka_log_logmanager_offlinelogdirectorycount"), "offlinelogdirectorycount")
        equal(
            1.0,
            scrape.get("kafka_log_logmanager_logdirectoryoffline", logDirectory=failed),
            "logdirectoryoffline of the failed directory",
        )
        equal(
            0.0,
            scrape.get("kafka_log_logmanager_logdirectoryoffline", logDirectory=str(broker.all_data[0])),
            "logdirectoryoffline of the healthy directory",
        )
        contains(
            "\n".join(lines_with(broker, failed, "offline")),
            "restart the broker",
            "the log lines about the offline directory",
        )


def check_all_back(broker, good, bad):
    for p in good:
        equal(values(0, 15), consume(broker, "t", p), f"the records of partition {p} after the repair")
    for p in bad:
        equal(values(0, 10), consume(broker, "t", p), f"the records of partition {p} after the repair")
        produce(broker, "t", p, values(10, 12))
        equal(values(0, 12), consume(broker, "t", p), f"the records of partition {p} after new writes")
    broker.stop()


def test_one_of_two_directories_fails(testbed):
    broker, disk, good, bad = spread_over_two(testbed, "fails")
    disk.fails("EIO", broker.all_data[1])
    contains(
        produce(broker, "t", bad[0], values(900, 901), must=False),
        "Broker:",
        "the output of a producer to the failed directory",
    )
    check_offline(testbed, broker, good, bad)
    broker.kill()
    disk.is_well()
    broker.start()
    check_all_back(broker, good, bad)


def test_one_of_two_directories_fails_at_start(testbed):
    _check_one_of_two_unusable_at_start(testbed, "EIO")


def test_one_of_two_directories_read_only_at_start(testbed):
    if testbed.kind != "dohle":
        pytest.skip(APACHE_STOPS)
    _check_one_of_two_unusable_at_start(testbed, "EROFS")


def _check_one_of_two_unusable_at_start(testbed, how):
    broker, disk, good, bad = spread_over_two(testbed, "start-" + how.lower())
    broker.stop()
    disk.fails(how, broker.all_data[1])
    broker.start()
    check_offline(testbed, broker, good, bad)
    check(
        not any((broker.all_data[0] / f"t-{p}").exists() for p in bad),
        "the broker created an empty log for a partition of the unusable directory",
    )
    broker.stop()
    disk.is_well()
    broker.start()
    check_all_back(broker, good, bad)


def test_read_only_at_start(testbed):
    broker = new_broker(testbed, "only-erofs")
    disk = Disk(broker)
    broker.start()
    create(broker, "t", 1)
    produce(broker, "t", 0, values(0, 10))
    broker.stop()
    disk.fails("EROFS", broker.data)
    try:
        broker.start(timeout_s=20)
    except Exception as refusal:  # This is a Failure whose message includes the end of the log.
        contains(str(refusal), "ended with code", "the startup failure")
        contains(str(refusal), "read-only", "the broker's log")
    else:
        check(False, "the broker started on a read-only log directory")
    disk.is_well()
    broker.start()
    equal(values(0, 10), consume(broker, "t", 0), "the records after the repair")
    broker.stop()


# ---- Corrupt and missing files


def with_segments(testbed, name):
    """Returns a running broker whose partition t-0 has several segments."""
    broker = new_broker(testbed, name)
    broker.start()
    create(broker, "t", 2, "segment.bytes=1048576", "index.interval.bytes=1000")
    produce(broker, "t", 0, large(0, 200))
    produce(broker, "t", 1, large(0, 10))
    check(len(segments(broker.data / "t-0")) > 3, "the partition has fewer than four segments")
    return broker


def flip(path, at, count=4):
    with open(path, "r+b") as file:
        file.seek(at)
        old = file.read(count)
        file.seek(at)
        file.write(bytes(byte ^ 0xFF for byte in old))


def test_corrupt_closed_segment_spares_the_other_records(testbed):
    broker = with_segments(testbed, "closed")
    broker.stop()
    first, second = segments(broker.data / "t-0")[:2]
    flip(first, 8)  # This corrupts the length of the first batch.
    broker.start()
    next_offset = int(second.stem)
    error = eventually(
        lambda: (fetch_error(broker, "t", 0, 0),) if fetch_error(broker, "t", 0, 0) != NOT_LEADER else None,
        "the partition has a leader",
    )[0]
    # Dohle restores the length, because the CRC shows that the rest of the batch is intact.
    expected = 0 if testbed.kind == "dohle" else CORRUPT_MESSAGE
    equal(expected, error, "the error code of a fetch from the corrupt segment")
    equal(
        large(next_offset, 200), consume(broker, "t", 0, next_offset), "the records after the corrupt segment"
    )
    equal(large(0, 10), consume(broker, "t", 1), "the records of another partition")
    produce(broker, "t", 0, large(200, 210))
    equal(large(next_offset, 210), consume(broker, "t", 0, next_offset), "the records after new writes")
    if testbed.kind == "dohle":
        equal(large(0, 210), consume(broker, "t", 0), "the records after the repair")
        equal(
            0.0,
            Admin(broker).scrape().get("kafka_log_logmanager_offlinelogdirectorycount"),
            "the number of offline directories",
        )
    broker.stop()


def test_corrupt_unflushed_tail_is_truncated(testbed):
    broker = with_segments(testbed, "tail")
    broker.restart()  # A roll causes a flush, so only the next records are certain to be unflushed.
    active = segments(broker.data / "t-0")[-1]
    base, flushed = 200, active.stat().st_size
    produce(broker, "t", 0, large(base, base + 4))
    broker.kill()
    equal(active, segments(broker.data / "t-0")[-1], "the active segment")
    batch = struct.unpack(">i", active.read_bytes()[flushed + 8 : flushed + 12])[0] + 12
    flip(active, flushed + 2 * batch + 100)  # This corrupts the records of the third new batch.
    broker.start()
    equal(large(0, base + 2), consume(broker, "t", 0), "the records before the corrupt batch")
    equal(large(0, 10), consume(broker, "t", 1), "the records of another partition")
    produce(broker, "t", 0, large(base + 2, base + 12))
    equal(large(0, base + 12), consume(broker, "t", 0), "the records after new writes")
    broker.restart()
    equal(large(0, base + 12), consume(broker, "t", 0), "the records after a restart")
    if testbed.kind == "dohle":
        check(
            lines_with(broker, active.name, "has an incomplete or corrupt batch", "Truncating"),
            "the broker did not log the truncation",
        )
    broker.stop()


@pytest.mark.parametrize("clean", [True, False], ids=["after_a_clean_stop", "after_a_kill"])
def test_lost_and_corrupt_indexes(testbed, clean):
    broker = with_segments(testbed, "indexes-clean" if clean else "indexes-killed")
    if clean:
        broker.stop()
    else:
        broker.kill()
    logs = segments(broker.data / "t-0")
    logs[0].with_suffix(".index").unlink()
    logs[1].with_suffix(".timeindex").unlink()
    flip(logs[2].with_suffix(".index"), 0, 64)
    flip(logs[-1].with_suffix(".index"), 0, 16)
    logs[-1].with_suffix(".timeindex").unlink()
    broker.start()
    equal(large(0, 200), consume(broker, "t", 0), "the records from the beginning")
    for offset in (3, int(logs[1].stem) + 5, int(logs[2].stem) + 7, int(logs[2].stem) + 30, 199):
        equal(large(offset, 200), consume(broker, "t", 0, offset), f"the records from offset {offset}")
    produce(broker, "t", 0, large(200, 210))
    equal(large(0, 210), consume(broker, "t", 0), "the records after new writes")
    broker.stop()
