"""Tests nodes with two log directories under load, when one directory fails or replicas move between them."""

import json
import re

from harness.cluster import BOTH
from harness.scenario import check, equal, eventually
from interop import tools
from interop.disk import Disk
from interop.ground import Ground

PARTITIONS = 6
NEWEST = 33  # The level of metadata.version 4.4-IV2.


def _three_nodes(testbed):
    ground = Ground(testbed, "disks", {i: (testbed.nodes[i - 1], BOTH) for i in (1, 2, 3)})
    for node in ground.nodes.values():
        node.overrides["log.dirs"] = f"{node.data},{node.directory / 'data2'}"
    return ground


def _ground(testbed, victim):
    """Returns a cluster of three nodes, and a Disk that injects faults into the node `victim`."""
    ground = _three_nodes(testbed)
    return ground, Disk(ground.nodes[victim])


def _lying_in(directory, topic):
    return {p for p in range(PARTITIONS) if (directory / f"{topic}-{p}").is_dir()}


def _lose_one(ground, victim, disk, topic):
    """Fails the victim's second log directory under load, and then repairs it."""
    kept, lost = (_lying_in(directory, topic) for directory in victim.log_dirs)
    check(kept and lost, f"all partitions are in one directory: {kept}, {lost}")
    disk.fails("EIO", victim.log_dirs[1])
    ground.progress("without the directory", 90)

    def in_sync():
        return {
            p for p, partition in ground.state.partitions(topic).items() if victim.node_id in partition.isr
        }

    eventually(
        lambda: in_sync() == kept, f"node {victim.node_id} is in the ISR of only the partitions {kept}", 60
    )
    check(victim.alive(), "the broker exited although one log directory still works")
    victim.kill()
    disk.is_well()
    victim.start()
    ground.cluster.await_brokers()
    ground.cluster.await_whole()
    ground.progress("after the repair", 90)


def test_one_of_two_fails(testbed):
    ground, disk = _ground(testbed, 2)
    with ground:
        topic = ground.topic("spread", PARTITIONS)
        ground.load(topic, PARTITIONS)
        _lose_one(ground, ground.nodes[2], disk, topic)
        equal([], ground.settle(topic, PARTITIONS), "the records whose sending failed")


def _metadata_version(ground):
    return re.search(
        r"Feature: metadata.version.*FinalizedVersionLevel: (\S+)",
        ground.tools.ask(tools.FEATURES, "describe"),
    ).group(1)


def test_one_fails_after_an_upgrade(testbed):
    """A log directory fails after a live upgrade of metadata.version.

    The cluster starts at a level without directory assignments, which were added in 3.7-IV2.
    """
    ground, disk = _ground(testbed, 3)
    ground.cluster.format_options = ["--release-version", "3.6"]
    with ground:
        topic = ground.topic("older", PARTITIONS)
        ground.load(topic, PARTITIONS)
        equal("3.6-IV2", _metadata_version(ground), "metadata.version")
        ground.tools.ask(tools.FEATURES, "upgrade", "--feature", f"metadata.version={NEWEST}")
        eventually(
            lambda: _metadata_version(ground) == "4.4-IV2", "metadata.version reaches the newest level"
        )
        ground.progress("after the upgrade", 90)
        _lose_one(ground, ground.nodes[3], disk, topic)
        equal([], ground.settle(topic, PARTITIONS), "the records whose sending failed")
        ground.check_metadata_logs()


def _plan_to_the_others(ground, topic):
    """Writes a plan that moves each replica to the other log directory of its node, and returns its path."""

    def other(node_id, partition):
        node = ground.nodes[node_id]
        return next(
            str(path) for path in node.log_dirs if path != node.partition_directory(topic, partition).parent
        )

    path = ground.directory / f"{topic}.plan.json"
    path.write_text(
        json.dumps(
            {
                "version": 1,
                "partitions": [
                    {
                        "topic": topic,
                        "partition": p,
                        "replicas": found.replicas,
                        "log_dirs": [other(i, p) for i in found.replicas],
                    }
                    for p, found in ground.state.partitions(topic).items()
                ],
            }
        )
    )
    return path


def _reassign(ground, plan, *words):
    return ground.tools.ask(tools.REASSIGN, "--reassignment-json-file", plan, *words)


def test_replicas_change_directories(testbed):
    """Apache's tool moves all replicas of one topic, and cancels the throttled moves of another topic."""
    with _three_nodes(testbed) as ground:
        slow = ground.topic("slow", 1)
        ground.tools.call(
            tools.PRODUCER_PERFORMANCE,
            "--topic",
            slow,
            "--num-records",
            5000,
            "--record-size",
            1000,
            "--throughput",
            -1,
            "--command-property",
            f"bootstrap.servers={ground.cluster.bootstrap}",
            "acks=all",
        )
        plan = _plan_to_the_others(ground, slow)
        before = {i: node.partition_directory(slow, 0) for i, node in ground.nodes.items()}
        _reassign(ground, plan, "--execute", "--replica-alter-log-dirs-throttle", 1000)
        equal(
            3,
            _reassign(ground, plan, "--verify").count("is still in progress"),
            "the number of throttled moves in progress",
        )
        _reassign(ground, plan, "--cancel")
        equal(
            3,
            _reassign(ground, plan, "--verify").count("is not being moved"),
            "the number of cancelled moves",
        )
        equal(
            before,
            {i: node.partition_directory(slow, 0) for i, node in ground.nodes.items()},
            "the directories of the replicas after the cancellation",
        )

        topic = ground.topic("moved", PARTITIONS)
        ground.load(topic, PARTITIONS)
        plan = _plan_to_the_others(ground, topic)
        text = _reassign(ground, plan, "--execute")
        equal(
            3 * PARTITIONS,
            text.count("Successfully started moving log directory to"),
            "the number of started moves",
        )
        eventually(
            lambda: _reassign(ground, plan, "--verify").count("completed successfully") == 3 * PARTITIONS,
            "all replicas have moved",
            60,
            1,
        )
        ground.progress("in the other directories", 90)
        ground.cluster.restart(ground.nodes[2])
        equal([], ground.settle(topic, PARTITIONS), "the records whose sending failed")
