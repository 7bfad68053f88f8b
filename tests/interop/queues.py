"""Runs a share group (KIP-932) on a Ground, and checks its history. Each member is a process."""

import collections

from harness import packages
from harness.process import PATIENCE, Child
from harness.scenario import check, equal, eventually
from harness.share_consumer import ShareConsumer
from interop import drivers, jvm
from interop.group_members import Member

# Maps the name of each client to a function that returns the command of its member.
CLIENTS = {
    "java": lambda: jvm.command("ShareMember", options=["-Xmx64m"]),
    "franz_go": lambda: [packages.go_program(drivers.CLIENTS / "go"), "share-member"],
}
PARTITIONS = 3
# A client reports a record only when the application polls it, which can be after its lock has ended.
_REPORT_DELAY_US = 1_000_000 * PATIENCE


class Queue:
    """Controls a new share group, its topic and a producer. As a context manager, it kills them on exit."""

    def __init__(self, ground, hint, records_per_s=60):
        self.ground, self.members = ground, []
        self.id = self.topic = ground.topic(hint, PARTITIONS)
        self._admin = ShareConsumer(ground.cluster.bootstrap, self.id, [self.topic])
        self._admin.configure(auto_offset_reset="earliest")
        self._producer = ground.stream("librdkafka", self.topic, PARTITIONS, group=None, rate=records_per_s)
        ground.streams.remove(self._producer)  # Ground.settle() must not wait for this producer.

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._admin.disconnect()
        for process in (*(member.child for member in self.members), self._producer):
            process.kill()

    def join(self, client):
        """Starts a member and returns it without waiting."""
        name = f"{self.id}.{client}.{len(self.members)}"
        command = [*CLIENTS[client](), self.ground.cluster.bootstrap, self.id, self.topic]
        self.members.append(Member(name, client, Child(command, self.ground.directory / f"{name}.log")))
        return self.members[-1]

    def _times(self, *kinds):
        """Returns {(partition, offset): times in microseconds} of the lines of these kinds."""
        found = collections.defaultdict(list)
        for member in self.members:
            for words in (line.split() for line in list(member.child.lines) if line.startswith(kinds)):
                found[int(words[2]), int(words[3])].append(int(words[1]))
        return found

    def _ends(self):
        return eventually(
            lambda: [self.ground.state.high_watermark(self.topic, p) for p in range(PARTITIONS)],
            "all leaders respond",
        )

    def await_progress(self, what, timeout_s=90):
        """Waits until every active member, and every partition, has new confirmed acknowledgements."""
        ends = self._ends()
        before = {member: member.count("confirmed") for member in self.members if member.active}

        def advanced():
            idle = [member.name for member, count in before.items() if member.count("confirmed") == count]
            check(not idle, f"{idle} have acknowledged nothing")
            return len({p for p, offset in self._times("confirmed") if offset >= ends[p] + 10}) == PARTITIONS

        eventually(advanced, f"{self.id} makes progress {what}", timeout_s, 0.25)

    def finish(self, allow_repeats=False):
        """Stops the producer and the members, and checks the whole history.

        Without `allow_repeats`, each record must have been accepted exactly once and without an error.
        """
        self._producer.drain()
        ends = self._ends()
        eventually(
            lambda: [lag for _, lag in self._admin.offsets().values()] == [0] * PARTITIONS, "the lag is 0", 90
        )
        for member in self.members:
            if member.active:
                member.leave()
        self.ground.cluster.check_alive()
        accepted, read = self._times("accepted"), self._times("accepted", "released")
        places = {(p, offset) for p, end in enumerate(ends) for offset in range(end)}
        equal([], sorted(places - set(accepted)), "the records that no member has accepted")
        late = [
            place
            for place, times in self._times("confirmed").items()
            if max(read[place]) > min(times) + _REPORT_DELAY_US
        ]
        equal([], late, "the records that were delivered after a confirmed acknowledgement")
        repeats = sum(len(times) - 1 for times in accepted.values())
        errors = sum(member.count("error") for member in self.members)
        print(f"{self.id}: {len(places)} records, {repeats} repeats, {errors} errors")
        if not allow_repeats:
            equal((0, 0), (repeats, errors), "the numbers of repeats and errors")
