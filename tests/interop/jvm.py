"""Compiles the Java programs in tests/interop/java and builds their command lines."""

import pathlib

from harness import java, packages

SOURCES = pathlib.Path(__file__).resolve().parent / "java"


def sources(version):
    """Returns the source files that are compiled against the given version of kafka-clients."""
    return sorted([*(SOURCES / "common").glob("*.java"), *(SOURCES / f"v{version[0]}").glob("*.java")])


def command(main_class, version=packages.KAFKA_VERSION, options=()):
    """Returns the command that runs a class with the given version of kafka-clients.

    Compiles it on first use.
    """
    jars = packages.java_clients(version)
    classes = packages.javac(f"interop-v{version[0]}", f"{jars}/*", sources(version))
    if version == packages.KAFKA_VERSION:
        return [*java.with_kafka(classes, options=options), main_class]
    # The OAuth login needs these optional dependencies of the client.
    optional = [jar for name in ("jose4j-*", "jackson-*") for jar in sorted(packages.kafka_jars().glob(name))]
    return [*java.with_jars(jars, classes, *optional, options=options), main_class]
