"""Kills one cluster under an exactly-once load, and uses a copy of its encrypted bucket in each test."""

import datetime
import re
import shutil
import types

import pytest

from backup.backup_cluster import (
    BackupCluster,
    backup_to,
    bucket_flags,
    contents,
    new_key,
    now_ms,
    recipe,
    restore_from,
)
from harness.object_stores import Directory
from harness.scenario import check, contains, equal, eventually
from harness.share_consumer import ShareConsumer
from harness.tool import Tool

ORDERS = 20_000
AUDITED = 100  # A share group has finished this many records of the topic "history".
TIERED = {"remote.storage.enable": "true", "segment.bytes": 1 << 20, "local.retention.bytes": 1}
COMPACTED = {"cleanup.policy": "compact", "segment.bytes": 1 << 20, "min.cleanable.dirty.ratio": 0.01}


def table(records):
    return {key: number for key, number in {r.key: r.number for r in records}.items() if number is not None}


def metadata(cluster):
    return [cluster.dohle.json(subject, "list") for subject in ("acl", "quota", "user")]


@pytest.fixture(scope="module")
def lost(tmp_path_factory):
    directory = tmp_path_factory.mktemp("lost")
    lost = types.SimpleNamespace(store=Directory(directory / "store"), keys=new_key(directory / "keys"))
    with BackupCluster(directory, backup_to(lost.store, lost.keys)) as old:
        old.secure().start().topic("orders").topic("debits").topic("credits").produce("orders", 0, ORDERS)
        old.topic("history", 1, configs=TIERED).produce("history", 0, 5000, size=1000)
        old.topic("prices", 1, configs=COMPACTED).produce("prices", 0, 100).produce("prices", 90, 100, size=0)
        old.produce("prices", 100, 3000, keys=50, size=1000)
        old.dohle("user", "set-password", "alice", stdin="wonderland\n")
        old.dohle("acl", "create", "--principal=User:alice", "--consumer", "--topic=orders", "--group=bank")
        # The denial for a range keeps this topic out of alice's list.
        describe = ["acl", "create", "--principal=User:alice", "--operation=describe", "--topic=prices"]
        old.dohle(*describe)
        old.dohle(*describe, "--permission=deny", "--host=127.0.0.0/8", "--host=::/0")
        old.dohle("quota", "set", "--user=alice", "producer_byte_rate=1048576")
        old.dohle("cluster", "config", "set", "message.max.bytes=2097153", "--yes")
        eventually(lambda: len(lost.store.objects("chunks/")) >= 4, "the segments are uploaded")
        eventually(lambda: len(old.read("prices")) < 2000, "the topic is compacted", 120, 2)
        lost.records = {name: old.read(name) for name in ("orders", "history", "prices")}
        lost.metadata = metadata(old)
        with ShareConsumer(old.bootstrap, "auditors", ["history"]) as auditor:
            auditor.acknowledge(auditor.configure(auto_offset_reset="earliest").take(AUDITED))
        bank = old.start_client("transfer", ORDERS, 3)
        bank.wait_for(lambda lines: len(lines) > 8, "transactions are committed", 60)
        lost.good_ms = old.await_point()
        old.produce("prices", 9000, 9050, keys=50).topic("later", 1).produce("later", 0, 10)
        lost.prices, lost.acknowledged = table(old.read("prices")), int(bank.lines[-1])
        old.await_point()
        check(bank.process.poll() is None, f"The load has ended early.\n{bank.log_tail()}")
    for node in old.brokers():
        shutil.rmtree(node.data)
    return lost


@pytest.fixture
def store(lost, tmp_path):
    copy = Directory(tmp_path / "store")
    shutil.copytree(lost.store.path, copy.path, dirs_exist_ok=True)
    return copy


@pytest.fixture
def dohle(tmp_path):
    return Tool(tmp_path)


