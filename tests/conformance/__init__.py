"""Contains the suites that compare Dohle with Apache Kafka and with its own documentation."""
