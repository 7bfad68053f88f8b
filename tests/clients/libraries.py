"""Lists the client libraries, and builds their programs on first use."""

import dataclasses
import functools
import pathlib
import re
from collections.abc import Callable

from harness import java, packages

PROGRAMS = pathlib.Path(__file__).resolve().parent / "programs"
_PYTHON_PINS = packages.ROOT / "tests/interop/clients/python/requirements.txt"
_QUIX_PINS = PROGRAMS / "python/quix-requirements.txt"  # Quix Streams needs an older confluent-kafka.
_SPRING_VERSION = "4.2.0"
_NODE_VERSION = "24.16.0"  # Platformatic does not run on the Node.js of Debian 12.


@dataclasses.dataclass(frozen=True)
class Library:
    name: str  # It is also the name of the library's topic.
    title: str
    version: str
    command: Callable  # It returns the words before the arguments of README.md.
    has_changelog: bool = False


def _pinned(path, package):
    """Returns the version that follows the name of a package in a file of pip, npm or Go."""
    return re.search(rf"(?m)^\W*{re.escape(package)}\W+v?([\d.]+)", path.read_text())[1]


def _java(name, title, version, main_class, artifact=None, **traits):
    @functools.cache
    def command():
        # All programs use the client of the oracle, whose classes the JVM loads from an archive.
        java.prepare_archive()
        jars = [f"{packages.maven_jars(name, [f'{artifact}:{version}'])}/*"] if artifact else []
        sources = {PROGRAMS / f"java/{source}.java" for source in ("Protocol", "WithJava", main_class)}
        classes = packages.javac(main_class, ":".join([f"{packages.kafka_jars()}/*", *jars]), sources)
        # Kafka Streams keeps its state in the temporary directory.
        options = ["-Djava.io.tmpdir=.", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"]
        return [*java.with_kafka(*jars, classes, options=options), main_class]

    return Library(name, title, version, command, **traits)


def _python(name, title, package, pins=_PYTHON_PINS, **traits):
    script = PROGRAMS / f"python/with_{name.replace('-', '_')}.py"
    version = _pinned(pins, package)
    return Library(name, title, version, lambda: [packages.python_venv(pins), "-B", script], **traits)


def _go(name, title, module):
    version = _pinned(PROGRAMS / "go/go.mod", module)
    return Library(name, title, version, lambda: [packages.go_program(PROGRAMS / "go"), name])


def _node(name, title, package):
    def command():
        node = packages.conda_program("nodejs", _NODE_VERSION, "node")
        return [node, packages.node_modules(PROGRAMS / "node") / f"with_{name}.js"]

    return Library(name, title, _pinned(PROGRAMS / "node/package.json", package), command)


ALL = [
    _java("java", "Java", packages.KAFKA_VERSION, "WithJava"),
    _java(
        "spring-kafka",
        "Spring Kafka",
        _SPRING_VERSION,
        "WithSpringKafka",
        "org.springframework.kafka:spring-kafka",
    ),
    _java(
        "kafka-streams",
        "Kafka Streams",
        packages.KAFKA_VERSION,
        "WithKafkaStreams",
        "org.apache.kafka:kafka-streams",
        has_changelog=True,
    ),
    _python("librdkafka", "librdkafka", "confluent-kafka"),
    _go("franz-go", "franz-go", "github.com/twmb/franz-go"),
    _go("sarama", "Sarama", "github.com/IBM/sarama"),
    _go("kafka-go", "kafka-go", "github.com/segmentio/kafka-go"),
    _node("kafkajs", "KafkaJS", "kafkajs"),
    _node("platformatic", "Platformatic", "@platformatic/kafka"),
    _python("aiokafka", "aiokafka", "aiokafka"),
    _python("kafka-python", "kafka-python", "kafka-python"),
    _python("quix-streams", "Quix Streams", "quixstreams", _QUIX_PINS, has_changelog=True),
]
