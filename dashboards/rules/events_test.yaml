# `promtool test rules` of the series in recording.yaml that dashboards show as annotations. A dashboard marks each
# moment at which such a series appears, so the series must have no gap.
rule_files: [recording.yaml]
evaluation_interval: 15s
tests:
  - name: Failed scrapes after an event do not interrupt its series
    interval: 15s
    input_series:
      - {series: 'process_start_time_seconds{namespace="n", dohle_cluster="c", dohle_broker="0"}', values: "5x7 110 stale _ 110x4"}
      - {series: 'dohle_cluster_brokers{namespace="n", dohle_cluster="c"}', values: "3x7 4 stale _ 4x4"}
      - {series: 'kafka_topic_partitions{namespace="n", dohle_cluster="c", topic="t"}', values: "3x7 6 stale _ 6x4"}
    promql_expr_test:
      - {expr: 'count({__name__=~".*:recent"})', eval_time: 2m30s, exp_samples: [{labels: "{}", value: 3}]}
      - {expr: '{__name__=~".*:recent"}', eval_time: 3m}
  - name: A boot time that moves by a second is no restart
    interval: 15s
    input_series:
      - {series: 'process_start_time_seconds{namespace="n", dohle_cluster="c", dohle_broker="0"}', values: "5x7 6x4"}
    promql_expr_test:
      - {expr: 'dohle_broker:restarted:recent', eval_time: 2m30s}
