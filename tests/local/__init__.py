"""Tests `dohle-operator --local` with real brokers and clients. README.md describes the scenarios."""
