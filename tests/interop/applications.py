"""Runs exactly-once applications on a Ground, and checks their output."""

import collections
import contextlib
import json
import shutil
import urllib.request

from harness import java, packages
from harness.process import Child, Failure
from harness.scenario import check, equal, eventually
from interop import drivers, jvm, tools, transactions

_TIMEOUT_S = 300
LOGGER = "org.slf4j:slf4j-simple:1.7.36"
LOGGING = ["-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-Dorg.slf4j.simpleLogger.showDateTime=true"]


class Instances:
    """Runs instances of an application, as a context manager. command(i) is the command of instance i."""

    def __init__(self, ground, command, count=2):
        self._directory, self._command = ground.directory, command
        self._counted = {}  # The tests poll counts() for minutes, so it reads each line only once.
        self._children = [self._start(i) for i in range(count)]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for child in self._children:
            child.kill()

    def _start(self, i):
        return Child(self._command(i), self._directory / f"instance-{i}.log")

    def counts(self, prefix):
        """Returns how many lines with the prefix each instance has printed."""
        for child in self._children:
            seen, count = self._counted.get((child, prefix), (0, 0))
            lines = child.lines[seen:]
            self._counted[child, prefix] = seen + len(lines), count + sum(x.startswith(prefix) for x in lines)
        return [self._counted[child, prefix][1] for child in self._children]

    def stop(self):
        """Ends all instances with SIGTERM."""
        for child in self._children:
            child.process.terminate()
            child.finish()

    def restart(self, i):
        self._children[i].process.terminate()
        self._children[i].finish()
        self._children[i] = self._start(i)

    def kill(self, i):
        self._children[i].kill()

    def kill_and_restart(self, i):
        self.kill(i)
        self._children[i] = self._start(i)

    def wait_until(self, condition, what, interval_s=0.1, timeout_s=_TIMEOUT_S):
        """Waits like eventually(), but fails at once if an instance has exited by itself."""

        def exited():
            return [child.log_tail() for child in self._children if child.process.poll() is not None]

        eventually(lambda: exited() or condition(), what, timeout_s, interval_s)
        check(not exited(), "An instance has exited.\n" + "\n".join(exited()))


def await_committed_output(ground, instances, topic, what, feed=lambda: None):
    """Waits until the last stable offset of the topic's first partition has advanced.

    Calls feed() meanwhile.
    """
    goal = eventually(lambda: ground.state.high_watermark(topic, 0) + 20, f"{topic} has a leader")

    def advanced():
        feed()
        return ground.state.last_stable_offset(topic, 0) >= goal

    instances.wait_until(advanced, f"the application commits output {what}")


def check_output(ground, instances, topic, expected):
    """Checks that the committed lines "KEY VALUE" of the topic are `expected`, in any order, and returns
    them.
    """

    def read():
        return transactions.read(ground, topic, line_format="%k %s")

    instances.wait_until(
        lambda: set(expected) <= set(read()), f"{topic} has all expected records", interval_s=2
    )
    for partition in ground.state.partitions(topic):
        transactions.await_stable(ground, topic, partition)
    lines = read()
    equal(
        [],
        list((collections.Counter(lines) - collections.Counter(expected)).items()),
        f"the surplus records in {topic}",
    )
    return lines


