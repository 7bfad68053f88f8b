"""Checks the metrics, dashboards and alerting rules with a real Prometheus."""
