"""Injects faults into real clusters in network namespaces. These tests need root. See README.md."""
