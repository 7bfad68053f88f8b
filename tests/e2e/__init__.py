"""Tests the charts, the operator and the broker on a real Kubernetes. See "End to end" in docs/testing.md."""
