"""Runs the counted load of the scenarios, and compares its history with the final contents of the logs.

The checks detect lost records, duplicated or reordered records, records that were never sent, reads that
contradict the log, records that a consumer skipped, and committed offsets that moved backwards. "Streams" in
tests/interop/clients/README.md describes the output of a stream client.
"""

import collections

from . import packages
from .process import Child, Failure, run
from .scenario import check, equal, eventually

Ack = collections.namedtuple("Ack", "partition offset value sent_us acked_us")


def librdkafka(properties=None):
    """Returns the command of the stream client that uses librdkafka, with further client properties."""
    clients = packages.ROOT / "tests/interop/clients/python"
    return configured([packages.python_venv(clients / "requirements.txt"), clients / "stream.py"], properties)


def configured(argv, properties):
    """Returns the command `argv` of any stream client with further client properties."""
    text = " ".join(f"{key}={value}" for key, value in (properties or {}).items())
    return ["env", f"CLIENT_PROPERTIES={text}", *argv] if text else argv


class Stream:
    """Runs a stream client and parses its output, which remains available after the client has exited.

    `argv` is the command that starts the client, without the stream's arguments. `rate` is in records per
    second. `hasty` selects short client timeouts.
    """

    def __init__(
        self,
        argv,
        bootstrap,
        topic,
        partitions,
        name,
        log_path,
        rate=100,
        group=None,
        idempotent=True,
        hasty=False,
    ):
        self.name, self.topic, self.partitions, self.group, self.idempotent = (
            name,
            topic,
            partitions,
            group,
            idempotent,
        )
        words = [
            bootstrap,
            topic,
            partitions,
            name,
            rate,
            group or "-",
            "idempotent" if idempotent else "plain",
            "hasty" if hasty else "default",
        ]
        self.child = Child([*argv, *words], log_path)
        self._seen, self._counts = 0, collections.Counter()

    def count(self, word, partition=None):
        """Counts the output lines so far that start with `word`, optionally for one partition."""
        lines = self.child.lines
        end = len(lines)
        for line in lines[self._seen : end]:
            first, _, rest = line.partition(" ")
            self._counts[first] += 1
            self._counts[first, rest.partition(" ")[0]] += 1
        self._seen = end
        return self._counts[word] if partition is None else self._counts[word, str(partition)]

    def await_progress(self, what, timeout_s=60):
        """Waits for new acknowledgements in every partition.

        With a group, it also waits for new reads and commits.
        """
        goals = [("acked", 10), ("read", 10), ("committed", 1)] if self.group else [("acked", 10)]
        wanted = {
            (word, p): self.count(word, p) + more for word, more in goals for p in range(self.partitions)
        }

        def missing():
            return {goal: self.count(*goal) for goal, least in wanted.items() if self.count(*goal) < least}

        try:
            self.child.wait_for(lambda _: not missing(), f"progress {what}", timeout_s)
        except Failure as failure:
            raise Failure(
                f"{self.name}: no progress {what}: expected {wanted}, got {missing()}\n{failure}"
            ) from None

    def drain(self, timeout_s=120):
        """Stops producing, and waits until every record has been acknowledged or rejected."""
        self.child.send("drain")
        self.child.wait_for(
            lambda _: self.count("drained"),
            f"{self.name}: every sent record is acknowledged or has failed",
            timeout_s,
        )

    def end(self, timeout_s=60):
        self.child.process.stdin.close()
        self.child.wait_for(lambda lines: lines and lines[-1] == "ended", f"{self.name} ends", timeout_s)
        self.child.finish()

    def kill(self):
        self.child.kill()

    def _of(self, word):
        return [line.split(" ")[1:] for line in self.child.lines if line.startswith(word + " ")]

    def acks(self):
        return [Ack(int(p), int(o), v, int(s), int(a)) for p, o, v, s, a in self._of("acked")]

    def refused(self):
        return [" ".join(words) for words in self._of("refused")]

    def errors(self):
        """Returns the output lines that report a rejected record, a failed read or a failed commit."""
        return [line for line in self.child.lines if line.startswith(("refused ", "unread ", "uncommitted "))]

    def sent(self):
        """Returns the number of records sent, whose values count up from NAME-0. Call drain() first."""
        return int(self._of("drained")[0][0])

    def commits(self):
        """Returns the offset of the latest successful commit of each partition."""
        return {int(p): int(o) for p, o in self._of("committed")}

    def positions_read(self):
        return {(int(p), int(o)) for p, o, *_ in self._of("read")}

    def reads(self):
        """Returns the partition of each record that the consumer has read, and the time in microseconds."""
        return [(int(p), int(read_us)) for p, _, _, read_us in self._of("read")]


def longest_gap_ms(acks, from_us=0):
    """Returns the longest interval between two acknowledgements, which is the outage that the producer saw.

    Intervals that end before `from_us` are ignored.
    """
    times = sorted(ack.acked_us for ack in acks)
    gaps = [after - before for before, after in zip(times, times[1:]) if after >= from_us]
    return max(gaps, default=0) / 1000


