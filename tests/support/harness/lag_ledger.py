"""Drives real clients and records what they did, so that a test knows the true lag without asking the code
under test.
"""

import collections
import json
import re
import time
import urllib.request

from . import packages
from .process import PATIENCE, Child, Failure
from .scenario import check, equal

CLIENTS = packages.ROOT / "tests/interop/clients/python"
ARRIVAL_ERROR_S = 2 * PATIENCE  # A client learns of an arrival only through the acknowledgement.

Sample = collections.namedtuple("Sample", "name labels value")


def scrape(*addresses):
    """Returns the samples of all these metrics pages whose names start with kafka_ or dohle_."""
    samples = []
    for address in addresses:
        try:
            with urllib.request.urlopen(f"http://{address}/metrics", timeout=10 * PATIENCE) as response:
                text = response.read().decode()
        except OSError as error:
            raise Failure(f"cannot scrape {address}: {error}") from None
        for name, labels, value in re.findall(
            r"^((?:kafka|dohle)_(?!network)\w+)(?:\{(.*)\})? (\S+)$", text, re.MULTILINE
        ):
            samples.append(Sample(name, dict(re.findall(r'(\w+)="([^"]*)"', labels)), float(value)))
    return samples


def by_labels(samples, name, *labels):
    """Maps the values of `labels` to the value of the sample.

    Fails if two sources publish the same series.
    """
    found = {}
    for sample in samples:
        if sample.name == name:
            key = tuple(
                int(sample.labels[label]) if label == "partition" else sample.labels.get(label)
                for label in labels
            )
            check(key not in found, f"{name} is published twice for {key}")
            found[key] = sample.value
    return found


def same_series(expected, actual, what):
    """Compares two dictionaries of series, and reports only the differences."""
    wrong = [
        f"{key}: expected {expected.get(key)}, got {actual.get(key)}"
        for key in sorted({*expected, *actual})
        if expected.get(key) != actual.get(key)
    ]
    check(not wrong, f"{what}: {'; '.join(wrong[:20])}")


