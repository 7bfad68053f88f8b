"""Runs child processes, and ensures that none of them outlives the test run."""

import contextlib
import ctypes
import os
import pathlib
import queue
import signal
import subprocess
import threading
import time

# The factor by which all timeouts are multiplied. Raise it on a loaded machine.
PATIENCE = float(os.environ.get("DOHLE_PATIENCE", "1"))
_PR_SET_PDEATHSIG = 1
_libc = ctypes.CDLL(None, use_errno=True)


class Failure(Exception):
    """Reports a failed expectation of a scenario. The message must be understandable on its own."""


def die_with_parent():
    _libc.prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)


def run(argv, timeout_s=120, stdin=None, env=None, cwd=None, check=True):
    """Runs a command to completion and returns (exit code, stdout, stderr).

    Raises Failure on a timeout, and also on a non-zero exit code unless `check` is false.
    """
    timeout_s *= PATIENCE
    process = subprocess.Popen(
        [str(a) for a in argv],
        stdin=subprocess.PIPE if stdin is not None else subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        env=env,
        cwd=cwd,
        preexec_fn=die_with_parent,
    )
    try:
        out, err = process.communicate(stdin, timeout=timeout_s)
    except subprocess.TimeoutExpired:
        process.kill()
        out, err = process.communicate()
        raise Failure(
            f"{_short(argv)} did not exit within {timeout_s} s\n{_tail(out)}\n{_tail(err)}"
        ) from None
    if check and process.returncode != 0:
        raise Failure(f"{_short(argv)}: exit code {process.returncode}\n{_tail(out)}\n{_tail(err)}")
    return process.returncode, out, err


def _short(argv):
    text = " ".join(str(a) if len(str(a)) < 200 else "…" for a in argv)
    return text if len(text) < 400 else text[:400] + "…"


def _tail(text, lines=25):
    return "\n".join(text.splitlines()[-lines:])


def _activity(pid):
    """Returns the processor seconds of a process, and whether any of its threads is runnable."""

    def fields(directory):
        return (directory / "stat").read_bytes().rpartition(b")")[2].split()

    process = pathlib.Path(f"/proc/{pid}")
    runnable = False
    for thread in (process / "task").iterdir():
        with contextlib.suppress(OSError):  # The thread may have ended.
            runnable = runnable or fields(thread)[:1] == [b"R"]
    return sum(map(int, fields(process)[11:13])) / os.sysconf("SC_CLK_TCK"), runnable


class Child:
    """Starts a process and exchanges lines of text with it. Its standard error is appended to `log_path`."""

    def __init__(self, argv, log_path, env=None, cwd=None):
        self._log = open(log_path, "ab")
        self.log_path = log_path
        self.argv = [str(a) for a in argv]
        self.lines = []  # All lines of standard output so far.
        self._queue = queue.Queue()
        self.process = subprocess.Popen(
            self.argv,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=self._log,
            text=True,
            bufsize=1,
            env=env,
            cwd=cwd,
            preexec_fn=die_with_parent,
        )
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self):
        for line in self.process.stdout:
            if not line.endswith("\n") and self.process.wait() < 0:
                break  # The process was killed in the middle of this line.
            line = line.rstrip("\n")
            self.lines.append(line)
            self._queue.put(line)
        self._queue.put(None)

    def send(self, line):
        self.process.stdin.write(line + "\n")
        self.process.stdin.flush()

    def next_line(self, timeout_s, meanwhile=lambda: None):
        """Returns the next line of standard output, or None at the end of the output.

        Raises Failure if no line arrives in time. Calls `meanwhile` once a second while it waits.
        """
        timeout_s *= PATIENCE
        end = time.monotonic() + timeout_s
        while True:
            try:
                line = self._queue.get(timeout=min(1, timeout_s))
                break
            except queue.Empty:
                meanwhile()
                if time.monotonic() > end:
                    raise Failure(
                        f"{_short(self.argv)} printed nothing for {timeout_s} s\n{self.log_tail()}"
                    ) from None
        if line is None:
            self._queue.put(None)
        return line

    def wait_for(self, predicate, what, timeout_s=30):
        """Waits until predicate(self.lines) returns a true value, and returns that value.

        Raises Failure if the output ends or the timeout expires first. `what` describes the awaited event.
        """
        timeout_s *= PATIENCE
        end = time.monotonic() + timeout_s
        while True:
            # Check this first. If the reader has already ended, the predicate sees the complete output.
            ended = not self._reader.is_alive()
            value = predicate(self.lines)
            if value:
                return value
            if ended:
                raise Failure(
                    f"{_short(self.argv)} exited while the test was waiting for this condition: {what}\n"
                    f"{self.output_tail()}\n{self.log_tail()}"
                )
            if time.monotonic() > end:
                raise Failure(
                    f"{_short(self.argv)}: timed out after {timeout_s} s waiting for this condition: "
                    f"{what}\n{self.output_tail()}\n{self.log_tail()}"
                )
            time.sleep(0.02)

    def await_start(self, ready, what, budget_s=180):
        """Polls until ready() returns a true value. A Failure that it raises counts as false.

        Raises Failure if the process exits, or if its processor time and its idle time together exceed the
        budget. Waiting for a processor does not count. The process must not delegate its work to a child.
        """
        idle_s, sampled_at = 0, time.monotonic()
        while self.process.poll() is None:
            # The sample comes first, because the probe wakes the process.
            used_s, runnable = _activity(self.process.pid)
            before, sampled_at = sampled_at, time.monotonic()
            if not runnable:
                idle_s += sampled_at - before
            try:
                if last := ready():
                    return
            except Failure as error:
                last = error
            if used_s + idle_s > budget_s * PATIENCE:
                raise Failure(
                    f"timed out after {used_s:.0f} s of processor time and {idle_s:.0f} s of idle time "
                    f"waiting for this condition: {what} (last result: {last})"
                )
            time.sleep(0.5)
        raise Failure(f"{_short(self.argv)} exited while the test was waiting for this condition: {what}")

    def finish(self, timeout_s=60):
        """Waits for the process to exit and returns its exit code.

        On a timeout, kills it and raises Failure.
        """
        timeout_s *= PATIENCE
        try:
            code = self.process.wait(timeout_s)
        except subprocess.TimeoutExpired:
            self.kill()
            raise Failure(
                f"{_short(self.argv)} did not exit within {timeout_s} s\n{self.output_tail()}\n"
                f"{self.log_tail()}"
            ) from None
        self._reader.join(5)
        self._log.close()
        return code

    def terminate(self, timeout_s=30):
        self.process.send_signal(signal.SIGTERM)
        return self.finish(timeout_s)

    def kill(self):
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGKILL)
        self.process.wait()
        self._reader.join(5)
        if not self._log.closed:
            self._log.close()

    def output_tail(self):
        return "\n".join(self.lines[-80:])

    def log_tail(self):
        with open(self.log_path, "rb") as log:
            log.seek(max(0, os.path.getsize(self.log_path) - 3000))
            return _tail(log.read().decode(errors="replace"))
