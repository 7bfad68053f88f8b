"""Counts what an operation has done to the records of one application. The functions are pure."""

import collections
import dataclasses

KEY_COUNT = 40
# A cell is clean unless one of its figures exceeds this limit, or zero if it has none. The pause leaves room
# for a rebalance, and for the nine seconds after which Apache Kafka replaces a dead leader.
CLEAN = {"pause_s": 15}


def key_of(number):
    """Returns the key of a record. Neighbours share a key, so that a reordered retry is noticed."""
    return f"key-{number // 2 % KEY_COUNT}"


@dataclasses.dataclass
class History:
    """Holds the fate of the records, whose values are ascending numbers. All times are seconds."""

    # Maps each record to the time at which the producer got it. It omits the records of the warm-up, which
    # a new group may skip.
    sent: dict = dataclasses.field(default_factory=dict)
    acked: set = dataclasses.field(default_factory=set)
    stored: set = dataclasses.field(default_factory=set)  # The content of the topic at the end.
    reads: list = dataclasses.field(default_factory=list)  # Holds (record, time) for each delivery.
    # The deliveries to a second group that has read the topic afterwards, or None if there was no such group.
    rereads: list | None = None
    exits: int = 0
    # Holds [begin, end] for each period in which the user has kept the consumer from reading.
    downtimes: list = dataclasses.field(default_factory=list)
    approvals: int = 0  # It is 1 if the operation has waited for an approval because of this application.
    refusals: int = 0  # It is 1 if the operation has neither taken place nor asked for an approval.


def unread(history):
    """Returns the acknowledged and stored records that a group has not received."""
    due = history.acked.intersection(history.sent, history.stored)
    return {number for reads in _groups(history) for number in due.difference(dict(reads))}


def count(history):
    """Returns the figures of a cell, which docs/reference/clients.md defines."""
    acked = history.acked.intersection(history.sent)
    first_reads = [_first_reads(reads) for reads in _groups(history)]
    pauses = [_pause(history, history.sent[n], at) for n, at in first_reads[0].items() if n in history.sent]
    return {
        "lost": len(acked - history.stored),
        "skipped": len(unread(history)),
        "repeated": max(len(reads) - len(dict(reads)) for reads in _groups(history)),
        "reordered": max(_overtaken([n for n in reads if n in acked]) for reads in first_reads),
        "failed": len(history.sent) - len(acked),
        "exits": history.exits,
        "approvals": history.approvals,
        "refusals": history.refusals,
        "pause_s": round(max(pauses, default=0), 1),
    }


def excess(figures, limits=None, patience=1):
    """Returns the figures that exceed both CLEAN and `limits`. `patience` multiplies the allowed pause."""
    allowed = collections.Counter(CLEAN) | collections.Counter(limits)
    allowed["pause_s"] *= patience
    return {name: figure for name, figure in figures.items() if figure > allowed[name]}


def _groups(history):
    return [reads for reads in (history.reads, history.rereads) if reads is not None]


def _first_reads(reads):
    """Maps each record to the time of its first delivery, in the order of these deliveries."""
    first = {}
    for number, at in reads:
        first.setdefault(number, at)
    return first


def _overtaken(numbers):
    """Counts the records that come after a later record of their key."""
    newest, overtaken = {}, 0
    for number in numbers:
        newest[key_of(number)] = max(number, newest.get(key_of(number), number))
        overtaken += number < newest[key_of(number)]
    return overtaken


def _pause(history, sent_at, read_at):
    excused = sum(max(0, min(end, read_at) - max(begin, sent_at)) for begin, end in history.downtimes)
    return read_at - sent_at - excused
