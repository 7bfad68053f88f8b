"""Measures Clusters of 3 to 60 brokers under `dohle-operator --local`, with the same load on each broker."""

import collections
import json
import os
import re
import signal
import statistics
import time
import urllib.request

from bench.engine import machine
from bench.engine.benchmark import Benchmark, Row
from bench.engine.servers import Door, load
from bench.engine.sizes import MIB
from bench.engine.trial import new_directory
from bench.rows.operator_basics import TOPIC
from bench.rows.operator_scale import CLUSTER, LONG_S
from harness import wire
from harness.broker import free_port
from harness.cluster_state import ClusterState
from harness.local_operator import LocalOperator, node_pid, ready
from harness.packages import ROOT
from harness.process import Failure, run
from harness.scenario import eventually

# With three replicas, these numbers put 2,500 replicas on each broker.
TOPICS_PER_BROKER = 1000 / 60
PARTITIONS = 50
GROUPS_PER_TOPIC = 2
POLL_S = 0.5
CHANGE_S = 3600  # An overloaded cluster may change slowly, as long as it finishes.
MAX_SHARE = 0.75  # Beyond this ratio, the operator refuses large responses.
LAG_WINDOW_S = 16  # The age of the lag can reach this time at most, so it must exceed the target of 15 s.
# A change of this setting restarts every broker.
RESTART = "  config: {queued.max.requests: 401}\n"
ZONES = "  rack: {topologyKey: topology.kubernetes.io/zone, zones: [a, b, c]}\n"


def _values(page, series):
    """Returns the values of all samples whose name and labels match the regular expression `series`."""
    return [float(value) for value in re.findall(rf"^{series} (\S+)$", page, re.MULTILINE)]


