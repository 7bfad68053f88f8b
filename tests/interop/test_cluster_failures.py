"""Kills, pauses and restarts the nodes of a three-node cluster under load.

No acknowledged record may be lost, no record of an idempotent producer may appear twice, the order must be
preserved, and consumers must resume at their positions.
"""

import pytest

from harness import packages
from harness.cluster import DOHLE, Node
from harness.process import run as run_process
from harness.scenario import check, equal, eventually
from interop import tools
from interop.ground import Ground

LONGEST_STOP_S = 15  # This is half of the default grace period of a Kubernetes Pod.


def new_ground(testbed):
    return Ground(testbed, "failures")


def test_replicated_records_are_identical(ground):
    """Records that kcat and the Java tools write with acks=all are identical on all replicas.

    Both clients read them.
    """
    topic = ground.topic("replicated", 3)
    kcat = packages.command("kcat", "kcat")
    lines = [f"k{i}:value {i}" for i in range(300)]
    run_process(
        [kcat, "-b", ground.cluster.bootstrap, "-P", "-t", topic, "-K", ":", "-X", "acks=all"],
        stdin="".join(line + "\n" for line in lines),
    )
    ground.tools.produce(topic, [f"j{i}:value {i}" for i in range(100)])
    equal(
        sorted(lines + [f"j{i}:value {i}" for i in range(100)]),
        sorted(ground.tools.consume(topic, 400, "--from-beginning", "--group", topic)),
        "the records that the Java consumer read",
    )
    out = run_process(
        [
            kcat,
            "-b",
            ground.cluster.bootstrap,
            "-G",
            topic + ".kcat",
            "-o",
            "beginning",
            "-c",
            "400",
            "-X",
            "auto.offset.reset=earliest",
            "-K",
            ":",
            topic,
        ]
    )[1]
    equal(400, len(out.splitlines()), "the number of records that kcat's group read")
    equal(
        {1, 2, 3},
        {p.leader for p in ground.state.partitions(topic).values()},
        "the brokers that lead a partition",
    )
    for partition in range(3):
        check(
            ground.check_replicas(topic, partition) > 1000, "a partition has at most 1,000 replicated bytes"
        )
    eventually(
        lambda: ground.check_internal_replicas() is None, "the replicas of __consumer_offsets are identical"
    )
    ground.check_metadata_logs()


def _hurt(ground, choose, hurt, mend, **load):
    """Injects a fault under load and checks the result.

    choose(topic) returns the nodes. hurt(node) injects the fault into each of them, and mend(node) removes
    it.
    """
    topic = ground.topic("hurt", 3)
    ground.load(topic, **load)
    nodes = choose(topic)
    for node in nodes:
        hurt(node)
    if len(nodes) == 1:
        ground.progress("without the node", 90)
    for node in nodes:
        mend(node)
    ground.cluster.await_brokers()
    ground.progress("with the node again", 90)
    equal([], ground.settle(topic), "the records whose sending failed")
    ground.check_metadata_logs()


def _kill(ground, choose):
    _hurt(ground, choose, lambda node: node.kill(), lambda node: node.launch())


def _neither(ground, *nodes):
    """Returns a node that is not one of `nodes`."""
    return next(node for node in ground.nodes.values() if node not in nodes)


def test_kill_leader_loses_no_record(ground):
    """Kills a node that leads a partition and is not the active controller."""
    _kill(ground, lambda topic: [_neither(ground, ground.state.active_controller())])


def test_kill_controller_loses_no_record(ground):
    """Kills the active controller, which also leads a partition."""
    _kill(ground, lambda topic: [ground.state.active_controller()])


def test_kill_follower_loses_no_record(ground):
    """Kills a follower of a topic with one partition."""
    topic = ground.topic("follower", 1)
    ground.load(topic, 1)
    victim = _neither(ground, ground.state.leader(topic), ground.state.active_controller())
    victim.kill()
    eventually(
        lambda: victim.node_id not in ground.state.partitions(topic)[0].isr,
        "the dead follower leaves the ISR",
    )
    ground.progress("without the follower")
    victim.launch()
    ground.progress("with the follower", 90)
    equal([], ground.settle(topic, 1), "the records whose sending failed")


def _each_in_turn(ground, stop, start):
    """Stops and starts each node under load, and waits until it is in sync before continuing with
    the next.
    """
    topic = ground.topic("each", 3)
    ground.load(topic)
    for node in ground.nodes.values():
        stop(node)
        ground.progress(f"without node {node.node_id}", 90)
        start(node)
        ground.cluster.await_brokers()
        ground.cluster.await_whole()
    equal([], ground.settle(topic), "the records whose sending failed")


