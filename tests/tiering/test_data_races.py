"""Keeps the threads of three brokers busy. `make races` runs it on a broker with the thread sanitizer."""

import contextlib

from harness.history import Stream, librdkafka
from harness.scenario import check

PARTITIONS = 4
# tests/support/test_main.cc explains this false report.
SUPPRESSIONS = "race:^~Status$\n"


def load_and_restart(cluster, log_path):
    argv = librdkafka()
    cluster.start().create_topic("events", PARTITIONS, 3, configs={"remote.storage.enable": "true"})
    with contextlib.ExitStack() as stack:
        streams = []
        for name in ("a", "b"):
            streams.append(Stream(argv, cluster.bootstrap, "events", PARTITIONS, name, log_path, 200, name))
            stack.callback(streams[-1].kill)
        orders = cluster.topic("orders").produce().await_remote()
        payments = cluster.topic("payments").transact()
        for stream in streams:
            stream.await_progress("before the restart")
        cluster.restart(cluster.state.active_controller())
        cluster.await_whole()
        orders.produce().await_remote().check_records()
        check(payments.read(), "The committed records of payments are missing.")
        for stream in streams:
            stream.await_progress("after the restart")
        cluster.check_alive()
        cluster.stop()


def test_brokers_under_load_have_no_data_race(cluster, tmp_path):
    suppressions = tmp_path / "suppressions.txt"
    suppressions.write_text(SUPPRESSIONS)
    cluster.overrides |= {"dohle.backup.enable": "true", "dohle.backup.interval.ms": 1000}
    for node in cluster.brokers():
        node.environment["TSAN_OPTIONS"] = f"log_path={tmp_path}/report suppressions={suppressions}"
        # The loops of node 2 move between threads, as they do by default. The others have a thread each.
        node.overrides["dohle.event.loops"] = 0 if node.node_id == 2 else 3
    try:
        load_and_restart(cluster, tmp_path / "clients.err")
    finally:
        reports = "\n".join(path.read_text() for path in sorted(tmp_path.glob("report.*")))
        check(not reports, f"The thread sanitizer has reported:\n{reports}")
