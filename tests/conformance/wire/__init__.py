"""Compares the responses of the broker with transcripts of Apache Kafka. See README.md."""
