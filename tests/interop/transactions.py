"""Drives transactional producers on a cluster, and checks what read_committed consumers can see."""

import concurrent.futures
import itertools
import os
import threading

from harness import packages
from harness.cluster import APACHE
from harness.process import Child, Failure, run
from harness.scenario import check, equal, eventually
from interop import drivers

MAX_TIMEOUT_MS = 900_000
_STEP_TIMEOUT_S = 180
_LOAD_TRANSACTION_TIMEOUT_S = 60


class Hang(Exception):
    """Reports that a producer has not finished a step.

    It is not a Failure, so that no caller retries after it.
    """


class Producer:
    """Controls the command `transact` of a driver. As a context manager, it kills the driver on exit.

    The producer commits the offsets of `group` for partition 0 of the topic `source`.
    """

    def __init__(self, ground, client, transactional_id, source, timeout_ms=MAX_TIMEOUT_MS, group=None):
        self.id, self.group = transactional_id, group or f"{transactional_id}.group"
        self._child = Child(
            client.command("transact", source, self.group, transactional_id, timeout_ms),
            ground.directory / f"{transactional_id}.log",
            env={**os.environ, "BOOTSTRAP": ground.cluster.bootstrap, "PYTHONDONTWRITEBYTECODE": "1"},
        )
        try:
            equal("ok", self._result(), f"the start of {self.id}")
        except (Failure, Hang):
            self.kill()
            raise

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()

    def kill(self):
        self._child.kill()

    def _result(self, timeout_s=_STEP_TIMEOUT_S):
        try:
            line = self._child.next_line(timeout_s)
        except Failure as error:
            raise Hang(f"The producer {self.id} hangs: {error}") from None
        check(line is not None, f"the producer {self.id} exited\n{self._child.log_tail()}")
        return line

    def attempt(self, step, timeout_s=_STEP_TIMEOUT_S):
        """Runs a step, and returns "ok" or the line that describes the error."""
        self._child.send(step)
        return self._result(timeout_s)

    def do(self, step, timeout_s=_STEP_TIMEOUT_S):
        equal("ok", self.attempt(step, timeout_s), f"the result of the step {step!r} of {self.id}")

    def write(self, value, partitions, offset=None):
        """Begins a transaction, sends `value` to each (topic, partition), and adds the offset if one is
        given.
        """
        self.do("begin")
        for topic, partition in partitions:
            self.do(f"send {topic} {partition} {value}")
        if offset is not None:
            self.do(f"offset {offset}")


def read(ground, topic, partition=None, line_format="%s"):
    """Returns a line in kcat's format for each committed record below the last stable offset."""
    return run(
        [
            packages.command("kcat", "kcat"),
            "-b",
            ground.cluster.bootstrap,
            "-C",
            "-t",
            topic,
            *([] if partition is None else ["-p", partition]),
            "-o",
            "beginning",
            "-e",
            "-q",
            "-X",
            "isolation.level=read_committed",
            "-f",
            f"{line_format}\n",
        ]
    )[1].splitlines()


def await_stable(ground, topic, partition):
    """Waits until no transaction is open in the partition."""
    eventually(
        lambda: (
            ground.state.high_watermark(topic, partition) == ground.state.last_stable_offset(topic, partition)
        ),
        f"all transactions in {topic}-{partition} have ended",
        90,
    )


def read_committed(ground, topic, partition):
    """Waits until no transaction is open in the partition, and returns its committed values."""
    await_stable(ground, topic, partition)
    return read(ground, topic, partition)


def await_offset(ground, group, topic, expected):
    """Waits until the group has no pending offset for partition 0, and checks its committed offset."""
    equal(
        [expected],
        eventually(lambda: [ground.state.committed_offset(group, topic)], f"{group} has a stable offset"),
        f"the offset of {group}",
    )


