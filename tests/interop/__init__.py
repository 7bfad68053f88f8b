"""Runs real Kafka clients, Apache's tools and Apache Kafka itself against Dohle. See README.md."""
