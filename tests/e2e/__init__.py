"""Tests the charts, the operator and the broker on a real Kubernetes. See README.md."""