def check_restored(lost, new):
    """Checks what all points have in common, and returns the number of transferred orders."""
    for name in ("orders", "history"):
        equal(lost.records[name], new.read(name), f"the records of {name}")
    with ShareConsumer(new.bootstrap, "auditors", ["history"]) as auditor:
        equal(AUDITED, auditor.take(1)[0].offset, "the next record of the share group")
    offsets = [
        eventually(lambda p=p: [new.state.committed_offset("bank", "orders", p)], "the group is loaded")[0]
        for p in range(3)
    ]
    consumed = sorted(r.number for r in lost.records["orders"] if r.offset < offsets[r.partition])
    check(consumed, "The group has lost its offsets.")
    for name in ("debits", "credits"):
        equal(consumed, new.numbers(name), f"the records of {name}")
    return len(consumed)


def finish_transfers(lost, new):
    bank = new.start_client("transfer", ORDERS, 5000)
    equal(0, bank.finish(120), f"the exit code of the application ({bank.log_path})")
    eventually(lambda: check_restored(lost, new) == ORDERS, "every order is transferred once")


def await_log(cluster, text):
    eventually(
        lambda: any(text in node.log_path.read_text() for node in cluster.brokers()), f"a node logs {text!r}"
    )


def test_application_continues_after_a_takeover(lost, store, dohle, tmp_path):
    with BackupCluster(
        tmp_path / "new", recipe(dohle, *bucket_flags(store, lost.keys), "--take-over")
    ) as new:
        new.secure().start().await_restored()
        check(check_restored(lost, new) >= lost.acknowledged, "Transactions from before the point are lost.")
        equal(lost.prices, table(new.read("prices")), "the compacted topic")
        equal(lost.metadata, metadata(new), "the ACLs, quotas and users")
        equal(
            ["orders"],
            [row["topic"] for row in new.login("alice", "wonderland").json("topic", "list")],
            "alice's topics",
        )
        contains(new.dohle("cluster", "config", "list"), "2097153", "the cluster's settings")
        contains(new.dohle("topic", "describe", "prices"), "compact", "the topic's settings")
        segments = new.nodes[1].partition_directory("history", 0).glob("*.log")
        check(min(int(path.stem) for path in segments) > 0, "The tiered records were downloaded.")
        finish_transfers(lost, new)
        # The settings of the restore remain, and must have no further effect.
        new.stop()
        new.start().await_whole()
        equal(ORDERS, check_restored(lost, new), "the transfers after a restart")
        new.await_point()
    with BackupCluster(
        tmp_path / "third", recipe(dohle, *bucket_flags(store, lost.keys), "--brokers=1"), 1
    ) as third:
        equal(ORDERS, check_restored(lost, third.start().await_restored()), "the transfers in the new backup")


@pytest.mark.parametrize("brokers", [1, 4])
def test_clone_of_an_earlier_time_only_reads_the_source(lost, store, tmp_path, brokers):
    """The larger clone has a backup of its own, and the smaller one has no object storage."""
    time = datetime.datetime.fromtimestamp(lost.good_ms / 1000, datetime.UTC).isoformat()
    settings = restore_from(store, lost.keys) | {"dohle.restore.time": time, "dohle.restore.brokers": brokers}
    own = backup_to(Directory(tmp_path / "own")) if brokers > 1 else {}
    with BackupCluster(tmp_path, settings | own, brokers) as new:
        check_restored(lost, new.start().await_restored())
        equal(table(lost.records["prices"]), table(new.read("prices")), "the prices before the bad write")
        topics = new.state.topics()
        check("later" not in topics, "A topic from after the point exists.")
        equal(
            set(new.nodes),
            {r for topic in topics.values() for p in topic.values() for r in p.replicas},
            "the brokers with replicas",
        )
        finish_transfers(lost, new)
        check(contents(store) == contents(lost.store), "The clone has changed its source.")
        if own:
            store.stop()
            new.await_point()
            contains(new.dohle("backup", "verify"), "are intact", "the clone's backup")
        else:
            contains(new.dohle("backup", "restore", "--watch"), "was lowered", "the result")


def test_restore_survives_damage_and_a_crash(lost, store, tmp_path):
    """The damage is invisible to the check before the restore, so it stops the restore in the middle."""
    path = store.path / sorted(store.objects("chunks/"))[2]
    intact = path.read_bytes()
    path.write_bytes(intact[:500_000] + bytes(16) + intact[500_016:])
    with BackupCluster(tmp_path, restore_from(store, lost.keys)) as new:
        contains(
            new.start().dohle.run("backup", "restore", "--watch", "--timeout=5s", code=1).err,
            path.name,
            "the error",
        )
        refused = new.dohle.run("topic", "produce", "history", "--timeout=1s", stdin="early\n", code=None)
        check(refused.code != 0, "The incomplete topic accepts records.")
        for node in new.brokers():
            node.kill()
        path.write_bytes(intact)
        check_restored(lost, new.start().await_restored())