class _Writer:
    """Runs the transactions of one client, and remembers their outcomes.

    Transaction N has the value NAME.N.
    """

    def __init__(self, ground, client, partitions):
        self.name = f"{client.name}-{partitions[0][0]}"  # The topic keeps the ids of several loads apart.
        # The first two hold the numbers of transactions.
        self.committed, self.unknown, self.errors = [], [], []
        self._ground, self._client, self._partitions = ground, client, partitions
        self._brokers = set()  # The processes that have run during the life of the current producer.

    def run(self, stopping):
        numbers = itertools.count(1)
        while not stopping.is_set():
            self._brokers.clear()
            try:
                # After an error, a new producer takes over the id, as in a restarted application.
                with Producer(
                    self._ground,
                    self._client,
                    self.name,
                    self._partitions[0][0],
                    timeout_ms=1000 * _LOAD_TRANSACTION_TIMEOUT_S,
                ) as producer:
                    while not stopping.is_set():
                        self._transact(producer, next(numbers))
                    return
            except Failure as error:
                self.errors.append(str(error))

    def _send_offset(self, producer, number):
        """Follows "Restart a librdkafka producer that hangs" in docs/how-to/transactions.md.

        Apache Kafka's brokers trigger that client's bug when a node stops. Any other hang fails the test.
        """
        has_apache = any(node.kind == APACHE for node in self._ground.nodes.values())
        processes = [node.program.process for node in self._ground.nodes.values()]
        self._brokers.update(process for process in processes if process and process.poll() is None)
        if self._client is not drivers.CONFLUENT or not has_apache:
            producer.do(f"offset {number}")
            return
        try:
            producer.do(f"offset {number}", _LOAD_TRANSACTION_TIMEOUT_S)
        except Hang as hang:
            if all(process.poll() is None for process in self._brokers):
                raise
            raise Failure(str(hang)) from None

    def _transact(self, producer, number):
        producer.write(f"{self.name}.{number}", self._partitions)
        self._send_offset(producer, number)
        if number % 5 == 0:
            producer.do("abort")
            return
        self.unknown.append(number)
        producer.do("commit")
        self.committed.append(self.unknown.pop())


class Load:
    """Runs one transactional producer for each client, as a context manager.

    Every transaction writes its value to each (topic, partition) and commits its number as an offset. Every
    fifth transaction is aborted.
    """

    def __init__(self, ground, clients, partitions):
        self._ground, self._partitions = ground, partitions
        self._writers = [_Writer(ground, client, partitions) for client in clients]
        self._stopping = threading.Event()
        self._threads = concurrent.futures.ThreadPoolExecutor(len(clients))
        self._runs = []

    def __enter__(self):
        self._runs = [self._threads.submit(writer.run, self._stopping) for writer in self._writers]
        try:
            self.await_progress("at first")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self._stopping.set()
        self._threads.shutdown()

    def errors(self):
        return [error for writer in self._writers for error in writer.errors]

    def check_running(self):
        """Raises the exception that has ended a producer's thread, such as Hang."""
        for each in self._runs:
            if each.done():
                each.result()

    def await_progress(self, what):
        for writer in self._writers:
            goal = len(writer.committed) + 10

            def progressed(w=writer, goal=goal):
                self.check_running()
                check(len(w.committed) >= goal, f"the last errors are {w.errors[-2:]}")
                return True

            eventually(progressed, f"{writer.name} commits transactions {what}", _STEP_TIMEOUT_S)

    def finish(self):
        """Stops the producers, checks the logs against their outcomes, and returns the committed values."""
        self.await_progress("at last")
        self._stopping.set()
        for finished in self._runs:
            finished.result()
        self._ground.cluster.check_alive()
        self._ground.cluster.await_whole()
        logs = {place: read_committed(self._ground, *place) for place in self._partitions}
        for writer in self._writers:
            self._check(writer, logs)
        for place in self._partitions:
            self._ground.check_replicas(*place)
        values = logs[self._partitions[0]]
        print(
            f"{len(values)} transactions are committed, and the producers saw these errors: {self.errors()}",
            flush=True,
        )
        return values

    def _check(self, writer, logs):
        numbers = {
            place: [int(value.rpartition(".")[2]) for value in values if value.startswith(f"{writer.name}.")]
            for place, values in logs.items()
        }
        # A commit that failed may have taken effect, but then it must have done so in every partition.
        expected = sorted({*writer.committed, *(set(writer.unknown) & set(numbers[self._partitions[0]]))})
        for place, found in numbers.items():
            check(
                found == expected,
                f"{place} lacks the transactions {sorted(set(expected) - set(found))[:20]} of "
                f"{writer.name}, and wrongly has {sorted(set(found) - set(expected))[:20]}. It has "
                f"{len(found)} records instead of {len(expected)}.",
            )
        await_offset(self._ground, f"{writer.name}.group", self._partitions[0][0], expected[-1])
