"""Restores a tiered topic that is larger than the disks, while a Java consumer waits for it."""

import contextlib

from backup.backup_cluster import BackupCluster, backup_to, restore_from
from chaos.faults import SmallDisk
from harness import java
from harness.object_stores import Directory
from harness.process import run
from harness.scenario import equal, eventually
from interop import tools

RECORDS, RECORD_BYTES, SEGMENT_BYTES = 6000, 20_000, 4 << 20


def consumer_arguments(cluster, reset):
    """Returns the arguments for a JVM that prints the next ten keys of its group, and commits its offset."""
    return [
        *(*java.with_kafka()[1:], tools.CONSOLE_CONSUMER),
        *("--bootstrap-server", cluster.bootstrap, "--topic", "large", "--group", "readers"),
        *("--max-messages", "10", "--command-property", f"auto.offset.reset={reset}"),
        *("--formatter-property", "print.key=true", "--formatter-property", "print.value=false"),
    ]


def test_tiered_topic_passes_through_small_disks_and_a_failover(tmp_path_factory):
    source, target = (Directory(tmp_path_factory.mktemp("store")) for _ in range(2))
    with BackupCluster(tmp_path_factory.mktemp("old"), backup_to(source)) as old:
        old.start().topic(
            "large", 1, configs={"remote.storage.enable": "true", "segment.bytes": SEGMENT_BYTES}
        )
        records = old.produce("large", 0, RECORDS, size=RECORD_BYTES).read("large")
        run(["java", *consumer_arguments(old, "earliest")])
        old.await_point()
        old.await_point()

    # The restore stops at this chunk until it is repaired.
    chunk = source.path / sorted(key for key in source.objects() if key.startswith("chunks/"))[10]
    intact = chunk.read_bytes()
    chunk.write_bytes(bytes(100) + intact[100:])
    with contextlib.ExitStack() as cleanup:
        new = BackupCluster(tmp_path_factory.mktemp("new"), backup_to(target) | restore_from(source))
        for node in new.brokers():
            cleanup.callback(SmallDisk(node).close, keep=False)
        cleanup.enter_context(new).start()
        consumer = new.dohle.start(*consumer_arguments(new, "none"), program="java")

        def stuck():
            return [node for node in new.brokers() if chunk.name in node.log_path.read_text()]

        eventually(stuck, "the leader reports the damaged chunk", 120)
        # The command also reports that the offsets of the topic are unavailable.
        eventually(
            lambda: "Stable" in new.dohle.run("group", "list", code=3).out, "the consumer has joined", 60
        )
        leader = stuck()[0]
        leader.kill()
        chunk.write_bytes(intact)
        leader.start()
        equal(records, new.await_restored().read("large"), "the restored records")
        consumer.wait_for(lambda lines: "19" in lines, "the consumer continues", 60)
        equal(list(range(10, 20)), [int(line) for line in consumer.lines if line.isdigit()], "the keys")