def test_kill_one_after_the_other(ground):
    _each_in_turn(ground, lambda node: node.kill(), lambda node: node.launch())


def test_kill_all_loses_no_record(ground):
    """Kills all nodes at once. Every acknowledged record must survive."""
    _kill(ground, lambda topic: list(ground.nodes.values()))


def test_kill_two_loses_no_record(ground):
    """Kills two nodes, so that there is no quorum until they return.

    Every acknowledged record must survive.
    """
    _kill(
        ground,
        lambda topic: [
            node for node in ground.nodes.values() if node is not ground.state.active_controller()
        ],
    )


def _pause(ground, choose):
    """Suspends the chosen nodes with SIGSTOP under load, and then resumes them.

    A suspended node keeps its connections open while it is fenced, and later learns of the new
    leaders. The clients use short timeouts, because by default they would wait up to two minutes.
    """
    _hurt(ground, choose, lambda node: node.pause(), lambda node: node.resume(), hasty=True)


def test_pause_leader_loses_no_record(ground):
    _pause(ground, lambda topic: [_neither(ground, ground.state.active_controller())])


def test_pause_controller_loses_no_record(ground):
    _pause(ground, lambda topic: [ground.state.active_controller()])


def test_rolling_restart_causes_no_client_error(ground):
    """Restarts each node cleanly. No client may see an error."""
    _each_in_turn(ground, lambda node: node.stop(), lambda node: node.start())


def test_stop_without_controller_is_quick_and_clean(ground):
    """A node stops quickly and cleanly on SIGTERM while the other two are paused, and also while they are
    dead.
    """
    if DOHLE not in ground.testbed.nodes:
        pytest.skip("Apache Kafka waits five minutes for a controller")
    topic = ground.topic("alone", 3)
    ground.load(topic, hasty=True)
    for leave, come_back in ((Node.pause, Node.resume), (Node.kill, Node.launch)):
        controller = ground.state.active_controller()  # Prefer a node that is not the active controller.
        last = min(
            (node for node in ground.nodes.values() if node.kind == DOHLE),
            key=lambda node, it=controller: node is it,
        )
        others = [node for node in ground.nodes.values() if node is not last]
        for node in others:
            leave(node)
        last.stop(LONGEST_STOP_S)
        for node in others:
            come_back(node)
        last.start()
        ground.cluster.await_brokers()
        ground.progress("with all nodes again", 90)
    equal([], ground.settle(topic), "the records whose sending failed")
    ground.check_metadata_logs()


def test_plain_producers_lose_no_record(ground):
    """Without idempotence, records may be duplicated, but none is lost."""
    topic = ground.topic("plain", 3)
    ground.load(topic, idempotent=False)
    victim = ground.nodes[1]
    victim.kill()
    ground.progress("without the node", 90)
    victim.launch()
    ground.cluster.await_brokers()
    equal([], ground.settle(topic), "the records whose sending failed")


def test_under_min_insync_refuses_acks_all(ground):
    """With fewer in-sync replicas than min.insync.replicas, the leader rejects acks=all and accepts
    acks=1.
    """
    topic = ground.topic("insync", 1, **{"min.insync.replicas": 3})
    victim = _neither(ground, ground.state.leader(topic), ground.state.active_controller())
    victim.kill()
    eventually(
        lambda: victim.node_id not in ground.state.partitions(topic)[0].isr,
        "the dead follower leaves the ISR",
    )
    kcat = packages.command("kcat", "kcat")
    produce = [kcat, "-b", ground.cluster.bootstrap, "-P", "-t", topic, "-X", "message.timeout.ms=4000"]
    code, _, err = run_process([*produce, "-X", "acks=all"], stdin="a\n", check=False)
    check(code != 0, f"acks=all succeeded with only two of three replicas in sync\n{err}")
    run_process([*produce, "-X", "acks=1"], stdin="b\n")
    text = ground.tools.ask(tools.TOPIC, "--describe", "--under-min-isr-partitions")
    check(topic in text, f"the topic is not listed as being under its minimum ISR: {text}")
    victim.start()
    ground.cluster.await_whole(topic)
    run_process([*produce, "-X", "acks=all"], stdin="c\n")
    values = [value for _, value in ground.read_all(topic, 1)[0]]
    equal(["b", "c"], [v for v in values if v != "a"], "the values in the log")
    ground.check_replicas(topic, 0)