class Ledger:
    def __init__(self, bootstrap, log_path):
        self.clients = Child(
            [packages.python_venv(CLIENTS / "requirements.txt"), CLIENTS / "lag_clients.py", bootstrap],
            log_path,
        )
        self.arrivals = {}  # For each topic and partition, the arrival times in ms, indexed by offset.
        self.starts = collections.defaultdict(int)  # The log start offset of each (topic, partition).
        self.committed = {}  # The committed offset of each (group, topic, partition).
        self.subscribed = {}  # The topic of each group that has a member.
        # True if arrival times may have been lost or not observed, so that the lag in seconds is a lower
        # bound.
        self.lower_bounds = False

    def close(self):
        self.clients.kill()

    def call(self, *command):
        """Runs a method of lag_clients.py and returns its result."""
        self.clients.send(json.dumps(command))
        while (line := self.clients.next_line(150)) is not None:
            if "result" in (message := json.loads(line)):
                return message["result"]
        raise Failure(f"the clients ended during {command[0]}\n{self.clients.log_tail()}")

    def stream_counts(self):
        """Returns the history of the counts of the stream, as dictionaries with time, written and read."""
        return [json.loads(line) for line in list(self.clients.lines) if line.startswith('{"time"')]

    def set_partitions(self, topic, count):
        partitions = self.arrivals.setdefault(topic, [])
        partitions += [[] for _ in range(count - len(partitions))]

    def produce(self, topic, rng):
        """Writes a few records to each partition. Their timestamps are up to ten minutes old."""
        now_ms = int(time.time() * 1000)
        records = []
        for partition in range(len(self.arrivals[topic])):
            ages_ms = sorted((rng.randrange(600_000) for _ in range(rng.randint(2, 40))), reverse=True)
            records += [[partition, now_ms - age_ms, rng.choice([10, 10, 2000])] for age_ms in ages_ms]
        for partition, offset, arrival_ms in self.call(
            "produce", topic, records, rng.choice(["none", "gzip", "lz4", "zstd"])
        ):
            equal(len(self.arrivals[topic][partition]), offset, "the offset of an acknowledged record")
            self.arrivals[topic][partition].append(arrival_ms)

    def position(self, group, topic, partition):
        return max(self.committed.get((group, topic, partition), 0), self.starts[topic, partition])

    def consume(self, group, topic, partition, rng):
        """Reads and commits some of the unread records of a partition."""
        position = self.position(group, topic, partition)
        unread = len(self.arrivals[topic][partition]) - position
        if unread:
            count = rng.choice([unread, rng.randint(1, unread), rng.randint(1, unread)])
            equal(
                position + count, self.call("consume", group, topic, partition, count), "the committed offset"
            )
            self.committed[group, topic, partition] = position + count

    def join(self, group, topic, protocol="classic"):
        self.call("join", group, topic, protocol, "earliest")
        self.subscribed[group] = topic

    def delete_group(self, group):
        if self.subscribed.pop(group, None):
            self.call("leave", group)
        self.call("delete_group", group)
        self.committed = {key: offset for key, offset in self.committed.items() if key[0] != group}

    def delete_topic(self, topic):
        self.call("delete_topic", topic)
        for partition in range(len(self.arrivals.pop(topic))):
            self.starts.pop((topic, partition), None)
        self.committed = {key: offset for key, offset in self.committed.items() if key[1] != topic}

    def consumed(self):
        """Returns each (group, topic) that must have a lag."""
        return {key[:2] for key in self.committed} | set(self.subscribed.items())

    def lags(self):
        """Maps each (group, topic, partition) to its unread records and the time of the oldest one, which may
        be None.
        """
        lags = {}
        for group, topic in self.consumed():
            for partition, arrivals in enumerate(self.arrivals[topic]):
                unread = arrivals[self.position(group, topic, partition) :]
                lags[group, topic, partition] = len(unread), unread[0] / 1000 if unread else None
        return lags

    def sums(self):
        """Maps each (group, topic) to its unread records and the time of the oldest one, which may
        be None.
        """
        lags = collections.defaultdict(list)
        for key, lag in self.lags().items():
            lags[key[:2]].append(lag)
        return {
            key: (sum(n for n, _ in parts), min((t for _, t in parts if t), default=None))
            for key, parts in lags.items()
        }

    def check_series(self, *addresses, age_s=0):
        """Fails unless these pages together publish each kafka_exporter series once, with its true value.

        `age_s` is the time by which the measurement may precede the scrape."""
        began = time.time() - age_s
        samples = scrape(*addresses)
        ended = time.time()
        lags, sums = self.lags(), self.sums()

        def series(name, *labels):
            return by_labels(samples, f"kafka_consumergroup_{name}", "consumergroup", *labels)

        same_series(
            {key: n for key, (n, _) in lags.items()},
            series("lag", "topic", "partition"),
            "kafka_consumergroup_lag",
        )
        same_series(
            {key: n for key, (n, _) in sums.items()},
            series("lag_sum", "topic"),
            "kafka_consumergroup_lag_sum",
        )
        same_series(
            self.committed,
            series("current_offset", "topic", "partition"),
            "kafka_consumergroup_current_offset",
        )
        same_series(
            {key: sum(n for k, n in self.committed.items() if k[:2] == key) for key in sums},
            series("current_offset_sum", "topic"),
            "kafka_consumergroup_current_offset_sum",
        )
        members = {group: n for (group,), n in series("members").items()}
        same_series(
            {group: 1 for group in self.subscribed},
            {group: n for group, n in members.items() if n},
            "kafka_consumergroup_members",
        )
        check(
            {group for group, _ in sums} <= members.keys(),
            f"kafka_consumergroup_members lacks a group: {members}",
        )
        if not self.lower_bounds:
            stale = by_labels(samples, "dohle_consumergroup_stale_partitions", "consumergroup", "topic")
            same_series({key: 0 for key in sums}, stale, "stale partitions")
        offsets = {
            name: by_labels(samples, f"kafka_topic_partition_{name}_offset", "topic", "partition")
            for name in ("oldest", "current")
        }
        for topic, partitions in self.arrivals.items():
            for partition, arrivals in enumerate(partitions):
                equal(
                    (self.starts[topic, partition], len(arrivals)),
                    tuple(found.get((topic, partition)) for found in offsets.values()),
                    f"the oldest and the current offset of {topic}-{partition}",
                )
        seconds = series("lag_seconds", "topic", "partition")
        equal(lags.keys(), seconds.keys(), "the series of kafka_consumergroup_lag_seconds")
        for key, (_, oldest) in lags.items():
            self.check_age(seconds[key], oldest, began, ended, f"kafka_consumergroup_lag_seconds of {key}")

    def check_age(self, seconds, oldest, earliest, latest, what):
        """Fails unless `seconds` is the time since `oldest`, as measured between `earliest` and `latest`."""
        low = high = 0
        if oldest is not None:
            low = max(0.001, 0 if self.lower_bounds else earliest - oldest - ARRIVAL_ERROR_S)
            high = latest - oldest + ARRIVAL_ERROR_S
        check(low <= seconds <= high, f"{what}: expected {low:.2f} to {high:.2f} s, got {seconds}")
