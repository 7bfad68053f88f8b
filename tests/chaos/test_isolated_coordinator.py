"""Checks that consumers leave a group coordinator that is cut off from its cluster, but only such a
coordinator.
"""

from chaos import faults
from chaos.ground import ChaosGround
from harness import packages
from harness.cluster import BROKER, CONTROLLER, DOHLE, combined
from harness.process import Child, run
from harness.scenario import equal, eventually
from interop.ground import Ground

GROUP = "readers"


def _coordinator(ground, asked):
    """Returns the node that `asked` names as the coordinator of GROUP, or None."""
    return ground.nodes.get(
        ground.state.ask(asked, "FindCoordinator", 3, {"key": GROUP, "keyType": 0})["nodeId"]
    )


def _consume_one(ground, node, topic):
    """Joins GROUP with librdkafka, which knows only the address of `node`, and waits for a record."""
    consumer = Child(
        [
            packages.command("kcat", "kcat"),
            "-b",
            node.bootstrap,
            "-u",
            "-X",
            "auto.offset.reset=earliest",
            "-G",
            GROUP,
            topic,
        ],
        ground.directory / "consumer.log",
    )
    try:
        consumer.wait_for(lambda lines: "record" in lines, "the consumer reads a record", 90)
    finally:
        consumer.kill()


def _topic_with_record(ground, replicas):
    ground.state.create_topic("orders", -1, assignment={0: replicas})
    ground.cluster.await_whole("orders")
    run(
        [packages.command("kcat", "kcat"), "-b", ground.cluster.bootstrap, "-P", "-t", "orders"],
        stdin="record\n",
    )
    return "orders"


def test_consumer_leaves_an_isolated_coordinator(testbed):
    with ChaosGround(testbed, "isolated-coordinator", combined(), small_disks=False) as ground:
        coordinator = eventually(lambda: _coordinator(ground, ground.nodes[1]), "the group has a coordinator")
        ground.cluster.await_whole()
        topic = _topic_with_record(ground, [i for i in ground.nodes if i != coordinator.node_id])
        ground.begin(faults.CutFromNodes(ground, coordinator, ground.chance))
        _consume_one(ground, coordinator, topic)


def test_coordinator_works_without_controllers(testbed):
    nodes = {1: (DOHLE, CONTROLLER), 2: (DOHLE, BROKER), 3: (DOHLE, BROKER), 4: (DOHLE, BROKER)}
    with Ground(testbed, "no-controllers", nodes) as ground:
        coordinator = eventually(lambda: _coordinator(ground, ground.nodes[2]), "the group has a coordinator")
        ground.cluster.await_whole()
        topic = _topic_with_record(ground, [2, 3, 4])
        ground.nodes[1].kill()
        # Six failed heartbeats take longer than broker.session.timeout.ms.
        eventually(
            lambda: (
                coordinator.log_path.read_text().count("The heartbeat to the active controller failed") >= 6
            ),
            "the coordinator has lost contact with the controller",
            90,
        )
        equal(coordinator, _coordinator(ground, coordinator), "the coordinator that the broker names")
        _consume_one(ground, coordinator, topic)
