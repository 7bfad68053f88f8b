"""Runs a consumer group of real clients on a Ground, and checks its history. Each member is a process."""

import collections
import json
import re
import signal
import time

from harness import group_history, packages
from harness.process import Child
from harness.scenario import check, equal, eventually
from interop import drivers, jvm, tools

# Maps the name of each client to a function that returns the command of its group member.
CLIENTS = {
    "java": lambda: jvm.command("GroupMember", options=["-Xmx64m"]),
    "librdkafka": lambda: drivers.python_command("group_member"),
    "franz_go": lambda: [packages.go_program(drivers.CLIENTS / "go"), "group-member"],
}
RECORDS_PER_S = 60
_OFFSETS_TOPIC = "__consumer_offsets"
_DUMPED_COMMIT = re.compile(r'key: (\{"type":"1",.*) payload: (\{.*)')


class Member:
    """Controls the process of one member. Its events remain available after the process has exited."""

    def __init__(self, name, client, child):
        self.name, self.client, self.child = name, client, child
        self.active = True  # Whether the member should own partitions.
        self._expulsions = []

    def events(self):
        return group_history.parse(self.name, list(self.child.lines)) + self._expulsions

    def count(self, *kinds):
        """Returns the number of lines that start with one of the words `kinds`."""
        return sum(line.startswith(kinds) for line in list(self.child.lines))

    def leave(self):
        self.active = False
        self.child.process.stdin.close()
        equal(0, self.child.finish(), f"the exit code of {self.name}, whose log is {self.child.log_path}")

    def kill(self):
        self.child.kill()
        self._expel()

    def pause(self, until_expelled=False):
        self.child.process.send_signal(signal.SIGSTOP)
        if until_expelled:
            self._expel()

    def resume(self):
        self.child.process.send_signal(signal.SIGCONT)
        self.active = True

    def _expel(self):
        self.active = False
        self._expulsions.append(
            group_history.Event(time.time_ns() // 1000, self.name, group_history.EXPELLED)
        )


class Group:
    """Controls a new group and the producers of its topics. As a context manager, it kills them on exit."""

    def __init__(self, ground, hint, partitions=12):
        self.ground = ground
        self.members = []
        self._partitions = []  # The (topic, index) pairs that the group must read.
        self._producers = []
        self.id = self.topic = self.add_topic(hint, partitions)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in (*(member.child for member in self.members), *self._producers):
            process.kill()

    def add_topic(self, hint, partitions):
        """Creates a topic that the group must read, starts a producer for it, and returns its name."""
        topic = self.ground.topic(hint, partitions)
        self._partitions += [(topic, index) for index in range(partitions)]
        self._producers.append(
            self.ground.stream("librdkafka", topic, partitions, group=None, rate=RECORDS_PER_S)
        )
        self.ground.streams.remove(self._producers[-1])  # Ground.settle() must not wait for this producer.
        return topic

    def join(self, client, protocol="consumer", pattern=None, instance_id=None):
        """Starts a member and returns it without waiting.

        `protocol` is "consumer", "eager" or "cooperative".
        """
        name = f"{self.id}.{client}.{len(self.members)}"
        words = [
            self.ground.cluster.bootstrap,
            self.id,
            protocol,
            pattern or self.topic,
            *filter(None, [instance_id]),
        ]
        self.members.append(
            Member(name, client, Child([*CLIENTS[client](), *words], self.ground.directory / f"{name}.log"))
        )
        return self.members[-1]

    def events(self):
        # Only the events before this time are used, because the members keep printing while their lines are
        # collected.
        now_us = time.time_ns() // 1000
        return [event for member in self.members for event in member.events() if event.time_us <= now_us]

    def owners(self):
        """Returns {(topic, index): name of the member} according to the members."""
        return group_history.owners(self.events())

    def coordinator(self):
        """Returns the Node that coordinates the group."""
        return eventually(
            lambda: self.ground.state.group_coordinator(self.id), f"{self.id} has a coordinator"
        )

    def describe(self):
        """Returns the group's entry in a ConsumerGroupDescribe response, or None if it is a classic group."""

        def attempt():
            group = self.ground.state.ask(
                self.coordinator(), "ConsumerGroupDescribe", 1, {"groupIds": [self.id]}
            )["groups"][0]
            # 69 is GROUP_ID_NOT_FOUND.
            check(group["errorCode"] in (0, 69), f"ConsumerGroupDescribe: error {group['errorCode']}")
            return group

        group = eventually(attempt, f"the coordinator describes {self.id}")
        return None if group["errorCode"] else group

    def _is_balanced(self):
        owners = self.owners()
        shares = collections.Counter({member.name: 0 for member in self.members if member.active})
        shares.update(owners.values())
        check(
            set(owners) == set(self._partitions) and 0 < min(shares.values()) >= max(shares.values()) - 1,
            f"the members own {dict(shares)} of {len(self._partitions)} partitions",
        )
        return True

    def await_balance(self, what, timeout_s=30):
        """Waits until the active members share all partitions evenly, and then until each partition makes
        progress.
        """
        eventually(self._is_balanced, f"the group is balanced {what}", timeout_s, 0.25)
        self._await_commits(self._ends(), 1, what)

    def await_load(self, seconds):
        """Waits until the first producer has written the records of this many seconds."""
        wanted = self._producers[0].count("acked") + seconds * RECORDS_PER_S
        eventually(
            lambda: self._producers[0].count("acked") >= wanted, "the producer continues", 2 * seconds + 30
        )

    def _ends(self):
        return eventually(
            lambda: {place: self.ground.state.high_watermark(*place) for place in self._partitions},
            "all leaders respond",
        )

    def _await_commits(self, ends, beyond, what):
        for place, end in ends.items():
            eventually(
                lambda p=place, e=end: self.ground.state.committed_offset(self.id, *p) >= e + beyond,
                f"the group commits the offset {end + beyond} of {place} {what}",
            )

    def _stored_commits(self):
        """Returns the group's commits in the coordinator's log.

        Apache's tool must be able to decode all records.
        """
        directory = self.coordinator().partition_directory(_OFFSETS_TOPIC, self._offsets_partition())
        text = self.ground.tools.call(
            tools.DUMP, "--offsets-decoder", "--files", ",".join(map(str, sorted(directory.glob("*.log"))))
        )
        check(
            not re.search("Error at offset|Unknown record", text),
            f"DumpLogSegments cannot decode a record in {directory}",
        )
        records = (
            (json.loads(key)["data"], json.loads(value)["data"])
            for key, value in _DUMPED_COMMIT.findall(text)
        )
        return [
            ((key["topic"], key["partition"]), value["offset"])
            for key, value in records
            if key["group"] == self.id
        ]

    def _offsets_partition(self):
        code = 0
        for character in self.id:  # This is Java's String.hashCode().
            code = (31 * code + ord(character) + 2**31) % 2**32 - 2**31
        return abs(code) % len(self.ground.state.partitions(_OFFSETS_TOPIC))

    def finish(self, allow_repeats=False):
        """Stops the producers and the members, and checks the whole history.

        Without `allow_repeats`, the group must have read each record exactly once, and no member may have
        lost a partition.
        """
        for producer in self._producers:
            producer.drain()
        ends = self._ends()
        self._await_commits(ends, 0, "at the end")
        for member in self.members:
            if member.active:
                member.leave()
        self.ground.cluster.check_alive()
        events = self.events()
        group_history.owners(events)
        group_history.check_reads(events, ends, allow_repeats)
        group_history.check_commits(self._stored_commits(), ends)
        if not allow_repeats:
            equal(
                [],
                [event for event in events if event.kind == "lost"],
                "the partitions that were lost instead of revoked",
            )
