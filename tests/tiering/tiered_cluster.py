"""Runs three brokers with an object store, and follows the records of their topics."""

import math
import time

from harness import packages
from harness.cluster import Cluster, combined
from harness.process import run
from harness.scenario import equal, eventually

START, NEWEST, LOCAL_START, LAST_TIERED = -2, -3, -4, -5  # The special timestamps of ListOffsets.
KAFKA_STORAGE_ERROR = 56
RECORDS_PER_SEGMENT = 65  # No segment has more records with the settings below.

# These settings make tiering visible with few records and within seconds.
PROMPT = {
    "dohle.object.storage.segment.bytes": 65536,
    "dohle.object.storage.delete.delay.ms": 2000,
    "remote.log.manager.task.interval.ms": 200,
    "log.initial.task.delay.ms": 0,
    "log.retention.check.interval.ms": 200,
    "log.local.retention.bytes": 1,
}


class TieredCluster(Cluster):
    """Controls the nodes 1, 2 and 3. `store` comes from object_stores.py."""

    def __init__(self, directory, store, settings=PROMPT):
        super().__init__(directory, combined(), overrides=store.properties() | settings)
        self.store = store

    def topic(self, name, configs=None, replicas=(1, 2, 3), tiered=True):
        """Creates a topic with one partition. Unless `tiered` is true, it lacks remote.storage.enable."""
        configs = ({"remote.storage.enable": "true"} if tiered else {}) | (configs or {})
        return Topic(self.create_topic(name, 1, assignment={0: list(replicas)}, configs=configs), name)

    def metric(self, name, label=""):
        """Returns the sum of the samples whose labels contain `label`, from all running brokers."""
        return sum(value for value in self.samples(name, label) if not math.isnan(value))

    def await_problem(self, kind):
        eventually(
            lambda: self.metric("dohle_object_storage_problem", f'kind="{kind}"'), f"{kind} is reported"
        )

    def roll(self, settings):
        """Restarts one node at a time with further settings. A value of None removes a setting."""
        self.overrides |= settings
        for node in self.brokers():
            self.restart(node)
            self.await_whole()


class Topic:
    """Represents a topic whose only partition has the numbers below `count` (see numbered_client.py)."""

    def __init__(self, cluster, name):
        self.cluster, self.name, self.count = cluster, name, 0
        self.origin_ms = int(time.time() - 600) * 1000

    def client(self, *words):
        """Returns a command line of numbered_client.py."""
        python = packages.python_venv(packages.ROOT / "tests/interop/clients/python/requirements.txt")
        script = packages.ROOT / "tests/tiering/numbered_client.py"
        return [python, script, self.cluster.serving_bootstrap, self.name, *map(str, words)]

    def produce(self, count=500):
        run(self.client("produce", self.count, self.count + count, self.origin_ms))
        self.count += count
        return self

    def transact(self, count=600):
        """Fills an empty topic with transactions, of which only those with even numbers are committed."""
        run(self.client("transact", count))
        self.count = count
        return self

    def read(self, offset=0, read_committed=True):
        return [int(line) for line in run(self.client("consume", offset, int(read_committed)))[1].split()]

    def check_records(self, first=0):
        numbers = self.read(first)
        for offset, number in enumerate(numbers, first):
            equal(offset, number, f"the next record of {self.name}")
        equal(self.count, first + len(numbers), f"the end of the records of {self.name}")

    def leader(self):
        return eventually(lambda: self.cluster.state.leader(self.name), f"{self.name} has a leader")

    def offset(self, timestamp, node=None):
        """Returns the result of ListOffsets from the replica on `node`, or from the leader."""
        topics = [{"name": self.name, "partitions": [{"partitionIndex": 0, "timestamp": timestamp}]}]
        body = {"replicaId": -2 if node else -1, "topics": topics}
        found = self.cluster.state.ask(node or self.leader(), "ListOffsets", 9, body)["topics"][0][
            "partitions"
        ][0]
        equal(0, found["errorCode"], f"the error of ListOffsets {timestamp}")
        return found["offset"]

    def await_remote(self):
        """Waits until every running replica has dropped all segments but the newest."""
        for node_id in self.cluster.state.partitions(self.name)[0].replicas:
            node = self.cluster.nodes[node_id]
            eventually(
                lambda n=node: (
                    not n.serves() or (self.offset(LOCAL_START, n) > 0 and len(self.segments(n)) == 1)
                ),
                f"node {node_id} has dropped the closed segments of {self.name}",
            )
        return self

    def segments(self, node):
        return sorted(node.partition_directory(self.name, 0).glob("*.log"))

    def await_unreadable(self, offset=0):
        """Waits for the retriable error. Any records or any other error fail the test."""

        def response():
            found = self.cluster.state.fetch(self.leader(), self.name, 0, offset)
            return (found["errorCode"] or found["records"]) and found

        equal(
            KAFKA_STORAGE_ERROR,
            eventually(response, "a fetch has a result")["errorCode"],
            "the error of Fetch",
        )

    def describe(self):
        return self.cluster.dohle.json("topic", "describe", self.name)

    def configs(self):
        return {row["setting"]: row["value"] for row in self.describe()["configs"]}

    def alter(self, *settings, **options):
        words = [word for setting in settings for word in ("--config", setting)]
        return self.cluster.dohle.run("topic", "alter", self.name, "--yes", *words, **options)

    def prefix(self):
        """Returns the start of the keys of this topic's objects."""
        return f"chunks/{self.describe()['topics'][0]['id']}/"

    def reassign(self, replicas):
        topics = [{"name": self.name, "partitions": [{"partitionIndex": 0, "replicas": replicas}]}]
        response = self.cluster.state.ask(self.leader(), "AlterPartitionReassignments", 0, {"topics": topics})
        equal(0, response["responses"][0]["partitions"][0]["errorCode"], "the error of the reassignment")
