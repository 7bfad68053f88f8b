"""Measures the rows about transactions on a single server."""

from servers import load

# Maps the name of each row about transactions to its producers and to the partitions of a transaction.
SHAPES = {"commit-1": (1, 1), "commit-10": (1, 10), "commit-50": (1, 50), "commit-32": (32, 1), "commit-32-cpu": (32, 1)}


def measure(name, server, topic, **flags):
    """Runs one round of a row on a new topic. The table has targets only for upper limits, so it gets a time per commit."""
    producers, partitions = SHAPES[name]
    load("create", server.port, topic=topic, partitions=producers * partitions)
    result = load("transact", server.port, topic=topic, connections=producers, partitions=partitions, **flags)
    load("delete", server.port, topic=topic)
    rate = result["requests"] / result["seconds"]
    return {**result, "commits_per_s": rate, "ms_per_commit": 1000 / rate}
