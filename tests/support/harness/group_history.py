"""Checks what the members of a consumer group have reported. All functions are pure, and raise Failure.

"Group members" in tests/interop/clients/README.md describes the output of a member.
"""

import collections

from .scenario import check, equal

# `kind` is the first word of a member's line, or EXPELLED. `partition` is (topic, index). Only "read" has an
# offset.
Event = collections.namedtuple("Event", "time_us member kind partition offset", defaults=(None, None))
Move = collections.namedtuple("Move", "source destination duration_ms")

# The test adds this event when it kills a member, or pauses it for longer than the session timeout.
EXPELLED = "expelled"


def parse(member, lines):
    """Returns the events in the output of one member, without its errors."""
    events = []
    for kind, time_us, *details in (line.split(" ") for line in lines):
        if kind in ("assigned", "revoked", "lost", "read"):
            events.append(
                Event(int(time_us), member, kind, (details[0], int(details[1])), *map(int, details[2:]))
            )
    return events


def _in_order(events):
    return sorted(events, key=lambda event: event.time_us)


def owners(events):
    """Returns {partition: member} after the events.

    Fails if two members have owned a partition at the same time.

    A member may read only its own partitions. An expelled member may read its former partitions until it
    notices the loss.
    """
    owner, unnoticed = {}, set()
    for event in _in_order(events):
        current = owner.get(event.partition)
        if event.kind == EXPELLED:
            unnoticed |= {
                (event.member, partition) for partition, member in owner.items() if member == event.member
            }
            owner = {partition: member for partition, member in owner.items() if member != event.member}
        elif event.kind == "assigned":
            check(
                current in (None, event.member),
                f"{event.partition} has two owners, because {current} still owns it at {event}",
            )
            owner[event.partition] = event.member
        elif event.kind == "read":
            check(
                current == event.member or (event.member, event.partition) in unnoticed,
                f"a member has read a partition whose owner is {current}: {event}",
            )
        else:
            unnoticed.discard((event.member, event.partition))
            if current == event.member:
                del owner[event.partition]
    return owner


def check_reads(events, ends, allow_repeats):
    """Checks that the group has read each partition from offset 0 up to `ends[partition]` without a gap."""
    following = dict.fromkeys(ends, 0)
    for event in _in_order(events):
        if event.kind == "read":
            expected = following[event.partition]
            check(event.offset <= expected, f"the group has skipped the offset {expected}: {event}")
            check(allow_repeats or event.offset == expected, f"the group has read a record twice: {event}")
            following[event.partition] = max(expected, event.offset + 1)
    equal(ends, following, "the offsets that the group has reached")


def check_commits(commits, ends):
    """Checks that the stored offsets never decrease and reach `ends`.

    `commits` lists (partition, offset) in log order.
    """
    committed = dict.fromkeys(ends, 0)
    for partition, offset in commits:
        check(
            offset >= committed[partition],
            f"the committed offset of {partition} went from {committed[partition]} back to {offset}",
        )
        committed[partition] = offset
    equal(ends, committed, "the last committed offsets")


def moves(events):
    """Returns a Move for each partition that one member has revoked and another has then received."""
    revocations, found = {}, []
    for event in _in_order(events):
        if event.kind == "revoked":
            revocations[event.partition] = event
        elif (
            event.kind == "assigned"
            and (before := revocations.pop(event.partition, None))
            and before.member != event.member
        ):
            found.append(Move(before.member, event.member, (event.time_us - before.time_us) / 1000))
    return found