class LargeCluster:
    """Starts an operator with one Cluster in `directory`. On exit, the context stops the operator."""

    def __init__(self, directory, brokers, more="", topics_per_broker=TOPICS_PER_BROKER):
        self.brokers, self.port = brokers, free_port()
        self.topics = [f"topic-{i}" for i in range(round(brokers * topics_per_broker))]
        self.status_bytes = 0  # The size of the largest status that the Cluster was seen to have.
        self._more = more  # Further lines of the spec.
        self._bootstrap = Door(self.port)
        self._state = ClusterState(self._bootstrap)
        self._doors = {}
        os.environ.setdefault("MEMORY_LIMIT", str(512 * MIB))  # The default of the chart.
        self.operator = LocalOperator(directory / "manifests", self._manifests([]))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._state.close()
        self.operator.stop()

    def _manifests(self, topics):
        cluster = CLUSTER.format(name="bench", brokers=self.brokers, port=self.port, more=self._more)
        return cluster + "".join(TOPIC.format(name=name, partitions=PARTITIONS) for name in topics)

    def _pid(self, broker):
        return node_pid(self.operator.directory / ".dohle", f"bench-broker-{broker}")

    def _poll_s(self):
        # The operator must encode all its Topics for each poll.
        return len(self.topics) / 1000 + 0.1

    def _await_settled(self, generation=0):
        """Waits until the Cluster has at least this generation, is in sync, and has no planned steps."""

        def settled():
            try:
                cluster = self.operator.find("Cluster", "bench")
            except TimeoutError:  # The operator shares the overloaded cores.
                return False
            status = cluster.get("status", {})
            self.status_bytes = max(self.status_bytes, len(json.dumps(status, separators=(",", ":"))))
            idle = status.get("underReplicatedPartitions") == 0 and not status.get("plan")
            return idle and ready(cluster) and cluster["metadata"]["generation"] >= generation

        eventually(settled, "the Cluster has settled", CHANGE_S, self._poll_s())

    def _apply(self):
        """Writes the changed spec, and returns the seconds until the operator has carried it out."""
        generation = self.operator.find("Cluster", "bench")["metadata"]["generation"]
        began = time.monotonic()
        self.operator.write(self._manifests(self.topics))
        self._await_settled(generation + 1)
        return time.monotonic() - began

    def _produce(self, leader, partitions):
        """Appends one record to each of the partitions, which are given as {topic: [index]}."""
        batch = wire.batch([wire.record(0, None, b"x" * 100)], int(time.time() * 1000))
        data = [
            {"name": name, "partitionData": [{"index": index, "records": batch} for index in indexes]}
            for name, indexes in partitions.items()
        ]
        body = {"transactionalId": None, "acks": -1, "timeoutMs": 120_000, "topicData": data}
        response = self._state.ask(self._doors[leader], "Produce", 9, body)
        if errors := {p["errorCode"] for t in response["responses"] for p in t["partitionResponses"]} - {0}:
            raise Failure(f"Producing to broker {leader} failed with the errors {errors}.")
        return True

    def _produce_except(self, written):
        """Writes to the current leaders of the partitions that are not in `written`, and adds those."""
        led = collections.defaultdict(lambda: collections.defaultdict(list))
        for name, partitions in self._state.topics(self.topics).items():
            for index, partition in partitions.items():
                if (name, index) not in written:
                    led[partition.leader][name].append(index)
        for leader in led.keys() & self._doors.keys():
            try:
                self._produce(leader, led[leader])
            except Failure as failure:  # Reading all leaders again takes seconds, so the others come first.
                print(f"{failure} The setup retries it.", flush=True)
                continue
            written.update((name, index) for name, indexes in led[leader].items() for index in indexes)
        return len(written) == len(self.topics) * PARTITIONS

    def _commit(self, group, topic):
        """Commits the offset 0 for all partitions of the topic."""
        found = self._state.ask(self._bootstrap, "FindCoordinator", 3, {"key": group})
        if found["errorCode"] != 0:
            return False
        offsets = [{"partitionIndex": index, "committedOffset": 0} for index in range(PARTITIONS)]
        body = {"groupId": group, "topics": [{"name": topic, "partitions": offsets}]}
        response = self._state.ask(self._doors[found["nodeId"]], "OffsetCommit", 8, body)
        return not any(partition["errorCode"] for partition in response["topics"][0]["partitions"])

    def _create_scattered(self):
        """Creates the topics so that every broker replicates from every other one."""
        count = self.brokers
        for number, name in enumerate(self.topics):
            assignment = {}
            for index in range(PARTITIONS):
                turn, leader = divmod(number * PARTITIONS + index, count)
                distances = (0, 1 + turn % (count - 1), 1 + (turn + 1) % (count - 1))
                assignment[index] = [(leader + distance) % count for distance in distances]
            self._state.create_topic(name, PARTITIONS, assignment=assignment)

    def _create_from_manifests(self):
        self.operator.write(self._manifests(self.topics))

        def all_ready():
            try:
                page = self.operator.get("/metrics")
            except TimeoutError:  # The operator shares the overloaded cores.
                return False
            return sum(_values(page, 'dohle_topic_condition{.*"Ready"}')) == len(self.topics)

        eventually(all_ready, "all Topics are ready", LONG_S, POLL_S)

    def fill(self, scattered=False):
        """Creates the topics and the groups. Every group then has a lag in each partition of its topic."""
        self._await_settled()
        # The creation can overload the machine, and a fenced broker would then be missing from this list.
        for broker in self._state.metadata([])["brokers"]:
            self._doors[broker["nodeId"]] = Door(broker["port"], broker["host"])
        self._create_scattered() if scattered else self._create_from_manifests()
        written = set()
        eventually(lambda: self._produce_except(written), "all partitions have a record", LONG_S)
        for topic in self.topics:
            for number in range(GROUPS_PER_TOPIC):
                eventually(lambda a=(f"{topic}-group-{number}", topic): self._commit(*a), "a group commits")
        self._await_settled()

    def idle(self, seconds):
        """Measures the processes while only the operator sends requests."""
        brokers, operator = [self._pid(broker) for broker in range(self.brokers)], self.operator.process.pid
        began, before = time.monotonic(), {pid: machine.cpu_s([pid]) for pid in [*brokers, operator]}
        time.sleep(seconds)
        elapsed = time.monotonic() - began
        millicores = {pid: 1000 * (machine.cpu_s([pid]) - cpu) / elapsed for pid, cpu in before.items()}
        used = max(_values(self.operator.get("/metrics"), "dohle_operator_namespace_share_used_ratio{.*}"))
        if used > MAX_SHARE:
            raise Failure(f"The Cluster takes {used:.0%} of its namespace's share of the operator.")
        return {
            "broker_millicores": statistics.mean(millicores[pid] for pid in brokers),
            "busiest_millicores": max(millicores[pid] for pid in brokers),
            "broker_mib": machine.resident_mib(brokers) / len(brokers),
            "operator_millicores": millicores[operator],
            "operator_mib": machine.resident_mib([operator]),
        }

    def resting_cores(self, seconds):
        """Returns the cores that the machine uses while the benchmark polls an unchanged Cluster."""
        began, began_cpu_s = time.monotonic(), machine.total_cpu_s()
        while time.monotonic() - began < seconds:
            self._await_settled()
            time.sleep(self._poll_s())
        return (machine.total_cpu_s() - began_cpu_s) / (time.monotonic() - began)

    def scrape(self):
        """Scrapes one broker after the other, and checks that they publish every lag exactly once."""

        def fetch(door):
            began = time.monotonic()
            with urllib.request.urlopen(f"http://{door.host}:9404/metrics", timeout=20) as response:
                return response.read().decode(), time.monotonic() - began

        # The first scrape connects a coordinator to all leaders.
        first_s = max(fetch(door)[1] for door in self._doors.values())
        pages, times = zip(*map(fetch, self._doors.values()))
        lags = sum(lag > 0 for page in pages for lag in _values(page, "kafka_consumergroup_lag{.*}"))
        expected = len(self.topics) * GROUPS_PER_TOPIC * PARTITIONS
        if lags != expected:
            raise Failure(f"The brokers publish {lags} positive lags instead of {expected}.")
        return {
            "scrape_mb": statistics.mean(map(len, pages)) / 1e6,
            "scrape_ms": 1000 * statistics.median(times),
            "slowest_scrape_ms": 1000 * max(times),
            "slowest_first_scrape_ms": 1000 * first_s,
            "stale_lags": sum(
                sum(_values(page, "dohle_consumergroup_stale_partitions{.*}")) for page in pages
            ),
        }

    def lag_age(self, seconds):
        """Writes records to a topic, and measures how old the lag on the operator's metrics page gets.

        The age is the time since the newest record that the lag includes was sent, which is an upper bound.
        """
        topic = self.topics[-1]
        leader = self._state.partitions(topic)[0].leader

        def published():
            series = f'dohle_topic_largest_lag_records{{.*topic="{topic}".*}}'
            return int(sum(_values(self.operator.get("/metrics"), series)))

        first, sent, oldest = eventually(published, "the operator publishes a lag"), [time.monotonic()], 0
        while sent[-1] - sent[0] < seconds:
            sent.append(time.monotonic())
            self._produce(leader, {topic: [0]})
            time.sleep(POLL_S)
            included = published() - first
            oldest = max(oldest, time.monotonic() - sent[included])
        return {"lag_age_s": oldest}

    def failover(self):
        """Kills a broker that is not the active controller, and waits for the new leaders."""
        controller = self._state.quorum().leader
        lost, witness = [broker for broker in reversed(range(self.brokers)) if broker != controller][:2]
        # The bootstrap address could lead to the broker that is killed.
        door, pid = self._doors[witness], self._pid(lost)
        began = time.monotonic_ns()
        os.kill(pid, signal.SIGKILL)
        led = load(
            "led",
            door.port,
            host=door.host,
            prefix="topic-",
            topics=len(self.topics),
            partitions=PARTITIONS,
            without=lost,
        )
        eventually(lambda: self._state.whole(self.topics), "all replicas are in sync", LONG_S, POLL_S)
        self._await_settled()
        return {"failover_ms": (led["monotonic_ns"] - began) / 1e6}

    def roll(self):
        self._more += RESTART
        return {"roll_s": self._apply()}

    def grow(self):
        """Adds a third of the brokers, and waits until the operator has balanced the replicas."""
        self.brokers += self.brokers // 3
        epoch = self._state.quorum().epoch
        result = {"grow_s": self._apply(), "elections": self._state.quorum().epoch - epoch}
        partitions = [p for topic in self._state.topics(self.topics).values() for p in topic.values()]
        counts = collections.Counter(broker for partition in partitions for broker in partition.replicas)
        if len(counts) < self.brokers or min(counts.values()) < 0.85 * statistics.mean(counts.values()):
            raise Failure(f"The growth has ended with these numbers of replicas: {dict(counts)}.")
        return result


