"""Scenarios for `dohle-operator --local` with real brokers and clients. docs/testing.md describes them."""
