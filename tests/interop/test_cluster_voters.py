"""Tests the upgrade from kraft.version 0 to 1 and the automatic joining of controllers, under load."""

import re
import shutil

from harness.cluster import BOTH
from harness.process import Failure
from harness.scenario import check, equal, eventually
from interop import tools
from interop.ground import Ground

AUTO_JOIN = {"controller.quorum.auto.join.enable": "true"}


def _ground(testbed, name, voters):
    return Ground(testbed, name, {i: (testbed.nodes[i - 1], BOTH) for i in (1, 2, 3)}, voters)


def _directory_id(node):
    return re.search(r"^directory.id=(.*)$", (node.data / "meta.properties").read_text(), re.M).group(1)


def _described(ground):
    """Returns {node id: directory id} for the voters that Apache's quorum tool reports."""
    status = ground.tools.ask(tools.QUORUM, "describe", "--status")
    voters = re.search(r"CurrentVoters:\s+(.*)", status).group(1)
    return {
        int(i): directory
        for i, directory in re.findall(r'"id":\s*(\d+),\s*"directoryId":\s*"([^"]*)"', voters)
    }


def _are_voters(ground, nodes):
    equal(
        {node.node_id: _directory_id(node) for node in nodes},
        _described(ground),
        "the voters and their directory ids",
    )
    return True


def _level(ground):
    text = ground.tools.ask(tools.FEATURES, "describe")
    return re.search(r"Feature: kraft.version.*FinalizedVersionLevel: (\S+)", text).group(1)


def _upgraded(ground):
    try:
        ground.tools.ask(tools.FEATURES, "upgrade", "--feature", "kraft.version=1")
    except Failure as failure:  # The upgrade fails until all voters have reported to the leader.
        print(f"{str(failure).splitlines()[0][:150]}", flush=True)
        return False
    return True


def test_static_quorum_becomes_dynamic(testbed):
    """FeatureCommand upgrades a static quorum to a dynamic one.

    A voter is then added, and another one is removed.
    """
    with _ground(testbed, "raised", "static") as ground:
        topic = ground.topic("raised", 3)
        ground.load(topic)
        equal("0", _level(ground), "kraft.version")
        # The voters must then report their endpoints and versions to a new leader.
        ground.state.active_controller().kill()
        ground.progress("without the first leader", 90)
        for dead in [node for node in ground.nodes.values() if not node.alive()]:
            dead.start()
        ground.cluster.await_brokers()
        eventually(lambda: _upgraded(ground), "the upgrade of kraft.version succeeds", 60, 1)
        eventually(lambda: _level(ground) == "1", "kraft.version is 1", 30)
        eventually(
            lambda: _are_voters(ground, ground.nodes.values()), "all voters have their directory ids", 30
        )
        ground.progress("with kraft.version 1")
        ground.cluster.voters = "dynamic"  # This affects the properties of nodes that start from now on.
        node = ground.cluster.add(4, testbed.nodes[0], BOTH).start()
        ground.cluster.await_brokers()
        eventually(lambda: 4 in ground.state.quorum().observers, "the new node is an observer")
        ground.tools.call(
            tools.QUORUM,
            "--bootstrap-server",
            ground.cluster.bootstrap,
            "--command-config",
            node.directory / "server.properties",
            "add-controller",
            timeout_s=90,
        )
        eventually(
            lambda: set(ground.state.quorum().voters) == {1, 2, 3, 4}, "the quorum has four voters", 30
        )
        for restarted in list(ground.nodes.values()):
            ground.cluster.restart(restarted)
            ground.progress(f"after node {restarted.node_id}'s restart", 90)
        equal("1", _level(ground), "kraft.version")
        leader = ground.state.active_controller()
        ground.tools.ask(
            tools.QUORUM,
            "remove-controller",
            "--controller-id",
            leader.node_id,
            "--controller-directory-id",
            _directory_id(leader),
            timeout_s=90,
        )
        eventually(
            lambda: set(ground.state.quorum().voters) == {1, 2, 3, 4} - {leader.node_id},
            "the removed controller leaves the voters",
            30,
        )
        ground.progress("with other voters", 90)
        equal([], ground.settle(topic), "the records whose sending failed")
        ground.check_metadata_logs()


def test_joins_by_itself(testbed):
    """With auto-join enabled, a fourth controller becomes a voter, and does so again after losing
    its disk.
    """
    with _ground(testbed, "joins", "dynamic") as ground:
        topic = ground.topic("joined", 3)
        ground.load(topic)
        node = ground.cluster.add(4, testbed.nodes[0], BOTH)
        node.overrides.update(AUTO_JOIN)
        node.start()
        ground.cluster.await_brokers()
        eventually(lambda: _are_voters(ground, ground.nodes.values()), "the quorum has four voters", 60, 1)
        before = _directory_id(node)
        node.kill()
        ground.progress("without the fourth", 90)
        shutil.rmtree(node.data)
        node.forget()
        node.start()
        ground.cluster.await_brokers()
        check(_directory_id(node) != before, "the node kept its directory id although its disk was wiped")
        eventually(
            lambda: _are_voters(ground, ground.nodes.values()),
            "the node rejoins with its new directory id",
            60,
            1,
        )
        ground.state.active_controller().kill()
        ground.progress("with the fourth's vote", 90)
        for dead in [other for other in ground.nodes.values() if not other.alive()]:
            dead.start()
        equal([], ground.settle(topic), "the records whose sending failed")
        ground.check_metadata_logs()