def _measure(trial, brokers):
    sizes = trial.sizes
    with new_directory(trial.directory) as directory, LargeCluster(directory, brokers) as cluster:
        cluster.fill()
        result = {"x": brokers, **cluster.idle(sizes.idle_window_s), **cluster.lag_age(LAG_WINDOW_S)}
        result |= cluster.scrape() | cluster.failover() | cluster.roll()
        trial.say(f"Measured {brokers} brokers: {result}")
        return {**result, "status_kib": cluster.status_bytes / 1024}


def _curve(trial):
    # The largest cluster comes first, so that a machine that cannot hold it fails early.
    return [_measure(trial, brokers) for brokers in reversed(trial.sizes.broker_counts)][::-1]


def _change(trial, brokers, change, **layout):
    with new_directory(trial.directory) as directory, LargeCluster(directory, brokers, **layout) as cluster:
        cluster.fill()
        resting_cores = cluster.resting_cores(trial.sizes.idle_window_s / 5)
        trial.say(f"Changing {brokers} brokers.")
        began_cpu_s, connections = machine.total_cpu_s(), machine.accepted_connections()
        result = {
            **change(cluster),
            "cpu_s": machine.total_cpu_s() - began_cpu_s,
            "resting_cores": resting_cores,
            "connections": machine.accepted_connections() - connections,
        }
        trial.say(f"Changed {brokers} brokers: {result}")
        return result


