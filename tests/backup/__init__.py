"""Tests backups and restores with real brokers, clients and object stores."""
