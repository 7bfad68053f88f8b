"""Runs real client libraries through each operation of Dohle. See README.md."""
