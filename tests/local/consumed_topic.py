"""Provides a topic whose consumer groups use default settings, for the scenarios that add partitions."""

import collections
import itertools
import json
import os

from harness import java
from harness.process import Child, run
from harness.scenario import check, equal, eventually
from harness.world import CLIENTS, topic
from interop import tools
from local.world import LONG


class ConsumedTopic:
    """Runs consumer groups on a topic, and tracks which records were produced and which each group
    has read.
    """

    def __init__(self, world, name, bootstrap=None):
        self.world, self.name, self.bootstrap = world, name, bootstrap or world.bootstrap
        self.produced = set()
        # All consumers of each group, including the stopped ones.
        self._members = collections.defaultdict(list)

    def close(self):
        for consumer in itertools.chain(*self._members.values()):
            consumer.kill()

    def start(self, group, mode="subscribe", protocol="classic"):
        argv = [self.world.python, CLIENTS / "default_consumer.py", self.bootstrap, self.name, group, mode]
        self._members[group].append(
            Child(
                argv,
                self.world.scratch / f"{self.name}.{group}.err",
                env={**os.environ, "GROUP_PROTOCOL": protocol},
            )
        )

    def start_java(self, group):
        target = ["--bootstrap-server", self.bootstrap, "--topic", self.name, "--group", group]
        argv = [*java.with_kafka(options=["-Xmx128m"]), tools.CONSOLE_CONSUMER, *target]
        self._members[group].append(Child(argv, self.world.scratch / f"{self.name}.{group}.err"))

    def stop(self, group):
        """Stops the newest member of the group."""
        consumer = self._members[group][-1]
        consumer.process.stdin.close()
        equal(0, consumer.finish(), f"the exit code of the consumer of group {group}")

    def await_positions(self, group, partitions):
        """Waits until the newest member has reached the end of the first `partitions` partitions."""
        ends = {f"end of partition {p}" for p in range(partitions)}
        self._members[group][-1].wait_for(
            lambda lines: ends <= set(lines),
            f"group {group} reaches the end of {partitions} partitions",
            LONG,
        )

    def read_by(self, group):
        return [
            line for member in self._members[group] for line in member.lines if not line.startswith("end of")
        ]

    def await_all_read(self, group, expected=None):
        expected = self.produced if expected is None else expected

        def complete():
            missing = expected - set(self.read_by(group))
            check(
                not missing,
                f"{len(missing)} of {len(expected)} records are missing, for example {sorted(missing)[:5]}",
            )
            return True

        eventually(complete, f"group {group} reads every record", LONG)

    def produce(self, partitions):
        """Produces ten records to each of the partitions, and returns their values."""
        before = set(self.produced)
        for partition in partitions:
            values = [f"p{partition}-{len(self.produced) + i}" for i in range(10)]
            eventually(lambda: partition < len(self.leaders()), f"partition {partition} exists", LONG)
            run(
                ["kcat", "-b", self.bootstrap, "-P", "-t", self.name, "-p", partition],
                stdin="\n".join(values),
            )
            self.produced.update(values)
        return self.produced - before

    def leaders(self):
        listed = json.loads(run(["kcat", "-b", self.bootstrap, "-L", "-J", "-t", self.name])[1])
        return [p["leader"] for p in listed["topics"][0]["partitions"]]

    def apply(self, **spec):
        self.world.write(f"{self.name}.yaml", topic(self.name, **spec))

    def await_partitions(self, count):
        self.world.until(
            "Topic",
            self.name,
            lambda t: t.get("status", {}).get("partitions") == count,
            f"{count} partitions",
            LONG,
        )

    def warnings(self):
        return [
            e["note"]
            for e in self.world.objects("Event")
            if e["regarding"]["name"] == self.name and e["reason"] == "ConsumerGroupsAtRisk"
        ]
