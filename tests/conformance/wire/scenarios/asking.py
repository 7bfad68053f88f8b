"""Defines the registry of scenarios, and topic ids that belong to no topic."""

ALL = {}  # Maps the name of each scenario to its function.
ZERO = "0" * 32
UNKNOWN_ID = "f" * 31 + "1"


def scenario(body):
    ALL[body.__name__] = body
    return body
