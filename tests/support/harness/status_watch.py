"""Records every state that a Cluster's conditions pass through while a scenario changes the Cluster."""

import threading

from .process import Failure
from .scenario import equal

_POLL_INTERVAL_S = 0.1


class StatusWatch:
    """Polls `get_cluster()` in a thread for the duration of a `with` block."""

    def __init__(self, get_cluster):
        self._get_cluster = get_cluster
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._poll, daemon=True)
        # The keys are (type, status, reason, message), in the order in which they first appeared.
        self._seen = {}

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._stopped.set()
        self._thread.join()

    def _poll(self):
        while not self._stopped.wait(_POLL_INTERVAL_S):
            try:
                conditions = self._get_cluster()["status"]["conditions"]
            except Failure:
                continue  # The API server did not answer this time.
            for found in conditions:
                self._seen[found["type"], found["status"], found["reason"], found["message"]] = None

    def messages(self, kind, status):
        """Returns the messages with which the condition `kind` has had `status`, each after its reason."""
        return [
            f"{reason}: {message}"
            for found, value, reason, message in list(self._seen)
            if (found, value) == (kind, status)
        ]

    def check_always_ready(self):
        equal([], self.messages("Ready", "False"), "states in which the Cluster was not Ready")
        if not self.messages("Ready", "True"):
            raise Failure("the Cluster's status was never observed")

    def check_always_healthy(self):
        self.check_always_ready()
        equal([], self.messages("Degraded", "True"), "states in which the Cluster was Degraded")
