"""Tests of tiered topics with real brokers, clients and object stores."""
