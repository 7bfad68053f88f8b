"""Describes Dohle's Grafana dashboards. `dashboards/generate` turns them into JSON.

overview, broker, topics, consumer_lag and operator_work each describe one dashboard. shared has the panels
that appear on several of them. board, panels, styles and queries are the building blocks.
"""
