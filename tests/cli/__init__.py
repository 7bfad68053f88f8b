"""Tests of the command-line tool against Dohle and Apache Kafka."""
