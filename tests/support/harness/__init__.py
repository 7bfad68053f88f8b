"""Runs brokers, installs client libraries and provides assertions for all scenario suites."""
