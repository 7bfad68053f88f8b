"""Runs mixed load, a hostile client and random faults against three nodes, and checks that memory use stays
flat.
"""

import contextlib
import http.client
import json
import statistics
import threading

from chaos import faults
from chaos.ground import ChaosGround
from chaos.hostile_client import HostileClient
from harness.cluster import DOHLE, combined
from harness.process import Child
from harness.scenario import check
from interop import drivers
from interop.admin_endpoint import Admin, Scrape

MIB = 1 << 20
# A broker returns its free memory every ten seconds, so the resident memory is a sawtooth. With a similar
# interval, all samples would show one phase of that cycle, and a drift of the phase would look like growth.
SAMPLE_INTERVAL_S = 1
# The largest allowed growth from the second quarter of the run to the last one, as a ratio and a number of
# bytes. The allocated heap reveals leaks. The resident memory also reveals fragmentation.
# The heap also moves in steps of about 2.5 MiB without a leak, because each thread keeps one zstd context,
# and the I/O threads start and end with the load.
ALLOWED_GROWTH = {"allocated": (0.05, 2 * MIB), "resident": (0.05, 4 * MIB)}
# A restart would hide a leak, so only this node is ever killed.
KILLED_NODE_ID = 3


def possible_faults(node):
    excluded = {faults.FullDisk} if node.node_id == KILLED_NODE_ID else {faults.FullDisk, faults.Killed}
    return [fault for fault in faults.BORNE_BY[DOHLE] if fault not in excluded]


@contextlib.contextmanager
def memory_samples(nodes, path):
    """Yields a dictionary from (node id, kind of memory) to a list, and keeps adding samples to each list."""
    samples = {(node.node_id, kind): [] for node in nodes for kind in ALLOWED_GROWTH}
    endpoints = {node: Admin(node, node.host) for node in nodes}
    ending = threading.Event()

    def sample():
        with open(path, "w", buffering=1) as file:
            while not ending.wait(SAMPLE_INTERVAL_S):
                for node, endpoint in endpoints.items():
                    try:
                        page = Scrape(endpoint.ask("/metrics", timeout_s=3)[2])
                    except (OSError, http.client.HTTPException):
                        continue  # A fault has frozen the node or cut it off.
                    allocated, resident = int(page.get("dohle_heap_allocated_bytes")), node.resident_bytes()
                    samples[node.node_id, "allocated"].append(allocated)
                    samples[node.node_id, "resident"].append(resident)
                    print(node.node_id, allocated, resident, file=file)

    thread = threading.Thread(target=sample)
    thread.start()
    try:
        yield samples
    finally:
        ending.set()
        thread.join()


def quarter_medians(values):
    return [
        statistics.median(values[quarter * len(values) // 4 : (quarter + 1) * len(values) // 4])
        for quarter in range(4)
    ]


def test_soak_keeps_memory_flat(testbed, pytestconfig):
    seconds = pytestconfig.getoption("soak_seconds") or 3600
    settings = {"log.retention.check.interval.ms": "10000", "log.segment.delete.delay.ms": "1000"}
    with (
        ChaosGround(testbed, "soak", combined(), small_disks=False, **settings) as ground,
        contextlib.ExitStack() as clients,
    ):
        checked = ground.topic("checked", 3)
        for client in testbed.streams:
            ground.stream(client, checked, rate=20, hasty=True)
        ground.progress("at first", 90)

        def start(name, *arguments):
            child = Child(
                [*drivers.python_command(name), ground.cluster.bootstrap, *arguments],
                ground.directory / f"{name}.log",
            )
            clients.callback(child.kill)
            return child

        bulk_topic = ground.topic("bulk", 6, **{"retention.bytes": 8 * MIB, "segment.bytes": 2 * MIB})
        bulk = start("skewed_load", bulk_topic, json.dumps([30_000] * 6), json.dumps([[0, 1, 2], [3, 4, 5]]))
        churn = start("churn")
        hostile = clients.enter_context(
            HostileClient(ground.cluster, testbed.seed, ground.directory / "hostile.log")
        )
        hostile.attack()

        watched = [node for node in ground.nodes.values() if node.node_id != KILLED_NODE_ID]
        with memory_samples(watched, ground.directory / "memory.txt") as samples:
            ground.inject_random_faults(seconds, possible_faults, rest_s=(1, 10))

        hostile.finish()
        for child in (bulk, churn):
            check(child.process.poll() is None, f"A client has ended early.\n{child.log_tail()}")
        rounds = sum(line.startswith("round ") for line in churn.lines)
        print(
            f"{rounds} topics and groups were created and deleted, and "
            f"{sum(json.loads(bulk.lines[-1])['in']) // MIB} MiB were written"
        )
        check(rounds > 0, f"No round of the short-lived clients succeeded.\n{churn.output_tail()}")
        clients.close()
        for (node_id, _), values in samples.items():
            check(len(values) >= 8, f"Only {len(values)} samples of the memory of node {node_id} were taken.")
        medians = {key: quarter_medians(values) for key, values in samples.items()}
        for (node_id, kind), quarters in medians.items():
            print(
                f"node {node_id}: median {kind} MiB by quarter:",
                *(f"{value / MIB:.1f}" for value in quarters),
                flush=True,
            )
        ground.settle(checked)

        for (node_id, kind), (_, second, _, last) in medians.items():
            ratio, extra_bytes = ALLOWED_GROWTH[kind]
            check(
                last <= second * (1 + ratio) + extra_bytes,
                f"The {kind} memory of node {node_id} grew from {second / MIB:.1f} MiB to "
                f"{last / MIB:.1f} MiB.",
            )
