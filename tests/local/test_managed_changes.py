"""Tests that the tool refuses exactly the changes that the operator would undo."""

from harness.scenario import check, contains, eventually
from harness.tool import DOHLE, Tool
from harness.world import topic

USER = {
    "apiVersion": "dohle.dev/v1alpha1",
    "kind": "User",
    "metadata": {"name": "billing"},
    "spec": {"cluster": "main", "authentication": {"type": "SCRAM"}, "quotas": {"producerByteRate": "1000"}},
}


def test_a_change_that_the_operator_would_undo_names_the_manifest(world, tmp_path):
    orders = topic("orders", config={"retention.ms": "3600000"})
    world.write("users.yaml", USER)
    world.up(orders, config={"message.max.bytes": "2000000"})
    world.ready("User", "billing")
    dohle = Tool(tmp_path, world.bootstrap)
    (tmp_path / "kafka-configs").symlink_to(DOHLE)

    def refused(line, resource, file):
        error = dohle.shell(line, code=1).err
        contains(error, f"The {resource} manages it. Change its manifest in {file}.", line)

    for line in (
        "dohle topic alter orders -c retention.ms=7200000 --yes",
        "dohle topic alter orders -c segment.ms=7200000 -p 2 --yes",
        "dohle topic alter orders --delete-config retention.ms --yes",
        "dohle topic delete orders --yes",
        "./kafka-configs --alter --entity-type topics --entity-name orders --add-config retention.ms=1",
    ):
        refused(line, "Topic default/orders", "topics.yaml")
    for line in (
        "dohle quota set --user billing producer_byte_rate=5",
        "dohle user delete billing --yes",
        "dohle acl create --principal User:billing --operation Read --topic orders",
    ):
        refused(line, "User default/billing", "users.yaml")
    for line in (
        "dohle cluster config set message.max.bytes=3000000",
        "./kafka-configs --alter --entity-type brokers --entity-default --add-config num.io.threads=9"
        " --delete-config message.max.bytes",
    ):
        refused(line, "Cluster default/main", "cluster.yaml")
    check(
        "num.io.threads" not in dohle("cluster", "config", "list"), "a refused script has changed a setting"
    )
    world.await_partitions("orders", 1)

    # The operator leaves these changes alone.
    contains(dohle.run("topic", "alter", "orders", "-p", 2, "--yes").err, "default/orders", "the note")
    dohle("cluster", "config", "set", "log.segment.bytes=2000000", "--yes")
    dohle("quota", "set", "--user", "other", "producer_byte_rate=5")
    dohle("topic", "alter", "orders", "-c", "segment.ms=7200000", "--ignore-operator")

    world.write("topics.yaml", topic("orders", deletionPolicy="Retain"))
    world.until(
        "Topic", "orders", lambda found: found["status"].get("deletionPolicy") == "Retain", "it is retained"
    )
    world.delete("topics.yaml")
    eventually(lambda: dohle("topic", "delete", "orders", "--yes"), "the topic is no longer managed")
