"""Holds the settings of a test run, and the brokers that a test creates."""

from harness import broker as brokers


class Testbed:
    """Gives a test the command-line options, the seed and a directory. close() kills the brokers that it
    created.
    """

    __test__ = False  # The name would otherwise make pytest collect this class.

    def __init__(self, config, broker_kind, seed, directory):
        self.kind = broker_kind
        self.nodes = config.getoption("cluster_nodes") or [broker_kind] * 3  # The kinds of a cluster's nodes.
        self.voters = config.getoption("cluster_voters")
        self.streams = config.getoption("cluster_clients")
        self.seconds = config.getoption("chaos_seconds")
        self.kills = config.getoption("kills")
        self.replacements = config.getoption("cluster_replacements")
        self.seed = seed
        self.directory = directory
        self._brokers = []

    def new_broker(self, name, kind=None, **overrides):
        """Returns a broker with its own directory. The caller starts it."""
        self._brokers.append(brokers.KINDS[kind or self.kind](self.directory / name, overrides))
        return self._brokers[-1]

    def describe_failure(self):
        """Returns the text that the pytest plugin adds to the report of a failed test."""
        return "\n".join(
            [
                f"The files of this test are in {self.directory}.",
                *(broker.describe_failure() for broker in self._brokers),
            ]
        )

    def close(self):
        for broker in self._brokers:
            if broker.alive():
                broker.kill()