def _compare(trial, brokers, change, key, **layout):
    """Measures the same change of a large Cluster and of one with three brokers."""
    result = {}
    for size, count in (("large", brokers), ("small", 3)):
        changed = _change(trial, count, change, **layout)
        result[f"{size}_s"] = changed[key]
        result[f"{size}_cpu_s"] = changed["cpu_s"]
        result[f"{size}_resting_cpu_s"] = changed["resting_cores"] * changed[key]
        result[f"{size}_connections"] = changed["connections"]
    return [{**result, "ratio": result["large_s"] / result["small_s"]}]


def _cost_rows(small, large):
    """Returns the rows for the costs in the result of _compare(). The arguments name the two changes."""
    return [
        Row(title.format(change), f"{size}_{key}", unit)
        for title, key, unit in (
            ("CPU time of the {}", "cpu_s", "CPU-s"),
            ("CPU time of an idle cluster for as long as the {}", "resting_cpu_s", "CPU-s"),
            ("New connections during the {}", "connections", ""),
        )
        for size, change in (("small", small), ("large", large))
    ]


def _growth(trial):
    return _compare(trial, trial.sizes.grown_brokers, LargeCluster.grow, "grow_s")


def _zone_restart(trial):
    # With zones, each broker replicates from 40 others. Two slow cores cannot also hold all the usual topics.
    layout = {"more": ZONES, "topics_per_broker": TOPICS_PER_BROKER / 10}
    return _compare(trial, trial.sizes.broker_counts[-1], LargeCluster.roll, "roll_s", **layout)


def _overloaded_growth(trial):
    return [_change(trial, trial.sizes.broker_counts[-1], LargeCluster.grow)]


def _scattered(trial):
    with LargeCluster(trial.directory, trial.sizes.broker_counts[-1]) as cluster:
        cluster.fill(scattered=True)
        return [cluster.idle(trial.sizes.idle_window_s) | cluster.lag_age(LAG_WINDOW_S)]


