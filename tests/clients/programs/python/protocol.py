"""Implements the parts of the protocol in ../../README.md that the Python programs share."""

import sys
import threading

ROLE, BOOTSTRAP, TOPIC, GROUP = sys.argv[1:]
_lock = threading.Lock()


def say(*words):
    with _lock:
        print(*words, flush=True)


def report(value, error):
    """Prints the result of a send. `error` is None after an acknowledgement."""
    say(*(("acked", value.decode()) if error is None else ("failed", value.decode(), repr(error))))


def records():
    """Yields the key and the value of each line of standard input."""
    say("ready")
    yield from map(bytes.split, sys.stdin.buffer)


def in_background(function):
    thread = threading.Thread(target=function, daemon=True)
    thread.start()
    return thread


def input_is_open():
    """Returns a function that is true until standard input has ended."""
    say("ready")
    return in_background(sys.stdin.read).is_alive
