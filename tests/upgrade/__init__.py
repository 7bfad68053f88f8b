"""Tests the upgrade from an earlier version, and the rollback, on a real Kubernetes."""
