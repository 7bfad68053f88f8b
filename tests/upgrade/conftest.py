"""Gives the upgrade suite a Kubernetes of its own, because it installs the CRDs of an earlier version."""

from e2e.conftest import kubernetes

__all__ = ["kubernetes"]