def read_logs(bootstrap, topic, partitions, properties=None, timeout_s=120, launcher=()):
    """Reads the whole topic with kcat, and returns {partition: [(offset, value)]}.

    `launcher` holds the words that precede kcat on the command line.
    """
    settings = [f"-X{key}={value}" for key, value in {"check.crcs": "true", **(properties or {})}.items()]
    words = ["-b", bootstrap, "-m", 20, *settings, "-C", "-t", topic, "-e", "-q", "-f", "%p %o %s\n"]
    logs = {partition: [] for partition in range(partitions)}
    for line in run([*launcher, packages.command("kcat", "kcat"), *words], timeout_s)[1].splitlines():
        partition, offset, value = line.split(" ")
        logs[int(partition)].append((int(offset), value))
    return logs


def finish(streams, read, timeout_s=60, repeating=tuple):
    """Ends the streams of one topic, checks their histories, and returns the records whose sending failed.

    read() returns the logs once the producers have stopped. repeating() returns the argument of
    check_history(). Each group has `timeout_s` to read to the end, and each producer twice that to drain.
    """
    for stream in streams:
        stream.drain(2 * timeout_s)
    logs = read()
    places = set(_values_by_position(logs))
    for stream in streams:
        if stream.group:
            what = f"{stream.name} reads to the end"
            eventually(lambda: places <= stream.positions_read(), what, timeout_s, 0.2)
        stream.end()
    check_history(streams, logs, repeating())
    return [line for stream in streams for line in stream.refused()]


def check_history(streams, logs, repeating=()):
    """Raises Failure if the history of a stream contradicts `logs`.

    `logs` maps each partition to all its (offset, value) pairs after the last fault. `repeating` names the
    idempotent streams that are nevertheless allowed to write duplicates.
    """
    check_producers(streams, logs, repeating)
    at = _values_by_position(logs)
    for stream in streams:
        if stream.group:
            _check_reads(stream, logs, at)
    counts = {stream.name: stream.sent() for stream in streams}
    for place, value in at.items():
        name, _, number = value.rpartition("-")
        check(name in counts and int(number) < counts[name], f"{value} at {place} was never sent")


def check_producers(streams, logs, repeating=()):
    """Performs the checks of check_history() that also apply to producers that were killed."""
    for partition, found in logs.items():
        equal(
            list(range(found[0][0] if found else 0, (found[-1][0] if found else -1) + 1)),
            [o for o, _ in found],
            f"offsets of partition {partition}",
        )
    at = _values_by_position(logs)
    for stream in streams:
        _check_acknowledged(stream, at)
        if stream.idempotent and stream.name not in repeating:
            _check_order(stream, logs)


def _values_by_position(logs):
    return {(partition, offset): value for partition, found in logs.items() for offset, value in found}


def _check_acknowledged(stream, at):
    there = {(partition, value) for (partition, _), value in at.items()}
    lost = [
        ack
        for ack in stream.acks()
        if (
            (ack.partition, ack.value) not in there
            if ack.offset < 0
            else at.get((ack.partition, ack.offset)) != ack.value
        )
    ]
    check(
        not lost,
        f"{stream.name}: {len(lost)} of {len(stream.acks())} acknowledged records are missing from their "
        "offsets, starting with: "
        + "; ".join(
            f"{a.value} in partition {a.partition} at {a.offset}: {at.get((a.partition, a.offset))}"
            for a in lost[:5]
        ),
    )


def _check_order(stream, logs):
    """Checks that the values of an idempotent producer increase strictly in each partition.

    The check does not apply to other producers, because their retries can duplicate and reorder records.
    """
    for partition, found in logs.items():
        mine = [
            (int(value.rpartition("-")[2]), offset)
            for offset, value in found
            if value.rpartition("-")[0] == stream.name
        ]
        for (before, _), (after, offset) in zip(mine, mine[1:]):
            check(
                after > before,
                f"{stream.name}: {after} at offset {offset} of partition {partition} comes after {before}",
            )


def _check_reads(stream, logs, at):
    """Checks that the only member of a group skipped no record and never went back behind its last commit."""
    following, committed = {}, {}
    for line in stream.child.lines:
        words = line.split(" ")
        if words[0] == "committed":
            p, o = int(words[1]), int(words[2])
            check(
                o >= committed.get(p, 0),
                f"{stream.name}: the commit of partition {p} went from {committed.get(p)} back to {o}",
            )
            committed[p] = o
        elif words[0] == "read":
            p, o = int(words[1]), int(words[2])
            check(
                at.get((p, o)) == words[3],
                f"{stream.name}: read {words[3]} in partition {p} at {o}, but the log contains "
                f"{at.get((p, o))}",
            )
            check(
                o <= following.get(p, 0),
                f"{stream.name}: partition {p} was read up to {following.get(p, 0)}, then at {o}",
            )
            check(
                o >= committed.get(p, 0),
                f"{stream.name}: partition {p} was committed at {committed.get(p)}, then read again at {o}",
            )
            following[p] = o + 1
    ends = {p: found[-1][0] + 1 for p, found in logs.items() if found}
    equal(ends, following, f"{stream.name}: the offsets that the consumer reached")
