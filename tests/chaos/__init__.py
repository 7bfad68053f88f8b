"""Tests that inject faults into real clusters in network namespaces. They need root. See README.md."""
