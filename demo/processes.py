"""Starts and stops the programs of the demo, and chooses their ports."""

import shutil
import socket
import subprocess
import time
import urllib.request

START_TIMEOUT_S = 180
STOP_TIMEOUT_S = 60
# The programs that the demo needs, and their Debian packages.
PACKAGES = {"kcat": "kcat", "prometheus": "prometheus", "setpriv": "util-linux"}


class DemoError(Exception):
    """Reports a problem with a message that tells the user what to do."""


def find_program(name):
    """Returns the path of a program on the PATH, or raises DemoError."""
    path = shutil.which(name)
    if not path:
        raise DemoError(
            f"The demo needs the program {name}, which is not on the PATH. Install the package "
            f"{PACKAGES[name]}, and start the demo again."
        )
    return path


def choose_port(port, user, option=None, host="127.0.0.1"):
    """Returns `port` if it is free on `host`, or any free port if it is 0.

    The error names `user`, and the command-line `option` that changes the port, if there is one.
    """
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind((host, port))
        except (OSError, OverflowError) as error:
            other = (
                f", or let the system choose another one with `make demo ARGS={option}=0`" if option else ""
            )
            raise DemoError(
                f"Cannot use port {port} for {user}: {error}. Stop the program that uses the port{other}."
            ) from None
        return probe.getsockname()[1]


def http_get(url):
    """Returns the body of the response, or None if the request fails. It bypasses any configured proxy."""
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=10) as response:
            return response.read()
    except OSError:
        return None


class Process:
    """Runs a program that writes its output to LOGS/NAME.log. `options` are passed to subprocess.Popen.

    The program has its own session, so Ctrl-C reaches only the demo, which stops the programs in order. The
    kernel ends the program if the thread that has started it dies.
    """

    def __init__(self, name, argv, logs, may_finish=False, **options):
        self.name = name
        self._healthy_codes = (None, 0) if may_finish else (None,)
        self._log = logs / f"{name}.log"
        with open(self._log, "ab") as log:
            self.popen = subprocess.Popen(
                [find_program("setpriv"), "--pdeathsig", "TERM", *map(str, argv)],
                start_new_session=True,
                **{"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log, **options},
            )

    def output(self):
        return self._log.read_text(errors="replace")

    def check(self):
        """Raises DemoError if the program has ended, unless it may finish and has succeeded."""
        if self.popen.poll() not in self._healthy_codes:
            raise self._error(f"The process {self.name} has ended with code {self.popen.returncode}.")

    def wait_until(self, condition, what):
        """Returns the first true result of condition().

        Raises DemoError after a timeout or if the program ends.
        """
        deadline = time.monotonic() + START_TIMEOUT_S
        while not (result := condition()):
            self.check()
            if time.monotonic() > deadline:
                raise self._error(f"The demo has waited {START_TIMEOUT_S} seconds for {what}.")
            time.sleep(0.2)
        return result

    def stop(self, timeout_s=STOP_TIMEOUT_S):
        """Ends the program, by force after `timeout_s`. It is safe to call more than once."""
        self.popen.terminate()
        try:
            self.popen.wait(timeout_s)
        except subprocess.TimeoutExpired:
            self.popen.kill()
            self.popen.wait()

    def _error(self, message):
        return DemoError(f"{message} The log of {self.name} ends as follows:\n{self.output()[-2000:]}")
