"""Produces consecutive numbers, so that a test can compare the consumed records with the
acknowledged ones.
"""

import threading
import time

from .process import Child
from .scenario import check, equal

_PERIOD_S = 0.02  # The interval between two writes to kcat's standard input.


class NumberedProducer:
    """Produces the numbers 0, 1, 2 and so on in the background, through kcat with idempotence and acks=all.

    `kcat` is the command that starts kcat, without options. `rate` is in records per second and may be
    changed at any time. `record` converts a number to the text of its record.
    """

    def __init__(self, kcat, bootstrap, topic, log_path, *options, rate=100, record=str):
        self._child = Child(
            [
                *kcat,
                "-b",
                bootstrap,
                "-P",
                "-t",
                topic,
                "-X",
                "acks=all",
                "-X",
                "enable.idempotence=true",
                "-X",
                "linger.ms=5",
                *options,
            ],
            log_path,
        )
        self.sent = 0
        self.rate = rate
        self._record = record
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._send, daemon=True)
        self._thread.start()

    def _send(self):
        due, last = 0.0, time.monotonic()
        while not self._stop.wait(_PERIOD_S):
            now = time.monotonic()
            due, last = min(due + self.rate * (now - last), self.rate), now
            count = int(due)
            if count:
                try:
                    self._child.send("\n".join(self._record(self.sent + i) for i in range(count)))
                except BrokenPipeError:
                    return  # kcat has exited. end() reports its exit code.
            self.sent += count
            due -= count

    def kill(self):
        """Stops the producer without waiting for acknowledgements. Safe to call after end()."""
        self._stop.set()
        self._child.kill()

    def end(self, timeout_s=180):
        """Stops the producer and returns the number of records sent.

        Raises Failure if any record was not acknowledged. A broken connection alone is not a failure.
        """
        self._stop.set()
        self._thread.join()
        self._child.process.stdin.close()
        equal(0, self._child.finish(timeout_s), f"the producer's exit code\n{self._child.log_tail()}")
        check(
            "Delivery failed" not in self._child.log_path.read_text(),
            f"some records were not acknowledged\n{self._child.log_tail()}",
        )
        return self.sent
