"""Tests that local mode refuses the invalid edits of a Topic, and names their file and line."""

import pytest

from harness.scenario import equal
from harness.world import topic

pytestmark = pytest.mark.quick


@pytest.fixture(scope="module")
def world(module_world):
    return module_world.up()


def test_topic_invalid_edits_are_refused(world):
    world.write("firm.yaml", topic("firm", partitions=3, topicName="Firm_Name"))
    world.ready("Topic", "firm")
    world.await_partitions("Firm_Name", 3)
    for spec, words in (
        ({"topicName": "Other"}, r"topicName cannot be changed"),
        ({"partitions": 0}, r"spec\.partitions: "),
    ):
        since = len(world.operator.lines)
        world.write("firm.yaml", topic("firm", **{"partitions": 3, "topicName": "Firm_Name", **spec}))
        world.wait_for_log(rf"firm\.yaml:\d+: .*{words}", since=since)
    equal(3, world.partitions("Firm_Name"), "the number of partitions after the rejected edits")
    # The deletion would follow a policy that the rejected document may no longer state.
    world.command("resource", "delete", world.directory / "firm.yaml", ok=False)
    world.write("firm.yaml", topic("firm", partitions=3, topicName="Firm_Name"))
    world.delete("firm.yaml")
