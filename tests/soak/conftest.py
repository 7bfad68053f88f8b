"""The soak test uses the fixtures of the chaos suite."""

from chaos.conftest import private_namespaces, testbed  # noqa: F401
