"""Compiles the Java programs in tests/interop/java and builds their command lines."""

import pathlib

from harness import packages

SOURCES = pathlib.Path(__file__).resolve().parent / "java"
OPTIONS = [
    "-Xmx400m",
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
]


def sources(version):
    """Returns the source files that are compiled against the given version of kafka-clients."""
    return sorted([*(SOURCES / "common").glob("*.java"), *(SOURCES / f"v{version[0]}").glob("*.java")])


def command(main_class, version=packages.KAFKA_VERSION, options=()):
    """Returns the command that runs a class with the given version of kafka-clients.

    Compiles it on first use.
    """
    jars = f"{packages.java_clients(version)}/*"
    classes = packages.javac(f"interop-v{version[0]}", jars, sources(version))
    # The OAuth login needs these optional dependencies of the client.
    optional = [
        str(jar)
        for pattern in ("jose4j-*", "jackson-*")
        for jar in sorted(pathlib.Path(packages.kafka_jars()).glob(pattern))
    ]
    return ["java", *OPTIONS, *options, "-cp", ":".join([str(classes), jars, *optional]), main_class]