def _simulate(trial):
    """Measures the controller and the planners of 300 brokers, without running a server."""
    brokers, partitions = 300, 100 * trial.sizes.many_partitions

    def output_of(program, *arguments):
        return json.loads(run([ROOT / "build/bin" / program, *arguments], LONG_S)[1])

    image = output_of("dohle-image-load", partitions, 100, brokers)
    balance = output_of("dohle-balance-bench", partitions, brokers, "batches")
    return [
        {
            **image,
            "image_mib": image["bytes_per_partition"] * partitions / MIB,
            "roll_cpu_s": output_of("dohle-balance-bench", partitions, brokers, "roll")["cpu_s"],
            "balance_cpu_s": balance["cpu_s"],
            "next_batch_cpu_s": balance["next_cpu_s"],
            "balance_mib": balance["resident_mib"],
        }
    ]


BENCHMARKS = [
    Benchmark(
        "simulated-cluster",
        _simulate,
        "large-clusters",
        [
            Row("Memory of the metadata on each node", "image_mib", "MiB"),
            Row("A node loads the metadata from a snapshot", "replay_s", "s"),
            Row("The controller elects new leaders for a failed broker", "fence_ms", "ms"),
            Row("A node applies that change to its metadata", "apply_ms", "ms"),
            Row("The controller checks a restart permit", "permit_ms", "ms"),
            Row("The operator plans a wave of a rolling restart", "roll_cpu_s", "CPU-s"),
            Row("The operator plans the growth from 270 to 300 brokers", "balance_cpu_s", "CPU-s"),
            Row("The operator plans each further batch of moves", "next_batch_cpu_s", "CPU-s"),
            Row("Resident memory for the plan of a growth", "balance_mib", "MiB"),
        ],
        servers=("dohle",),
        slow=True,
    ),
    Benchmark(
        "curve-brokers",
        _curve,
        "large-clusters",
        [
            Row("CPU of an idle broker", "broker_millicores", "millicores"),
            Row("CPU of the busiest broker", "busiest_millicores", "millicores"),
            Row("Memory of a broker", "broker_mib", "MiB"),
            Row("CPU of the operator", "operator_millicores", "millicores"),
            Row("Memory of the operator", "operator_mib", "MiB"),
            Row("Size of a scrape", "scrape_mb", "MB"),
            Row("Time of a scrape", "scrape_ms", "ms"),
            Row("Greatest age of the lag", "lag_age_s", "s"),
            Row("Largest status", "status_kib", "KiB"),
            Row("Failover", "failover_ms", "ms"),
            Row("Rolling restart", "roll_s", "s"),
        ],
        servers=("dohle",),
        slow=True,
        axis="Brokers",
    ),
    Benchmark(
        "growth",
        _growth,
        "large-clusters",
        [
            Row("Growth from 3 to 4 brokers", "small_s", "s"),
            Row("Growth from 30 to 40 brokers", "large_s", "s"),
            Row("Ratio of the two growths", "ratio", "times", limit=2),
            *_cost_rows("growth from 3 to 4 brokers", "growth from 30 to 40 brokers"),
        ],
        servers=("dohle",),
        slow=True,
    ),
    Benchmark(
        "overloaded-growth",
        _overloaded_growth,
        "large-clusters",
        [
            Row("Growth from 60 to 80 brokers, which overloads two cores", "grow_s", "s"),
            Row("Elections of the quorum during that growth", "elections", ""),
        ],
        servers=("dohle",),
        slow=True,
    ),
    Benchmark(
        "zone-restart",
        _zone_restart,
        "large-clusters",
        [
            Row("Rolling restart of 3 brokers in three zones", "small_s", "s"),
            Row("Rolling restart of 60 brokers in three zones", "large_s", "s"),
            Row("Ratio of the two restarts", "ratio", "times", limit=3),
            *_cost_rows("restart of 3 brokers", "restart of 60 brokers"),
        ],
        servers=("dohle",),
        slow=True,
    ),
    Benchmark(
        "scattered-replicas",
        _scattered,
        "large-clusters",
        [
            Row(
                "60 brokers that all replicate from each other: CPU of an idle broker",
                "broker_millicores",
                "millicores",
            ),
            Row("Scattered replicas: memory of a broker", "broker_mib", "MiB"),
            Row("Scattered replicas: greatest age of the lag", "lag_age_s", "s", limit=15),
        ],
        servers=("dohle",),
        slow=True,
    ),
]
