"""Defines the command-line options of the interop, clients, chaos and soak suites, as a plugin of pytest."""

import argparse


def _list_of(*choices):
    """Returns a parser for a comma-separated list of the given choices."""

    def parse(text):
        values = text.split(",")
        if not set(values) <= set(choices):
            raise argparse.ArgumentTypeError(
                f"{text} is not a comma-separated list of {' and '.join(choices)}"
            )
        return values

    return parse


def pytest_addoption(parser):
    group = parser.getgroup("interop", "interop, clients, chaos and soak suites")
    group.addoption(
        "--cluster-nodes",
        type=_list_of("dohle", "apache"),
        metavar="KIND,KIND,KIND",
        help="the kinds of a cluster's three nodes (default: three times the value of --broker)",
    )
    group.addoption(
        "--cluster-voters",
        choices=["static", "dynamic"],
        default="static",
        help="use controller.quorum.voters (static, the default) or the quorums of KIP-853 (dynamic)",
    )
    group.addoption(
        "--cluster-clients",
        type=_list_of("librdkafka", "java"),
        default="librdkafka,java",
        metavar="CLIENT,...",
        help="the clients that put load on a cluster (default: librdkafka,java)",
    )
    group.addoption(
        "--libraries",
        type=lambda text: text.split(","),
        metavar="NAME,...",
        help="the libraries of tests/clients/libraries.py that take part in each operation (default: all)",
    )
    group.addoption(
        "--chaos-seconds",
        type=int,
        default=40,
        metavar="N",
        help="how long the chaos tests with random faults inject them (default: 40)",
    )
    group.addoption(
        "--kills",
        type=int,
        default=20,
        metavar="N",
        help="how many brokers and application instances the exactly-once tests kill (default: 20)",
    )
    group.addoption(
        "--rolling-restarts",
        type=int,
        default=50,
        metavar="N",
        help="how often the exactly-once test restarts all three nodes in turn (default: 50)",
    )
    group.addoption(
        "--cluster-replacements",
        type=int,
        choices=[1, 2, 3],
        default=3,
        metavar="N",
        help="how many of the three nodes the takeover tests replace (default: 3)",
    )
    group.addoption(
        "--soak-seconds",
        type=int,
        metavar="N",
        help="how long each soak test runs (default: 3600 with faults, and 7200 for the steady load)",
    )
