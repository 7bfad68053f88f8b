"""Tests which failures are reported as a loss of records, and that the report lasts."""

import shutil

import pytest

from harness.scenario import check, contains, equal, eventually
from harness.tool import Tool
from robustness.test_recover_quorum import AUTO_JOIN
from robustness.test_repair import SEGMENTS, batch_bytes, create_topic, fill, flip, produce, segments
from robustness.test_unclean_recovery import crash, crash_and_start_empty_replicas


@pytest.fixture
def cluster(new_cluster):
    return new_cluster(voters="dynamic", overrides=AUTO_JOIN).start()


@pytest.fixture
def dohle(cluster, tmp_path):
    return Tool(tmp_path, cluster.bootstrap)


def await_losses(dohle, *expected):
    """Waits until the losses have exactly these topics, kinds and offsets, and returns them."""

    def listed():
        losses = dohle.json("cluster", "losses")
        found = {(row["topic"], row["kind"], row["first_offset"], row["last_offset"]) for row in losses}
        equal(set(expected), found, "the losses")
        return losses

    return eventually(listed, "the losses are reported", 90)


def await_verdicts(cluster):
    """Waits until no broker suspects a loss that the metadata lacks."""
    cluster.await_whole()
    files = [node.data / "dohle-suspected-losses" for node in cluster.brokers()]
    eventually(
        lambda: all(line.startswith("# boot") for file in files for line in file.read_text().splitlines()),
        "the brokers have cleared their suspicions",
    )


def replace_disk(node):
    shutil.rmtree(node.data)
    node.forget()


def test_the_log_of_a_topic_that_was_deleted_meanwhile_expires_and_counts_as_used(cluster, dohle):
    create_topic(cluster, [1, 2, 3])
    fill(cluster)
    node = cluster.nodes[3]
    size = sum(path.stat().st_size for path in segments(node))
    node.stop()
    dohle("topic", "delete", "orders", "--yes")
    node.start()
    eventually(lambda: list(node.data.glob("orders-0.*-stray/dohle-set-aside")), "the directory can expire")
    eventually(
        lambda: [row["size"] for row in dohle.json("cluster", "log-dirs")] == [0, 0, size],
        "the size includes it",
    )
    equal([], dohle.json("cluster", "losses"), "the losses")


def test_a_crash_with_damage_and_a_replaced_disk_is_no_loss(cluster, dohle):
    create_topic(cluster, [1, 2, 3])
    create_topic(cluster, [1, 2, 3], topic="empty")
    fill(cluster)
    first, second, _ = nodes = cluster.brokers()
    crash(nodes)
    replace_disk(first)
    flip(segments(second)[0], 3 * batch_bytes(segments(second)[0]) - 1)
    await_verdicts(cluster.start())
    check(list(second.data.glob("orders-0.*-stray/dohle-set-aside")), "the directory cannot expire")
    equal([], dohle.json("cluster", "losses"), "the losses")


def test_the_other_replicas_flush_when_a_broker_stops(cluster):
    create_topic(cluster, [1, 2, 3])
    fill(cluster, count=3)
    *others, stopped = cluster.brokers()
    stopped.stop()
    files = [node.data / "recovery-point-offset-checkpoint" for node in others]
    eventually(
        lambda: all(file.exists() and "orders 0 3\n" in file.read_text() for file in files),
        "the records are flushed",
        timeout_s=30,  # The periodic flush would take at least 45 seconds.
    )


@pytest.mark.parametrize("rebooted", [False, True])
def test_the_last_replica_is_in_doubt_only_if_its_page_cache_is_lost(cluster, dohle, rebooted):
    create_topic(cluster, [1, 2])
    fill(cluster)
    survivor, emptied, _ = nodes = cluster.brokers()
    crash(nodes)
    replace_disk(emptied)
    if rebooted:
        file = survivor.data / "dohle-suspected-losses"
        file.write_text(file.read_text().replace("# boot ", "# boot before-"))
    await_verdicts(cluster.start())
    losses = [(row["topic"], row["last_offset"]) for row in dohle.json("cluster", "losses")]
    equal([("orders", None)] if rebooted else [], losses, "the losses")


def test_a_replaced_disk_loses_only_the_partitions_without_another_replica(cluster, dohle):
    create_topic(cluster, [1])
    create_topic(cluster, [1, 2], topic="safe")
    create_topic(cluster, [1], topic="deleted")
    fill(cluster)
    for topic in ("safe", "deleted"):
        produce(cluster, topic, b"value", 0)
    node = cluster.brokers()[0]
    node.stop()
    cluster.state.delete_topic("deleted")
    node.start()
    await_verdicts(cluster)
    equal([], dohle.json("cluster", "losses"), "the losses after a deletion while the broker was down")
    node.stop()
    replace_disk(node)
    node.start()
    await_losses(dohle, ("orders", "possible", 0, None))


def test_an_unclean_election_is_reported_and_so_are_the_records_that_return(cluster, dohle):
    crash_and_start_empty_replicas(cluster)
    dohle("cluster", "elect", "--unclean", "--yes")
    await_losses(dohle, ("orders", "possible", 0, None))
    late = cluster.brokers()[-1]
    late.start()

    def await_directory():
        (loss,) = dohle.json("cluster", "losses")
        equal(1, len(loss["set_aside"]), "the number of directories")
        contains(loss["causes"][-1], "the offsets 0 to 11", "the last cause")
        return loss

    loss = eventually(await_directory, "the loss names the records that were set aside", 90)
    late.kill()
    replace_disk(late)
    late.start()
    cluster.await_whole()
    equal([loss], dohle.json("cluster", "losses"), "the losses")
    contains(dohle("cluster", "health", code=1), "orders-0", "the health")
    dohle("cluster", "acknowledge-loss", "--topic=orders", "--yes")
    equal([], dohle.json("cluster", "losses"), "the losses")


def test_a_missing_segment_is_reported_once(cluster, dohle):
    create_topic(cluster, [1], SEGMENTS)
    fill(cluster)
    node = cluster.brokers()[0]
    node.stop()
    segments(node)[1].unlink()
    remaining = {path: path.read_bytes() for path in segments(node)}
    node.start()
    await_losses(dohle, ("orders", "certain", 4, 7))
    eventually(lambda: "Repaired the segment at offset 4" in node.log_path.read_text(), "the gap is closed")
    dohle("cluster", "acknowledge-loss", "--all", "--yes")
    cluster.restart(node)
    await_verdicts(cluster)
    equal([], dohle.json("cluster", "losses"), "the losses")
    equal(remaining, {path: path.read_bytes() for path in remaining}, "the remaining records")


def test_a_corrupt_batch_is_reported_once(cluster, dohle):
    create_topic(cluster, [1], SEGMENTS)
    fill(cluster)
    node = cluster.brokers()[0]
    path = segments(node)[0]
    flip(path, batch_bytes(path) + 100)
    cluster.restart(node)
    await_losses(dohle, ("orders", "certain", 1, 1))
    cluster.restart(node)
    cluster.await_whole()
    equal(1, len(dohle.json("cluster", "losses")), "the number of losses")
