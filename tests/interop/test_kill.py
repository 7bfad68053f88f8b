"""Kills a broker repeatedly under load.

Every acknowledged record must be in the log once and in order, and committed offsets must never move
backwards.
"""

import random
import time

from harness import packages
from harness.process import Child
from harness.process import run as run_process
from harness.scenario import check, equal, eventually
from interop import drivers, jvm

PARTITIONS = 3
KILLS = 5


def _parsed(lines, word):
    return [line.split()[1:] for line in lines if line.startswith(word + " ")]


def _committed(environment, topic, group):
    """Returns the group's committed offsets as {partition: offset}, as another client sees them."""
    argv = [*drivers.python_command("offsets"), topic, group, "each"]
    out = run_process(argv, env=environment)[1]
    return {int(p): int(o) for p, o in (line.split() for line in out.splitlines())}


def _promised(lines):
    """Returns {partition: offset} for the last commits that the broker has acknowledged to the client."""
    return {int(p): int(o) for p, o in _parsed(lines, "committed")}


def _read_all(broker, topic):
    """Reads the whole topic with kcat, and returns {partition: [(offset, number)]}."""
    kcat = packages.command("kcat", "kcat")
    records = {}
    for p in range(PARTITIONS):
        out = run_process(
            [
                kcat,
                "-b",
                broker.bootstrap,
                "-C",
                "-t",
                topic,
                "-p",
                p,
                "-o",
                "beginning",
                "-e",
                "-q",
                "-X",
                "check.crcs=true",
                "-f",
                "%o %s\n",
            ]
        )[1]
        records[p] = [tuple(int(x) for x in line.split()) for line in out.splitlines()]
    return records


def test_kill_under_load_loses_no_acknowledged_record(testbed):
    chance = random.Random(testbed.seed)
    broker = testbed.new_broker("killed")
    broker.start()
    with drivers.Work(broker, drivers.LIBRDKAFKA) as work:
        topic, group = "numbers", "readers"
        work.drive("create", topic, str(PARTITIONS))
        load = Child(
            [*jvm.command("Load"), broker.bootstrap, topic, str(PARTITIONS), group],
            testbed.directory / "load.log",
        )
        try:
            floor = {}
            for kill in range(KILLS):
                acked = len(_parsed(load.lines, "acked"))
                committed = len(_parsed(load.lines, "committed"))
                load.wait_for(
                    lambda lines: (
                        len(_parsed(lines, "acked")) > acked + 300
                        and len(_parsed(lines, "committed")) > committed + 3
                    ),
                    f"progress before kill {kill + 1}",
                    60,
                )
                time.sleep(chance.random() * 0.5)
                broker.kill()
                # Some lines that were printed before the kill may still be in the pipe. Their commits must
                # also have survived.
                broker.start()
                floor = {p: max(o, floor.get(p, 0)) for p, o in _promised(list(load.lines)).items()}
                now = eventually(
                    lambda: _committed(work.environment, topic, group),
                    "the committed offsets can be read after the kill",
                    30,
                )
                for p, o in floor.items():
                    check(
                        now.get(p, -1) >= o,
                        f"after kill {kill + 1}, the committed offset of partition {p} fell from {o} to "
                        f"{now.get(p)}",
                    )
            load.process.stdin.close()
            load.wait_for(lambda lines: "ended" in lines, "the load's end", 90)
        finally:
            load.kill()
        lines = load.lines
        refused = {int(x[0]) for x in _parsed(lines, "refused")}
        acked = [(int(p), int(o), int(n)) for p, o, n in _parsed(lines, "acked")]
        check(len(acked) > KILLS * 300, f"only {len(acked)} records were acknowledged")
        broker.restart()
        records = _read_all(broker, topic)
        broker.stop()
    for p, found in records.items():
        equal(list(range(len(found))), [o for o, _ in found], f"the offsets of partition {p}")
        numbers = [n for _, n in found]
        equal(
            sorted(set(numbers)), numbers, f"the values of partition {p}, which must be unique and in order"
        )
        at = dict(found)
        for q, offset, number in acked:
            if q == p:
                equal(
                    number,
                    at.get(offset),
                    f"the record that was acknowledged at offset {offset} of partition {p}",
                )
    everything = {n for found in records.values() for _, n in found}
    sent = {n for _, _, n in acked} | refused
    check(
        everything <= sent, f"the log contains records that were never sent: {sorted(everything - sent)[:10]}"
    )
    print(f"{len(acked)} acknowledged, {len(refused)} refused, {KILLS} kills", flush=True)
