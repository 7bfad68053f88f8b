"""Provides the assertions of the scenarios. All of them raise Failure.

The message of check() is printed alone, so it describes the failure. For equal() and contains(), `what` names
the value that is compared. For eventually(), `what` states the awaited condition.
"""

import time

from .process import PATIENCE, Failure


def check(condition, message):
    if not condition:
        raise Failure(message)


def equal(expected, actual, what):
    if expected != actual:
        raise Failure(f"{what}: expected {_shown(expected)}, got {_shown(actual)}")


def _shown(value):
    text = repr(value)
    return text if len(text) < 2000 else text[:2000] + "…"


def contains(text, part, what):
    if part not in text:
        raise Failure(f"{what}: {part!r} is not in\n{text[-3000:]}")


def eventually(condition, what, timeout_s=60, interval_s=0.1):
    """Polls until condition() returns a true value, and returns that value.

    A Failure that condition() raises counts as false. On a timeout, the function raises a Failure that shows
    the last result.
    """
    timeout_s *= PATIENCE
    end = time.monotonic() + timeout_s
    last = None
    while True:
        try:
            last = condition()
            if last:
                return last
        except Failure as error:
            last = error
        if time.monotonic() > end:
            raise Failure(
                f"timed out after {timeout_s} s waiting for this condition: {what} (last result: {last})"
            )
        time.sleep(interval_s)
