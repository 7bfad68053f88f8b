"""Tests `dohle-operator --local` with real brokers and clients. docs/testing.md describes the scenarios."""