def test_nodes_wait_for_the_right_key(lost, store, dohle, tmp_path):
    wrong = new_key(tmp_path / "keys")
    for keys, message in ((None, "'first' is missing"), (wrong, "'first' is wrong")):
        for command in ("list", "verify", "restore"):
            contains(
                dohle.run("backup", command, *bucket_flags(store, keys), code=4).err, message, "the error"
            )
    settings = recipe(dohle, *bucket_flags(store, lost.keys), "--take-over", "--brokers=1")
    with BackupCluster(tmp_path, settings | backup_to(store, wrong), 1) as new:
        new.nodes[1].launch()
        await_log(new, "'first' is wrong")
        check(contents(store) == contents(lost.store), "A node with the wrong key has changed the bucket.")
        shutil.copy(lost.keys / "first", wrong)
        check_restored(lost, new.await_restored())


def test_time_outside_the_window_names_the_nearest_point(lost, store, dohle):
    flags = bucket_flags(store, lost.keys)
    periods = [period for period in dohle.json("backup", "list", *flags)["periods"] if period["complete"]]
    for time, nearest in (
        ("-1d", periods[0]["first_point"]),
        (now_ms() + 3_600_000, periods[-1]["last_point"]),
    ):
        error = dohle.run("backup", "restore", *flags, f"--time={time}", code=1).err
        equal(nearest, dohle.json("backup", "verify", *flags, "--time", last_time(error))["point"], error)


def last_time(error):
    return re.findall(r"\d{4}-\S+Z", error)[-1]


@pytest.mark.parametrize("damage", ["missing", "truncated", "changed"])
def test_damaged_objects_name_a_usable_point(lost, store, dohle, damage):
    flags = bucket_flags(store, lost.keys)
    good = dohle.json("backup", "verify", *flags, "--time", lost.good_ms)["point"]
    for key, content in contents(store).items():
        if key.startswith("packs/") and (store.path / key).stat().st_mtime * 1000 > lost.good_ms:
            (store.path / key).unlink()
            if damage != "missing":
                (store.path / key).write_bytes(content[:-20] + bytes(20 * (damage == "changed")))
    for command in ("verify", "restore"):
        error = dohle.run("backup", command, *flags, code=1).err
        contains(error, "packs/", "the error")
        equal(good, dohle.json("backup", "verify", *flags, "--time", last_time(error))["point"], error)


def test_verify_continues_without_the_metadata(lost, store, dohle):
    for key in contents(store):
        if key.startswith("packs/"):
            (store.path / key).unlink()
    error = dohle.run("backup", "verify", *bucket_flags(store, lost.keys), code=1).err
    contains(error, "cannot use", "the error that counts the unusable objects")


def test_bucket_has_nothing_in_the_clear(lost):
    for key, content in contents(lost.store).items():
        check(content.startswith(b"\x89SEALED1first"), f"{key} is not encrypted.")
        check(not re.search(rb"User:alice|credits| {20}", content), f"{key} has plain text.")


def test_manifest_and_usage_errors(lost, store, dohle, tmp_path):
    flags = bucket_flags(store, lost.keys)
    planned = dohle.json("backup", "restore", *flags, "--manifest=main", "--take-over")
    contains(planned["manifest"], f'  restore:\n    takeOverFrom: "{planned["owner"]}"\n', "the manifest")
    equal(
        planned["point"],
        dohle.json("backup", "list", *flags, "--time", last_time(planned["manifest"]))["point"],
        "the manifest's point",
    )
    dohle("backup", "list", f"--url=file://{tmp_path}/empty", code=5)
    for words in (
        [],
        [*flags, "--topic=orders", "--take-over"],
        [*flags, "--group-offsets"],
        ["--watch", "--time=-1m"],
    ):
        dohle("backup", "restore", *words, code=2)
