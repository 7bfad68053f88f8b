# `promtool test rules` of recording.yaml.
rule_files: [recording.yaml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      # A topic's series add up to the one without a topic, which alone is counted.
      - {series: 'kafka_server_brokertopicmetrics_bytesin_total{namespace="n", dohle_cluster="c", dohle_broker="0"}', values: "0+600x10"}
      - {series: 'kafka_server_brokertopicmetrics_bytesin_total{namespace="n", dohle_cluster="c", dohle_broker="0", topic="t"}', values: "0+600x10"}
      - {series: 'kafka_server_brokertopicmetrics_bytesin_total{namespace="n", dohle_cluster="c", dohle_broker="1"}', values: "0+1200x10"}
      # Offset commits are not traffic of producers.
      - {series: 'kafka_server_brokertopicmetrics_bytesin_total{namespace="n", dohle_cluster="c", dohle_broker="1", topic="__consumer_offsets"}', values: "0+300x10"}
      - {series: 'kafka_log_log_size{namespace="n", dohle_cluster="c", topic="t", partition="0"}', values: "7x10"}
      - {series: 'kafka_log_log_size{namespace="n", dohle_cluster="c", topic="t", partition="1"}', values: "8x10"}
      # The coordinator has moved between the scrapes of two brokers.
      - {series: 'kafka_consumergroup_lag{namespace="n", dohle_cluster="c", dohle_broker="0", consumergroup="g", topic="t", partition="0"}', values: "5x10"}
      - {series: 'kafka_consumergroup_lag{namespace="n", dohle_cluster="c", dohle_broker="1", consumergroup="g", topic="t", partition="0"}', values: "6x10"}
      - {series: 'kafka_consumergroup_lag{namespace="n", dohle_cluster="c", dohle_broker="1", consumergroup="g", topic="t", partition="1"}', values: "10x10"}
    promql_expr_test:
      - expr: dohle_cluster:bytes_in:rate5m
        eval_time: 10m
        exp_samples: [{labels: 'dohle_cluster:bytes_in:rate5m{namespace="n", dohle_cluster="c"}', value: 25}]
      - expr: dohle_cluster:stored_bytes:sum
        eval_time: 10m
        exp_samples: [{labels: 'dohle_cluster:stored_bytes:sum{namespace="n", dohle_cluster="c"}', value: 15}]
      - expr: dohle_consumergroup:lag_records:sum
        eval_time: 10m
        exp_samples: [{labels: 'dohle_consumergroup:lag_records:sum{namespace="n", dohle_cluster="c", consumergroup="g", topic="t"}', value: 16}]
  # The coordinator is missing in minutes 1 and 2. Its successor does not know the lag in minute 3. The group is
  # deleted in minute 5.
  - interval: 1m
    input_series:
      - {series: 'dohle_group_coordinator_partitions{namespace="n", dohle_cluster="c", dohle_broker="1"}', values: "2x6"}
      - {series: 'dohle_group_coordinator_partition_loaded{namespace="n", dohle_cluster="c", dohle_broker="0", partition="0"}', values: "1 stale"}
      - {series: 'dohle_group_coordinator_partition_loaded{namespace="n", dohle_cluster="c", dohle_broker="1", partition="0"}', values: "_ _ _ 1 1 1 1"}
      - {series: 'dohle_group_coordinator_partition_loaded{namespace="n", dohle_cluster="c", dohle_broker="1", partition="1"}', values: "1x6"}
      - {series: 'kafka_consumergroup_lag{namespace="n", dohle_cluster="c", dohle_broker="0", consumergroup="g", topic="t", partition="0"}', values: "40 stale"}
      - {series: 'kafka_consumergroup_lag{namespace="n", dohle_cluster="c", dohle_broker="1", consumergroup="g", topic="t", partition="0"}', values: "_ _ _ NaN 70 stale"}
      - {series: 'kafka_consumergroup_lag_sum{namespace="n", dohle_cluster="c", dohle_broker="0", consumergroup="g", topic="t"}', values: "40 stale"}
      - {series: 'kafka_consumergroup_lag_sum{namespace="n", dohle_cluster="c", dohle_broker="1", consumergroup="g", topic="t"}', values: "_ _ _ NaN 70 stale"}
      - {series: 'kafka_consumergroup_lag_seconds{namespace="n", dohle_cluster="c", dohle_broker="0", consumergroup="g", topic="t", partition="0"}', values: "40 stale"}
      - {series: 'kafka_consumergroup_lag_seconds{namespace="n", dohle_cluster="c", dohle_broker="1", consumergroup="g", topic="t", partition="0"}', values: "_ _ _ NaN 70 stale"}
    promql_expr_test:
      - expr: dohle_consumergroup:lag_records:sum
        eval_time: 2m
        exp_samples: [{labels: 'dohle_consumergroup:lag_records:sum{namespace="n", dohle_cluster="c", consumergroup="g", topic="t"}', value: 40}]
      - expr: dohle_consumergroup:lag_records:sum
        eval_time: 3m
        exp_samples: [{labels: 'dohle_consumergroup:lag_records:sum{namespace="n", dohle_cluster="c", consumergroup="g", topic="t"}', value: 40}]
      - expr: dohle_consumergroup:lag_records:sum
        eval_time: 4m
        exp_samples: [{labels: 'dohle_consumergroup:lag_records:sum{namespace="n", dohle_cluster="c", consumergroup="g", topic="t"}', value: 70}]
      - expr: dohle_consumergroup:lag_records:sum
        eval_time: 5m
        exp_samples: []
      - expr: dohle_consumergroup:lag_seconds:max
        eval_time: 2m
        exp_samples: [{labels: 'dohle_consumergroup:lag_seconds:max{namespace="n", dohle_cluster="c", consumergroup="g", topic="t"}', value: 40}]
      - expr: dohle_consumergroup:lag_seconds:max
        eval_time: 3m
        exp_samples: [{labels: 'dohle_consumergroup:lag_seconds:max{namespace="n", dohle_cluster="c", consumergroup="g", topic="t"}', value: 40}]
      - expr: dohle_consumergroup:lag_seconds:max
        eval_time: 4m
        exp_samples: [{labels: 'dohle_consumergroup:lag_seconds:max{namespace="n", dohle_cluster="c", consumergroup="g", topic="t"}', value: 70}]
      - expr: dohle_consumergroup:lag_seconds:max
        eval_time: 5m
        exp_samples: []
  - name: The imbalance ignores dedicated controllers
    interval: 1m
    input_series:
      - {series: 'kafka_server_brokertopicmetrics_bytesin_total{namespace="n", dohle_cluster="c", dohle_broker="0"}', values: "0+180000x5"}
      - {series: 'kafka_server_brokertopicmetrics_bytesin_total{namespace="n", dohle_cluster="c", dohle_broker="1"}', values: "0+60000x5"}
      - {series: 'kafka_server_brokertopicmetrics_bytesin_total{namespace="n", dohle_cluster="c", dohle_broker="1000"}', values: "0x5"}
      - {series: 'kafka_broker_info{namespace="n", dohle_cluster="c", dohle_broker="0"}', values: "1x5"}
      - {series: 'kafka_broker_info{namespace="n", dohle_cluster="c", dohle_broker="1"}', values: "1x5"}
    promql_expr_test:
      - expr: dohle_cluster:traffic_imbalance:ratio
        eval_time: 5m
        exp_samples:
          - {labels: 'dohle_cluster:traffic_imbalance:ratio{namespace="n", dohle_cluster="c", direction="in"}', value: 0.5}
  - name: Restarts, scaling and growth are marked once, also when the source of the series changes
    interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{namespace="n", dohle_cluster="c", dohle_broker="0", instance="a"}', values: "5 5 stale"}
      - {series: 'process_start_time_seconds{namespace="n", dohle_cluster="c", dohle_broker="0", instance="b"}', values: "_ _ _ _ 230x3"}
      - {series: 'dohle_cluster_brokers{namespace="n", dohle_cluster="c"}', values: "3x3 4x3"}
      - {series: 'kafka_topic_partitions{namespace="n", dohle_cluster="c", dohle_broker="0", topic="t"}', values: "3x3 stale"}
      - {series: 'kafka_topic_partitions{namespace="n", dohle_cluster="c", dohle_broker="1", topic="t"}', values: "_ _ _ _ 6x3"}
    promql_expr_test:
      - {expr: '{__name__=~".*:recent"}', eval_time: 1m}
      - expr: dohle_broker:restarted:recent
        eval_time: 4m
        exp_samples:
          - {labels: 'dohle_broker:restarted:recent{namespace="n", dohle_cluster="c", dohle_broker="0"}', value: 1}
      - expr: dohle_cluster:scaled:recent
        eval_time: 4m
        exp_samples:
          - {labels: 'dohle_cluster:scaled:recent{namespace="n", dohle_cluster="c", brokers="4"}', value: 1}
      - expr: dohle_topic:grown:recent
        eval_time: 4m
        exp_samples:
          - {labels: 'dohle_topic:grown:recent{namespace="n", dohle_cluster="c", topic="t", partitions="6"}', value: 1}
      - {expr: '{__name__=~".*:recent"}', eval_time: 5m}
  # Two brokers report the group in minute 0, and none in minute 1. The new coordinator cannot judge it before
  # minute 6, and the group is deleted in minute 7.
  - interval: 1m
    input_series:
      - {series: 'dohle_group_coordinator_partitions{namespace="n", dohle_cluster="c", dohle_broker="1"}', values: "1x12"}
      - {series: 'dohle_group_coordinator_partition_loaded{namespace="n", dohle_cluster="c", dohle_broker="1", partition="0"}', values: "1 stale 1x10"}
      - {series: 'dohle_consumergroup_verdict{namespace="n", dohle_cluster="c", dohle_broker="0", consumergroup="g", verdict="Stuck", bottleneck="None"}', values: "1 stale"}
      - {series: 'dohle_consumergroup_verdict{namespace="n", dohle_cluster="c", dohle_broker="1", consumergroup="g", verdict="Unknown", bottleneck="None"}', values: "1 stale 1x3 stale"}
      - {series: 'dohle_consumergroup_verdict{namespace="n", dohle_cluster="c", dohle_broker="1", consumergroup="g", verdict="KeepsUp", bottleneck="None"}', values: "_x6 1 stale"}
      - {series: 'dohle_consumergroup_consumers_needed{namespace="n", dohle_cluster="c", dohle_broker="0", consumergroup="g"}', values: "4 stale"}
      - {series: 'dohle_consumergroup_consumers_needed{namespace="n", dohle_cluster="c", dohle_broker="1", consumergroup="g"}', values: "NaN stale NaN NaN NaN NaN 3 stale"}
    promql_expr_test:
      - expr: dohle_consumergroup:verdict:info
        eval_time: 0m
        exp_samples: [{labels: 'dohle_consumergroup:verdict:info{namespace="n", dohle_cluster="c", consumergroup="g", verdict="Stuck", bottleneck="None"}', value: 1}]
      - expr: dohle_consumergroup:verdict:info
        eval_time: 2m
        exp_samples: [{labels: 'dohle_consumergroup:verdict:info{namespace="n", dohle_cluster="c", consumergroup="g", verdict="Stuck", bottleneck="None"}', value: 1}]
      - expr: dohle_consumergroup:verdict:info
        eval_time: 5m
        exp_samples: [{labels: 'dohle_consumergroup:verdict:info{namespace="n", dohle_cluster="c", consumergroup="g", verdict="Unknown", bottleneck="None"}', value: 1}]
      - expr: dohle_consumergroup:verdict:info
        eval_time: 6m
        exp_samples: [{labels: 'dohle_consumergroup:verdict:info{namespace="n", dohle_cluster="c", consumergroup="g", verdict="KeepsUp", bottleneck="None"}', value: 1}]
      - expr: dohle_consumergroup:consumers_needed:max
        eval_time: 0m
        exp_samples: [{labels: 'dohle_consumergroup:consumers_needed:max{namespace="n", dohle_cluster="c", consumergroup="g"}', value: 4}]
      - expr: dohle_consumergroup:consumers_needed:max
        eval_time: 1m
        exp_samples: [{labels: 'dohle_consumergroup:consumers_needed:max{namespace="n", dohle_cluster="c", consumergroup="g"}', value: 4}]
      - expr: dohle_consumergroup:consumers_needed:max
        eval_time: 5m
        exp_samples: [{labels: 'dohle_consumergroup:consumers_needed:max{namespace="n", dohle_cluster="c", consumergroup="g"}', value: 4}]
      - expr: dohle_consumergroup:consumers_needed:max
        eval_time: 6m
        exp_samples: [{labels: 'dohle_consumergroup:consumers_needed:max{namespace="n", dohle_cluster="c", consumergroup="g"}', value: 3}]
      - {expr: 'dohle_consumergroup:consumers_needed:max', eval_time: 7m}
      - {expr: 'dohle_consumergroup:verdict:info', eval_time: 7m}
