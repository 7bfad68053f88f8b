"""Runs every program in examples/ against a broker, and checks its output, its records and its committed
offsets.
"""

import contextlib
import re

import pytest

from harness import java, packages, wire
from harness.process import Child, Failure, run
from harness.scenario import check, contains, equal, eventually
from harness.tool import Tool

EXAMPLES = packages.ROOT / "examples"
PROGRAMS = sorted([*EXAMPLES.glob("java/*.java"), *EXAMPLES.glob("python/*.py")])
WORKER = EXAMPLES / "java/QueueWorker.java"
VALUES = ["order 1", "order 2", "order 3"]


def _examples(role):
    """Returns a pytest parameter for each producer or consumer.

    A Java program also runs with the older client.
    """
    programs = [path for path in PROGRAMS if path.stem.lower().endswith(role)]
    return [
        *(
            pytest.param(path, packages.KAFKA_VERSION, id=path.name, marks=pytest.mark.quick)
            for path in programs
        ),
        *(
            pytest.param(path, packages.OLD_CLIENTS_VERSION, id=f"{path.name}-old-client")
            for path in programs
            if path.suffix == ".java"
        ),
    ]


def _command(program, java_version, broker, topic):
    if program.suffix == ".py":
        return [packages.python_venv(EXAMPLES / "python/requirements.txt"), program, broker.bootstrap, topic]
    jars = packages.java_clients(java_version)
    # The older client has no share consumer.
    sources = [
        path
        for path in EXAMPLES.glob("java/*.java")
        if path != WORKER or java_version == packages.KAFKA_VERSION
    ]
    classes = packages.javac("examples", f"{jars}/*", sources)
    return [*java.with_jars(jars, classes), program.stem, broker.bootstrap, topic]


def _kcat(broker, topic, *arguments, stdin=None):
    return run(
        [packages.command("kcat", "kcat"), "-b", broker.bootstrap, "-t", topic, *arguments], stdin=stdin
    )[1]


def _request(broker, api, version, body):
    protocol = wire.Protocol()
    with contextlib.closing(wire.Connection(broker.port)) as connection:
        connection.send(protocol.request(api, version, body))
        response = connection.receive()
    if response is None:
        raise Failure(f"the broker closed the connection after {api}")
    return protocol.response(api, version, response)[1]


def _committed_offset(broker, group, topic):
    response = _request(
        broker, "OffsetFetch", 5, {"groupId": group, "topics": [{"name": topic, "partitionIndexes": [0]}]}
    )
    return next(
        (partition["committedOffset"] for entry in response["topics"] for partition in entry["partitions"]),
        None,
    )


def _create_topic(broker, topic):
    """Makes the broker create the topic automatically, and waits until its leader serves it.

    Metadata names the leader shortly before it has opened the partition. A producer with several batches in
    flight could have its first batch rejected and its second one appended.
    """
    _request(broker, "Metadata", 4, {"topics": [{"name": topic}], "allowAutoTopicCreation": True})
    eventually(lambda: _kcat(broker, topic, "-C", "-e", "-q") == "", f"the leader of {topic} responds")


@pytest.fixture
def topic(request):
    """The name of a topic that no other test uses."""
    return re.sub(r"\W", "-", request.node.callspec.id)


@pytest.mark.quick
def test_examples_are_complete():
    readme = (EXAMPLES / "README.md").read_text()
    equal(13, len(PROGRAMS), "the number of programs (six styles in two languages, and the queue)")
    for program in PROGRAMS:
        check(
            program.stem.lower().endswith(("producer", "consumer", "queueworker")), f"no test runs {program}"
        )
        contains(readme, f"({program.relative_to(EXAMPLES)})", "examples/README.md")
    contains(
        (EXAMPLES / "java/pom.xml").read_text(),
        f"<version>{packages.KAFKA_VERSION}</version>",
        "the client in pom.xml",
    )


@pytest.mark.parametrize("program, java_version", _examples("producer"))
def test_producer_writes_its_records(broker, topic, program, java_version):
    # A synchronous producer has only one batch in flight, so its first record can create the topic.
    if not program.stem.lower().startswith("sync"):
        _create_topic(broker, topic)
    output = run(_command(program, java_version, broker, topic))[1]
    reports = [f"Sent {value} to partition 0 at offset {offset}" for offset, value in enumerate(VALUES)]
    equal([] if "forget" in program.stem.lower() else reports, output.splitlines(), "the output")
    stored = _kcat(broker, topic, "-C", "-e", "-q", "-f", r"%o %k %s\n")
    equal(
        [f"{offset} alice {value}" for offset, value in enumerate(VALUES)], stored.splitlines(), "the records"
    )


@pytest.mark.parametrize("program, java_version", _examples("consumer"))
def test_consumer_commits_and_resumes(broker, topic, program, java_version, tmp_path):
    """The consumer commits while it runs, and not only when it stops.

    A second run continues after the first.
    """
    group = re.search(r'"group\.id"[,:] "([\w-]+)"', program.read_text())[1]
    _create_topic(broker, topic)
    for first in (0, len(VALUES)):
        _kcat(broker, topic, "-P", stdin="".join(f"{value}\n" for value in VALUES))
        with contextlib.ExitStack() as cleanup:
            consumer = Child(_command(program, java_version, broker, topic), tmp_path / "consumer.log")
            cleanup.callback(consumer.kill)
            consumer.wait_for(lambda lines: len(lines) >= len(VALUES), "the consumer prints the records", 60)
            eventually(
                lambda: _committed_offset(broker, group, topic) == first + len(VALUES), "the consumer commits"
            )
            code = consumer.terminate()
        # The JVM exits with 128 plus the number of the signal, even after a clean shutdown.
        equal(143 if program.suffix == ".java" else 0, code, f"the exit code\n{consumer.log_tail()}")
        check("Exception" not in consumer.log_tail(), consumer.log_tail())
        expected = [
            f"Received {value} from partition 0 at offset {offset}"
            for offset, value in enumerate(VALUES, first)
        ]
        equal(expected, consumer.lines, "the output")


def test_the_guide_to_queues(broker, tmp_path):
    """Runs the commands of the guide and the worker, whose output must be the one in the guide."""
    guide = "docs/how-to/queues.md"
    expected = re.findall(r"^Delivery .*", (packages.ROOT / guide).read_text(), re.MULTILINE)
    with contextlib.closing(Tool(tmp_path, broker.bootstrap)) as dohle, contextlib.ExitStack() as cleanup:
        dohle.run_page(guide, "topic create|config set workers|topic produce")
        worker = Child(_command(WORKER, packages.KAFKA_VERSION, broker, "jobs"), tmp_path / "worker.log")
        cleanup.callback(worker.kill)
        worker.wait_for(lambda lines: len(lines) >= len(expected), "the worker prints the jobs", 60)
        eventually(lambda: dohle.json("group", "describe", "workers")["lag"] == 0, "the jobs are finished")
        contains(dohle.run_page(guide, "group describe")[0].out, "share", "the description")
        equal(143, worker.terminate(), f"the exit code\n{worker.log_tail()}")
        equal(expected, worker.lines, "the output")
        dohle.run_page(guide, "group reset")
        equal(4, dohle.json("group", "describe", "workers")["lag"], "the lag after the reset")