class WordCountAndJoin(Instances):
    """Runs two instances of java/streams/WordCountAndJoin.java, and produces their input.

    `protocol` is "classic" or "streams". A streams group gets one standby for each task. The input comes from
    transactions, so the application must also skip aborted records.
    """

    GROUP = "word-count-and-join"

    @staticmethod
    def command(directory, main_class="WordCountAndJoin"):
        """Returns the command of a class in java/streams without its arguments. Compiles it on first use."""
        artifacts = [f"org.apache.kafka:kafka-streams:{packages.KAFKA_VERSION}", LOGGER]
        jars = packages.maven_jars("kafka-streams", artifacts)
        classes = packages.javac("interop-streams", f"{jars}/*", (jvm.SOURCES / "streams").glob("*.java"))
        # RocksDB unpacks its library into the temporary directory, and a killed process leaves it there.
        return [
            *java.with_jars(jars, classes, options=[*LOGGING, f"-Djava.io.tmpdir={directory}"]),
            main_class,
        ]

    def __init__(self, ground, protocol, static=False):
        command = self.command(ground.directory)
        self._ground = ground
        topics = [ground.topic(name, 2) for name in ("left", "right", "counts", "joined")]
        self.left, right, self._counts, self._joined = topics
        if protocol == "streams":
            group = ("--entity-type", "groups", "--entity-name", self.GROUP)
            ground.tools.ask(
                tools.CONFIG, *group, "--alter", "--add-config", "streams.num.standby.replicas=1"
            )
        bootstrap = ground.cluster.bootstrap
        super().__init__(
            ground,
            lambda i: [
                *command,
                bootstrap,
                ground.directory / f"state-{i}",
                *topics,
                protocol,
                *([f"pod-{i}"] if static else []),
            ],
        )
        self._stack = contextlib.ExitStack()
        self._load = self._stack.enter_context(
            transactions.Load(ground, [drivers.CONFLUENT], [(self.left, 0), (self.left, 1), (right, 1)])
        )

    def __exit__(self, *_):
        self._stack.close()
        super().__exit__()

    def kill(self, i):
        """Also removes the stores of the instance, which Kafka Streams discards after a crash anyway.

        If the signal has interrupted such a removal, RocksDB cannot open the rest, and the instance exits.
        """
        super().kill(i)
        for task in (self._ground.directory / f"state-{i}").glob("*/[0-9]*_[0-9]*"):
            shutil.rmtree(task)

    def await_output(self, what):
        await_committed_output(self._ground, self, self._joined, what, self._load.check_running)

    def finish(self):
        """Stops the input, and checks that the output is exact."""
        values = self._load.finish() * 2  # Each value is in both partitions of the left topic.
        words = collections.Counter(word for value in values for word in value.split("."))
        counts = [f"{word} {count + 1}" for word, total in words.items() for count in range(total)]
        check_output(self._ground, self, self._counts, counts)
        check_output(self._ground, self, self._joined, [f"{value} {value}+{value}" for value in values])


def worker_command(version=packages.KAFKA_VERSION, plugins=()):
    """Returns the command of a Connect worker without its properties.

    `plugins` names further artifacts of Apache Kafka.
    """
    names = ("connect-runtime", *plugins)
    jars = packages.maven_jars(names[-1], [*(f"org.apache.kafka:{name}:{version}" for name in names), LOGGER])
    return [*java.with_jars(jars, options=LOGGING), "org.apache.kafka.connect.cli.ConnectDistributed"]


def connect_command():
    """Returns the command of a worker with the file connectors, which need a worker of their own version."""
    return worker_command(packages.PREVIOUS_KAFKA_VERSION, ["connect-file"])


def rest(port, path, body=None):
    """Sends a GET request, or a PUT request with `body`, to a worker of Kafka Connect."""
    request = urllib.request.Request(
        f"http://127.0.0.1:{port}/{path}",
        body and json.dumps(body).encode(),
        {"Content-Type": "application/json"},
        method="PUT" if body else "GET",
    )
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
            request, timeout=60
        ) as response:
            return json.load(response)
    except OSError as error:
        raise Failure(f"{request.full_url}: {error}") from None


def worker_properties(directory, bootstrap, port, overrides=None):
    """Writes the properties of a worker of Kafka Connect, and returns their path."""
    converter = "org.apache.kafka.connect.storage.StringConverter"
    properties = {
        "bootstrap.servers": bootstrap,
        "group.id": "connect",
        "listeners": f"http://127.0.0.1:{port}",
        "exactly.once.source.support": "enabled",
        "key.converter": converter,
        "value.converter": converter,
        **{f"{name}.storage.topic": f"connect-{name}" for name in ("config", "offset", "status")},
        # These settings only shorten the start of a worker and the wait for a killed one.
        "plugin.discovery": "service_load",
        "scheduled.rebalance.max.delay.ms": 0,
        **(overrides or {}),
    }
    path = directory / f"worker-{port}.properties"
    path.write_text("".join(f"{key}={value}\n" for key, value in properties.items()))
    return path
