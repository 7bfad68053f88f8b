"""Kills a broker repeatedly under load.

Every acknowledged record must be in the log once and in order, and committed offsets must never move
backwards.
"""

import random
import time

from harness import history
from harness.process import run as run_process
from harness.scenario import check, eventually
from interop import drivers
from interop.ground import stream_argv

PARTITIONS = 3
KILLS = 5

# Small batches keep several requests in flight, and the clients return as soon as the broker does.
CLIENT_PROPERTIES = {
    "batch.size": 2000,
    "linger.ms": 2,
    "reconnect.backoff.max.ms": 100,
    "retry.backoff.ms": 50,
}


def _committed(environment, topic, group):
    """Returns the group's committed offsets as {partition: offset}, as another client sees them."""
    argv = [*drivers.python_command("offsets"), topic, group, "each"]
    out = run_process(argv, env=environment)[1]
    return {int(p): int(o) for p, o in (line.split() for line in out.splitlines())}


def test_kill_under_load_loses_no_acknowledged_record(testbed):
    chance = random.Random(testbed.seed)
    broker = testbed.new_broker("killed").start()
    topic, group = "numbers", "readers"

    def read_after_restart():
        broker.restart()
        return history.read_logs(broker.bootstrap, topic, PARTITIONS)

    with drivers.Work(broker, drivers.LIBRDKAFKA) as work:
        work.drive("create", topic, str(PARTITIONS))
        argv, log_path = stream_argv("java", CLIENT_PROPERTIES), testbed.directory / "load.log"
        load = history.Stream(
            argv, broker.bootstrap, topic, PARTITIONS, "n", log_path, 3000, group, hasty=True
        )
        try:
            for kill in range(1, KILLS + 1):
                goal = load.count("acked") + 300
                load.child.wait_for(lambda _: load.count("acked") > goal, f"records before kill {kill}", 60)
                load.await_progress(f"before kill {kill}")
                time.sleep(chance.random() * 0.5)
                # Some lines that were printed before the kill may still be in the pipe. Their commits must
                # also have survived.
                broker.kill_and_restart()
                promised = load.commits()
                now = eventually(
                    lambda: _committed(work.environment, topic, group),
                    "the committed offsets can be read after the kill",
                    30,
                )
                for p, o in promised.items():
                    check(
                        now.get(p, -1) >= o,
                        f"after kill {kill}, the offset of partition {p} fell from {o} to {now.get(p)}",
                    )
            refused = history.finish([load], read_after_restart)
        finally:
            load.kill()
    broker.stop()
    print(f"{len(load.acks())} acknowledged, {len(refused)} refused, {KILLS} kills", flush=True)
