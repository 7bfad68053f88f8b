# `promtool test rules` of estimates.yaml.
rule_files: [recording.yaml, estimates.yaml]
group_eval_order: [dohle-recording, dohle-consumer-estimates, dohle-volume-estimates]
evaluation_interval: 1m
tests:
  - name: The time to catch up is the coordinator's estimate, in each topic with unread records
    interval: 1m
    input_series:
      - {series: 'kafka_consumergroup_lag{namespace="n", dohle_cluster="c", consumergroup="gaining", topic="t", partition="0"}', values: "1200-60x10"}
      - {series: 'kafka_consumergroup_lag{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "500x10"}
      - {series: 'kafka_consumergroup_lag{namespace="n", dohle_cluster="c", consumergroup="current", topic="t", partition="0"}', values: "0x10"}
      - {series: 'kafka_consumergroup_lag{namespace="n", dohle_cluster="c", consumergroup="new", topic="t", partition="0"}', values: "500x10"}
      - {series: 'dohle_consumergroup_catch_up_seconds{namespace="n", dohle_cluster="c", consumergroup="gaining"}', values: "1200-60x10"}
      - {series: 'dohle_consumergroup_catch_up_seconds{namespace="n", dohle_cluster="c", consumergroup="stopped"}', values: "_x10 Inf"}
      - {series: 'dohle_consumergroup_catch_up_seconds{namespace="n", dohle_cluster="c", consumergroup="new"}', values: "_x10 NaN"}
    promql_expr_test:
      - expr: round(dohle_consumergroup:time_to_catch_up:seconds)
        eval_time: 10m
        exp_samples:
          - {labels: '{namespace="n", dohle_cluster="c", consumergroup="gaining", topic="t"}', value: 600}
          - {labels: '{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t"}', value: .inf}
          - {labels: '{namespace="n", dohle_cluster="c", consumergroup="current", topic="t"}', value: 0}
  - name: The time to loss follows the speed at which the group falls behind
    interval: 1m
    input_series:
      - {series: 'kafka_topic_partition_oldest_offset{namespace="n", dohle_cluster="c", topic="t", partition="0"}', values: "0x10"}
      - {series: 'dohle_log_dir_available_bytes{namespace="n", dohle_cluster="c", dohle_broker="0", logDirectory="/var/lib/dohle/fast-data/log"}', values: "1x10"}
      - {series: 'dohle_log_dir_capacity_bytes{namespace="n", dohle_cluster="c", dohle_broker="0", logDirectory="/var/lib/dohle/fast-data/log"}', values: "2x10"}
      - {series: 'dohle_topic_retention_seconds{namespace="n", dohle_cluster="c", topic="t"}', values: "3600x10"}
      - {series: 'dohle_partition_retention_headroom_seconds{namespace="n", dohle_cluster="c", topic="t", partition="0"}', values: "0x10"}
      - {series: 'kafka_consumergroup_lag{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "9x10"}
      - {series: 'kafka_consumergroup_lag_seconds{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "600+60x10"}
      - {series: 'dohle_consumergroup_record_age_seconds{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "600+60x10"}
      - {series: 'kafka_consumergroup_lag{namespace="n", dohle_cluster="c", consumergroup="slow", topic="t", partition="0"}', values: "9x10"}
      - {series: 'kafka_consumergroup_lag_seconds{namespace="n", dohle_cluster="c", consumergroup="slow", topic="t", partition="0"}', values: "600+30x10"}
      - {series: 'dohle_consumergroup_record_age_seconds{namespace="n", dohle_cluster="c", consumergroup="slow", topic="t", partition="0"}', values: "600+30x10"}
      - {series: 'kafka_consumergroup_lag{namespace="n", dohle_cluster="c", consumergroup="gaining", topic="t", partition="0"}', values: "9x10"}
      - {series: 'kafka_consumergroup_lag_seconds{namespace="n", dohle_cluster="c", consumergroup="gaining", topic="t", partition="0"}', values: "900-30x10"}
      - {series: 'dohle_consumergroup_record_age_seconds{namespace="n", dohle_cluster="c", consumergroup="gaining", topic="t", partition="0"}', values: "900-30x10"}
      - {series: 'kafka_consumergroup_lag{namespace="n", dohle_cluster="c", consumergroup="current", topic="t", partition="0"}', values: "9x10"}
      - {series: 'kafka_consumergroup_lag_seconds{namespace="n", dohle_cluster="c", consumergroup="current", topic="t", partition="0"}', values: "0+2x10"}
      - {series: 'dohle_consumergroup_record_age_seconds{namespace="n", dohle_cluster="c", consumergroup="current", topic="t", partition="0"}', values: "0+2x10"}
      - {series: 'kafka_consumergroup_lag{namespace="n", dohle_cluster="c", consumergroup="overdue", topic="t", partition="0"}', values: "9x10"}
      - {series: 'kafka_consumergroup_lag_seconds{namespace="n", dohle_cluster="c", consumergroup="overdue", topic="t", partition="0"}', values: "5000-30x10"}
      - {series: 'dohle_consumergroup_record_age_seconds{namespace="n", dohle_cluster="c", consumergroup="overdue", topic="t", partition="0"}', values: "5000-30x10"}
    promql_expr_test:
      - expr: round(dohle_consumergroup:time_to_loss:seconds)
        eval_time: 10m
        exp_samples:
          - {labels: '{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t"}', value: 2400}
          - {labels: '{namespace="n", dohle_cluster="c", consumergroup="slow", topic="t"}', value: 5400}
          - {labels: '{namespace="n", dohle_cluster="c", consumergroup="gaining", topic="t"}', value: .inf}
          - {labels: '{namespace="n", dohle_cluster="c", consumergroup="current", topic="t"}', value: .inf}
          - {labels: '{namespace="n", dohle_cluster="c", consumergroup="overdue", topic="t"}', value: 0}
  - name: The estimate is right soon after a group has stopped, and after an unknown lag
    interval: 1m
    input_series:
      - {series: 'dohle_topic_retention_seconds{namespace="n", dohle_cluster="c", topic="t"}', values: "3600x10"}
      - {series: 'kafka_topic_partition_oldest_offset{namespace="n", dohle_cluster="c", topic="t", partition="0"}', values: "0x10"}
      - {series: 'kafka_consumergroup_lag_seconds{namespace="n", dohle_cluster="c", consumergroup="g", topic="t", partition="0"}', values: "1x7 60 NaN 180"}
      - {series: 'dohle_consumergroup_record_age_seconds{namespace="n", dohle_cluster="c", consumergroup="g", topic="t", partition="0"}', values: "1x7 60 NaN 180"}
    promql_expr_test:
      - expr: round(dohle_consumergroup:time_to_loss:seconds)
        eval_time: 10m
        exp_samples: [{labels: '{namespace="n", dohle_cluster="c", consumergroup="g", topic="t"}', value: 3420}]
  - name: A record survives until the newest record of its segment has expired
    interval: 1m
    input_series:
      - {series: 'kafka_topic_partition_oldest_offset{namespace="n", dohle_cluster="c", topic="t", partition="0"}', values: "0x10"}
      - {series: 'dohle_log_dir_available_bytes{namespace="n", dohle_cluster="c", dohle_broker="0", logDirectory="/var/lib/dohle/fast-data/log"}', values: "1x10"}
      - {series: 'dohle_log_dir_capacity_bytes{namespace="n", dohle_cluster="c", dohle_broker="0", logDirectory="/var/lib/dohle/fast-data/log"}', values: "2x10"}
      - {series: 'dohle_topic_retention_seconds{namespace="n", dohle_cluster="c", topic="t"}', values: "3600x10"}
      - {series: 'dohle_partition_retention_headroom_seconds{namespace="n", dohle_cluster="c", topic="t", partition="0"}', values: "3600-60x10"}
      - {series: 'kafka_consumergroup_lag{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "9x10"}
      - {series: 'kafka_consumergroup_lag_seconds{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "9000+60x10"}
      - {series: 'dohle_consumergroup_record_age_seconds{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "9000+60x10"}
    promql_expr_test:
      - expr: round(dohle_consumergroup:time_to_loss:seconds)
        eval_time: 10m
        exp_samples:
          - {labels: '{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t"}', value: 3000}
  - name: The limit by time applies while the headroom is unknown
    interval: 1m
    input_series:
      - {series: 'dohle_log_dir_available_bytes{namespace="n", dohle_cluster="c", dohle_broker="0", logDirectory="/var/lib/dohle/fast-data/log"}', values: "1x10"}
      - {series: 'dohle_log_dir_capacity_bytes{namespace="n", dohle_cluster="c", dohle_broker="0", logDirectory="/var/lib/dohle/fast-data/log"}', values: "2x10"}
      - {series: 'dohle_topic_retention_seconds{namespace="n", dohle_cluster="c", topic="t"}', values: "3600x10"}
      - {series: 'kafka_topic_partition_oldest_offset{namespace="n", dohle_cluster="c", topic="t", partition="0"}', values: "0x10"}
      - {series: 'kafka_consumergroup_lag{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "9x10"}
      - {series: 'kafka_consumergroup_lag_seconds{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "600+60x10"}
      - {series: 'dohle_consumergroup_record_age_seconds{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "600+60x10"}
    promql_expr_test:
      - expr: round(dohle_consumergroup:time_to_loss:seconds)
        eval_time: 10m
        exp_samples:
          - {labels: '{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t"}', value: 2400}
  - name: The limit by size wins if it comes first
    interval: 1m
    input_series:
      - {series: 'kafka_topic_partition_oldest_offset{namespace="n", dohle_cluster="c", topic="t", partition="0"}', values: "0x10"}
      - {series: 'dohle_log_dir_available_bytes{namespace="n", dohle_cluster="c", dohle_broker="0", logDirectory="/var/lib/dohle/fast-data/log"}', values: "1x10"}
      - {series: 'dohle_log_dir_capacity_bytes{namespace="n", dohle_cluster="c", dohle_broker="0", logDirectory="/var/lib/dohle/fast-data/log"}', values: "2x10"}
      - {series: 'dohle_partition_retention_limit_records{namespace="n", dohle_cluster="c", topic="t", partition="0"}', values: "6000x10"}
      - {series: 'dohle_partition_retention_headroom_records{namespace="n", dohle_cluster="c", topic="t", partition="0"}', values: "0x10"}
      - {series: 'kafka_topic_partition_current_offset{namespace="n", dohle_cluster="c", topic="t", partition="0"}', values: "0+120x10"}
      - {series: 'dohle_topic_retention_seconds{namespace="n", dohle_cluster="c", topic="t"}', values: "9000x10"}
      - {series: 'dohle_partition_retention_headroom_seconds{namespace="n", dohle_cluster="c", topic="t", partition="0"}', values: "0x10"}
      - {series: 'kafka_consumergroup_lag{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "0+120x10"}
      - {series: 'kafka_consumergroup_lag_seconds{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "0+60x10"}
      - {series: 'dohle_consumergroup_record_age_seconds{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "0+60x10"}
      - {series: 'kafka_consumergroup_lag{namespace="n", dohle_cluster="c", consumergroup="steady", topic="t", partition="0"}', values: "600x10"}
      - {series: 'kafka_consumergroup_lag_seconds{namespace="n", dohle_cluster="c", consumergroup="steady", topic="t", partition="0"}', values: "300x10"}
      - {series: 'dohle_consumergroup_record_age_seconds{namespace="n", dohle_cluster="c", consumergroup="steady", topic="t", partition="0"}', values: "300x10"}
    promql_expr_test:
      - expr: round(dohle_consumergroup:time_to_loss:seconds)
        eval_time: 10m
        exp_samples:
          - {labels: '{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t"}', value: 2400}
          - {labels: '{namespace="n", dohle_cluster="c", consumergroup="steady", topic="t"}', value: .inf}
  - name: The oldest segment is deleted by size only when the newer ones fill the limit
    interval: 1m
    input_series:
      - {series: 'kafka_topic_partition_oldest_offset{namespace="n", dohle_cluster="c", topic="t", partition="0"}', values: "0x10"}
      - {series: 'dohle_log_dir_available_bytes{namespace="n", dohle_cluster="c", dohle_broker="0", logDirectory="/var/lib/dohle/fast-data/log"}', values: "1x10"}
      - {series: 'dohle_log_dir_capacity_bytes{namespace="n", dohle_cluster="c", dohle_broker="0", logDirectory="/var/lib/dohle/fast-data/log"}', values: "2x10"}
      - {series: 'dohle_partition_retention_limit_records{namespace="n", dohle_cluster="c", topic="t", partition="0"}', values: "6000x10"}
      - {series: 'dohle_partition_retention_headroom_records{namespace="n", dohle_cluster="c", topic="t", partition="0"}', values: "3000-120x10"}
      - {series: 'kafka_topic_partition_current_offset{namespace="n", dohle_cluster="c", topic="t", partition="0"}', values: "0+120x10"}
      - {series: 'kafka_consumergroup_lag{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "9000+120x10"}
      - {series: 'kafka_consumergroup_lag_seconds{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "600+60x10"}
      - {series: 'dohle_consumergroup_record_age_seconds{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "600+60x10"}
    promql_expr_test:
      - expr: round(dohle_consumergroup:time_to_loss:seconds)
        eval_time: 10m
        exp_samples:
          - {labels: '{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t"}', value: 900}
  - name: An idle topic never reaches the limit by size
    interval: 1m
    input_series:
      - {series: 'kafka_topic_partition_oldest_offset{namespace="n", dohle_cluster="c", topic="t", partition="0"}', values: "0x10"}
      - {series: 'dohle_log_dir_available_bytes{namespace="n", dohle_cluster="c", dohle_broker="0", logDirectory="/var/lib/dohle/fast-data/log"}', values: "1x10"}
      - {series: 'dohle_log_dir_capacity_bytes{namespace="n", dohle_cluster="c", dohle_broker="0", logDirectory="/var/lib/dohle/fast-data/log"}', values: "2x10"}
      - {series: 'dohle_partition_retention_limit_records{namespace="n", dohle_cluster="c", topic="t", partition="0"}', values: "6000x10"}
      - {series: 'dohle_partition_retention_headroom_records{namespace="n", dohle_cluster="c", topic="t", partition="0"}', values: "10x10"}
      - {series: 'kafka_topic_partition_current_offset{namespace="n", dohle_cluster="c", topic="t", partition="0"}', values: "9000x10"}
      - {series: 'kafka_consumergroup_lag{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "9000x10"}
      - {series: 'kafka_consumergroup_lag_seconds{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "600+60x10"}
      - {series: 'dohle_consumergroup_record_age_seconds{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "600+60x10"}
    promql_expr_test:
      - expr: round(dohle_consumergroup:time_to_loss:seconds)
        eval_time: 10m
        exp_samples:
          - {labels: '{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t"}', value: .inf}
  - name: A topic that is only compacted loses nothing
    interval: 1m
    input_series:
      - {series: 'dohle_log_dir_available_bytes{namespace="n", dohle_cluster="c", dohle_broker="0", logDirectory="/var/lib/dohle/fast-data/log"}', values: "1x10"}
      - {series: 'dohle_log_dir_capacity_bytes{namespace="n", dohle_cluster="c", dohle_broker="0", logDirectory="/var/lib/dohle/fast-data/log"}', values: "2x10"}
      - {series: 'kafka_topic_partition_oldest_offset{namespace="n", dohle_cluster="c", topic="t", partition="0"}', values: "0x10"}
      - {series: 'kafka_consumergroup_lag{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "0+120x10"}
      - {series: 'kafka_consumergroup_lag_seconds{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "600+60x10"}
      - {series: 'dohle_consumergroup_record_age_seconds{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "600+60x10"}
    promql_expr_test:
      - expr: round(dohle_consumergroup:time_to_loss:seconds)
        eval_time: 10m
        exp_samples:
          - {labels: '{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t"}', value: .inf}
  - name: Brokers that publish no limits give no estimate
    interval: 1m
    input_series:
      - {series: 'kafka_topic_partition_oldest_offset{namespace="n", dohle_cluster="c", topic="t", partition="0"}', values: "0x10"}
      - {series: 'kafka_consumergroup_lag{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "0+120x10"}
      - {series: 'kafka_consumergroup_lag_seconds{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "600+60x10"}
      - {series: 'dohle_consumergroup_record_age_seconds{namespace="n", dohle_cluster="c", consumergroup="stopped", topic="t", partition="0"}', values: "600+60x10"}
    promql_expr_test:
      - {expr: 'round(dohle_consumergroup:time_to_loss:seconds)', eval_time: 10m}
  - name: Records below the log start offset are lost
    interval: 1m
    input_series:
      - {series: 'kafka_topic_partition_oldest_offset{namespace="n", dohle_cluster="c", topic="t", partition="0"}', values: "50x10"}
      - {series: 'kafka_consumergroup_current_offset{namespace="n", dohle_cluster="c", consumergroup="late", topic="t", partition="0"}', values: "20x10"}
      - {series: 'kafka_consumergroup_current_offset{namespace="n", dohle_cluster="c", consumergroup="current", topic="t", partition="0"}', values: "70x10"}
    promql_expr_test:
      - expr: round(dohle_consumergroup:lost_records:sum)
        eval_time: 10m
        exp_samples:
          - {labels: '{namespace="n", dohle_cluster="c", consumergroup="late", topic="t"}', value: 30}
          - {labels: '{namespace="n", dohle_cluster="c", consumergroup="current", topic="t"}', value: 0}
  - name: The time until a volume is full survives its expansion
    interval: 1m
    input_series:
      - {series: 'dohle_log_dir_available_bytes{namespace="n", dohle_cluster="c", dohle_broker="0", logDirectory="/var/lib/dohle/fast-data/log"}', values: "6000-60x4 11700-60x5"}
      - {series: 'dohle_log_dir_capacity_bytes{namespace="n", dohle_cluster="c", dohle_broker="0", logDirectory="/var/lib/dohle/fast-data/log"}', values: "9000x4 15000x5"}
      - {series: 'dohle_log_dir_available_bytes{namespace="n", dohle_cluster="c", dohle_broker="1", logDirectory="/var/lib/dohle/fast-data/log"}', values: "500x10"}
      - {series: 'dohle_log_dir_capacity_bytes{namespace="n", dohle_cluster="c", dohle_broker="1", logDirectory="/var/lib/dohle/fast-data/log"}', values: "9000x10"}
      - {series: 'dohle_log_dir_available_bytes{namespace="n", dohle_cluster="c", dohle_broker="2", logDirectory="/var/lib/dohle/fast-data/log"}', values: "0x10"}
      - {series: 'dohle_log_dir_capacity_bytes{namespace="n", dohle_cluster="c", dohle_broker="2", logDirectory="/var/lib/dohle/fast-data/log"}', values: "9000x10"}
    promql_expr_test:
      - expr: round(dohle_volume:time_to_full:seconds)
        eval_time: 10m
        exp_samples:
          - {labels: '{namespace="n", dohle_cluster="c", dohle_broker="0", volume="fast-data"}', value: 11400}
          - {labels: '{namespace="n", dohle_cluster="c", dohle_broker="1", volume="fast-data"}', value: .inf}
          - {labels: '{namespace="n", dohle_cluster="c", dohle_broker="2", volume="fast-data"}', value: 0}
  - name: Uploaded records do not fill a volume
    interval: 1m
    input_series:
      - {series: 'dohle_log_dir_available_bytes{namespace="n", dohle_cluster="c", dohle_broker="0", logDirectory="/var/lib/dohle/uploading/log"}', values: "6000-60x10"}
      - {series: 'dohle_log_dir_capacity_bytes{namespace="n", dohle_cluster="c", dohle_broker="0", logDirectory="/var/lib/dohle/uploading/log"}', values: "9000x10"}
      - {series: 'dohle_log_dir_uploaded_bytes{namespace="n", dohle_cluster="c", dohle_broker="0", logDirectory="/var/lib/dohle/uploading/log"}', values: "600+60x10"}
      - {series: 'dohle_log_dir_available_bytes{namespace="n", dohle_cluster="c", dohle_broker="0", logDirectory="/var/lib/dohle/stalled/log"}', values: "6000-60x10"}
      - {series: 'dohle_log_dir_capacity_bytes{namespace="n", dohle_cluster="c", dohle_broker="0", logDirectory="/var/lib/dohle/stalled/log"}', values: "9000x10"}
      - {series: 'dohle_log_dir_uploaded_bytes{namespace="n", dohle_cluster="c", dohle_broker="0", logDirectory="/var/lib/dohle/stalled/log"}', values: "600x10"}
    promql_expr_test:
      - expr: round(dohle_volume:time_to_full:seconds)
        eval_time: 10m
        exp_samples:
          - {labels: '{namespace="n", dohle_cluster="c", dohle_broker="0", volume="uploading"}', value: .inf}
          - {labels: '{namespace="n", dohle_cluster="c", dohle_broker="0", volume="stalled"}', value: 6000}
