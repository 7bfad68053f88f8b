"""Runs the producer and the consumer of one library, and records their History."""

import collections
import contextlib
import itertools
import math
import re
import threading
import time

from clients import checker
from harness.process import Child, Failure

# A process that exits is restarted at once, as in Kubernetes, until the application has this many exits.
_MAX_EXITS = 5
_ERROR = re.compile(r"(?i)error|exception|fail|^\d{4}/")


class Application:
    """Has a topic and a group with the name of its library. All methods are thread-safe.

    A process dies with the thread that has started it, so only long-lived threads may call these methods.
    """

    def __init__(self, library, directory):
        self.library, self.name = library, library.name
        self.history = checker.History()
        self.notes = collections.Counter()  # Holds the errors and messages that explain the figures.
        self.warm = False  # The History omits the records that are sent while this is false.
        self.lock = threading.RLock()  # It protects `history` and `notes`.
        self._directory, self._command = directory, library.command()
        self._numbers, self._starts = itertools.count(), itertools.count()
        self._processes = {}  # Maps "producer", "consumer" or "rereader" to a Child and its address.
        self._ready = set()
        self._unanswered = set()

    @property
    def second_group(self):
        """Returns the group of the role "rereader"."""
        return f"{self.name}-again"

    def start(self, role, bootstrap):
        """Starts a process without any local state, and returns at once."""
        with self.lock:
            directory = self._directory / f"{self.name}-{next(self._starts)}-{role}"
            directory.mkdir()
            group = self.second_group if role == "rereader" else self.name
            words = ["produce" if role == "producer" else "consume", bootstrap, self.name, group]
            child = Child([*self._command, *words], directory / "errors.log", cwd=directory)
            self._processes[role] = child, bootstrap
            if role == "rereader" and self.history.rereads is None:
                self.history.rereads = []
        threading.Thread(target=self._listen, args=(role, child), daemon=True).start()

    def is_ready(self):
        """Returns whether all processes have loaded their library."""
        with self.lock:
            return all(child in self._ready for child, _ in self._processes.values())

    def is_answered(self):
        """Returns whether all sends have succeeded or failed."""
        return not self._unanswered

    def release(self, role):
        """Returns the Child of a role, or None. The caller must stop it, which does not count as an exit."""
        with self.lock:
            if role == "consumer":
                self.history.downtimes.append([time.monotonic(), math.inf])
            return self._processes.pop(role, (None,))[0]

    def end_downtime(self):
        """Ends or prolongs the consumer's last downtime, so that its pause starts now."""
        with self.lock:
            self.history.downtimes[-1][1] = time.monotonic()

    def supervise(self):
        """Counts and restarts the processes that have exited."""
        with self.lock:
            for role, (child, bootstrap) in list(self._processes.items()):
                if child.process.poll() is None:
                    continue
                del self._processes[role]
                self.history.exits += 1
                errors = [line for line in child.log_tail().splitlines() if _ERROR.search(line)]
                self.notes[f"The {role} has exited: {''.join(errors[-1:])[:400]}"] += 1
                if role == "producer":
                    self._unanswered.clear()
                if self.history.exits < _MAX_EXITS:
                    self.start(role, bootstrap)

    def send(self):
        """Gives the next record to the producer, if that is running."""
        with self.lock:
            child, _ = self._processes.get("producer", (None, None))
            if child not in self._ready:
                return
            number = next(self._numbers)
            self._unanswered.add(number)
            if self.warm:
                self.history.sent[number] = time.monotonic()
        with contextlib.suppress(BrokenPipeError):
            child.send(f"{checker.key_of(number)} {number}")

    def close(self):
        with self.lock:
            children, self._processes = [child for child, _ in self._processes.values()], {}
        for child in children:
            child.kill()

    def _listen(self, role, child):
        with contextlib.suppress(Failure):
            while (line := child.next_line(3600)) is not None:
                with self.lock:
                    self._record(role, child, *line.split(" ", 2))

    def _record(self, role, child, event, value="", reason=""):
        if event == "ready":
            self._ready.add(child)
            if role == "consumer" and self.history.downtimes and self.history.downtimes[-1][1] == math.inf:
                self.end_downtime()
        elif event == "read":
            reads = self.history.reads if role == "consumer" else self.history.rereads
            reads.append((int(value), time.monotonic()))
        elif event == "acked":
            self._unanswered.discard(int(value))
            self.history.acked.add(int(value))
        elif event == "failed":
            self._unanswered.discard(int(value))
            self.notes[f"A send has failed: {reason[:400]}"] += 1
