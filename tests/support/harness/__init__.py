"""The scenario suites share this package. It runs brokers, installs client libraries and provides assertions."""
