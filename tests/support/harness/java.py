"""Builds the command lines of JVMs, which are the most expensive processes of the scenarios.

A JVM that maps Apache Kafka's classes from a class data sharing archive starts in about half of the processor
time. The first start of an Apache Kafka broker writes that archive into the cache, and so does this command:

    cd tests/support && python3 -m harness.java
"""

import functools
import os
import shutil

from . import packages
from .process import run

# The JVMs run too briefly to profit from the optimising compiler, and their classes are trusted.
OPTIONS = [
    "-Xmx400m",
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    "-XX:-UsePerfData",
    "-XX:+UnlockDiagnosticVMOptions",
    "-XX:-BytecodeVerificationRemote",
    "-Xlog:disable",  # The JVM's own warnings would go to the standard output.
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
]
_ARCHIVE = "kafka-classes"


def with_kafka(*class_path, options=()):
    """Returns the words before the main class, for a JVM with Apache Kafka's jars and then `class_path`."""
    directory = packages.cache_directory(_ARCHIVE, _archive_key())
    shared = [f"-XX:SharedArchiveFile={directory}/classes.jsa"] if (directory / "complete").exists() else []
    return with_jars(packages.kafka_jars(), *class_path, options=[*shared, *options])


def with_jars(directory, *class_path, options=()):
    """Does the same as with_kafka() for the jars in another directory, which have no archive."""
    return ["java", *OPTIONS, *options, "-cp", ":".join(map(str, [f"{directory}/*", *class_path]))]


@functools.cache
def _archive_key():
    """Describes the JVM and the jars. The JVM ignores an archive if they or their order have changed."""
    files = [packages.command("java", "default-jdk-headless"), *os.scandir(packages.kafka_jars())]
    return repr([(os.path.realpath(file), os.path.getmtime(file)) for file in files])


def _list_classes(directory):
    """Runs a broker and three clients, each of which writes the classes that it loads into `directory`."""
    from .broker import Apache  # That module imports this one.

    recording = with_kafka(options=[f"-XX:DumpLoadedClassList={directory}/%p.classes"])

    class Recorded(Apache):
        def _java(self):
            return recording

    broker = Recorded(directory / "broker").start()
    try:
        for tool, *words in (
            ["TopicCommand", "--create"],
            ["ConsoleProducer"],
            ["consumer.ConsoleConsumer", "--from-beginning", "--max-messages=1"],
        ):
            target = ["--bootstrap-server", broker.bootstrap, "--topic=training"]
            run([*recording, f"org.apache.kafka.tools.{tool}", *target, *words], stdin="record\n")
    finally:
        broker.kill()


def _write_archive(directory):
    training = directory / "training"
    training.mkdir()
    _list_classes(training)
    # The last line of a killed JVM can be incomplete. Newer JVMs number the classes, each in its own way.
    lines = [
        line for path in sorted(training.glob("*.classes")) for line in path.read_text().split("\n")[:-1]
    ]
    names = dict.fromkeys(line.partition(" id: ")[0] for line in lines if " source: " not in line)
    (training / "all").write_text("".join(f"{name}\n" for name in names))
    files = [f"-XX:SharedClassListFile={training}/all", f"-XX:SharedArchiveFile={directory}/classes.jsa"]
    # If this JVM cannot write the archive, the tests only take longer.
    run(with_kafka(options=["-Xshare:dump", "-Xmx1g", *files]), timeout_s=600, check=False)
    shutil.rmtree(training)


@functools.cache
def prepare_archive():
    """Writes the archive unless the cache has it, which takes about a minute."""
    packages.made_once(_ARCHIVE, _archive_key(), _write_archive)


if __name__ == "__main__":
    prepare_archive()
