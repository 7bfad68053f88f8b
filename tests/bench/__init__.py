"""The benchmarks. docs/testing.md describes the layout and explains how to add a benchmark."""
