# Summaries by cluster, topic and group, for use in other dashboards and alerts.
groups:
  - name: dohle-recording
    rules:
      # A broker's totals include offset commits and acknowledgements, which are not traffic of producers. The totals
      # are used because a topic's own counters only appear on a broker with the first request.
      - record: dohle_cluster:bytes_in:rate5m
        expr: >-
          clamp_min(sum by (namespace, dohle_cluster) (
            rate(kafka_server_brokertopicmetrics_bytesin_total{topic=""}[5m])
            or -rate(kafka_server_brokertopicmetrics_bytesin_total{topic=~"__consumer_offsets|__share_group_state"}[5m])), 0)
      - record: dohle_cluster:bytes_out:rate5m
        expr: sum by (namespace, dohle_cluster) (rate(kafka_server_brokertopicmetrics_bytesout_total{topic=""}[5m]))
      - record: dohle_cluster:records_in:rate5m
        expr: >-
          clamp_min(sum by (namespace, dohle_cluster) (
            rate(kafka_server_brokertopicmetrics_messagesin_total{topic=""}[5m])
            or -rate(kafka_server_brokertopicmetrics_messagesin_total{topic=~"__consumer_offsets|__share_group_state"}[5m])), 0)
      - record: dohle_cluster:stored_bytes:sum
        expr: sum by (namespace, dohle_cluster) (kafka_log_log_size)
      # The share of the group coordinators that the latest scrapes have reached. Below 1, some groups may be missing.
      - record: dohle_cluster:coordinators_scraped:ratio
        expr: >-
          (count by (namespace, dohle_cluster) (max by (namespace, dohle_cluster, partition) (dohle_group_coordinator_partition_loaded))
            or 0 * max by (namespace, dohle_cluster) (dohle_group_coordinator_partitions))
          / (max by (namespace, dohle_cluster) (dohle_group_coordinator_partitions) > 0)
      # Brokers are scraped at different moments, so a group whose coordinator moves can briefly appear twice or not
      # at all. The two rules below count such a group once. They keep their previous value while a coordinator is
      # missing or the lag is unknown (NaN, which fails the comparison with 0). An offset beyond the log end
      # makes the previous value misleading, so the rules then have none.
      - record: dohle_consumergroup:lag_seconds:max
        expr: >-
          max by (namespace, dohle_cluster, consumergroup, topic) (kafka_consumergroup_lag_seconds) >= 0
          or dohle_consumergroup:lag_seconds:max and on (namespace, dohle_cluster, consumergroup, topic) kafka_consumergroup_lag_sum
            unless on (namespace, dohle_cluster, consumergroup, topic) dohle_consumergroup_partitions_beyond_end > 0
          or dohle_consumergroup:lag_seconds:max and on (namespace, dohle_cluster) dohle_cluster:coordinators_scraped:ratio < 1
      # kafka_consumergroup_lag_sum is the fallback for a group that exceeds the limit on series.
      - record: dohle_consumergroup:lag_records:sum
        expr: >-
          (sum by (namespace, dohle_cluster, consumergroup, topic) (
              max by (namespace, dohle_cluster, consumergroup, topic, partition) (kafka_consumergroup_lag))
            or max by (namespace, dohle_cluster, consumergroup, topic) (kafka_consumergroup_lag_sum)) >= 0
          or dohle_consumergroup:lag_records:sum and on (namespace, dohle_cluster, consumergroup, topic) kafka_consumergroup_lag_sum
            unless on (namespace, dohle_cluster, consumergroup, topic) dohle_consumergroup_partitions_beyond_end > 0
          or dohle_consumergroup:lag_records:sum and on (namespace, dohle_cluster) dohle_cluster:coordinators_scraped:ratio < 1
      # A new coordinator needs some time to judge a group, so the previous verdict stays for up to three minutes.
      - record: dohle_consumergroup:verdict:info
        expr: >-
          topk by (namespace, dohle_cluster, consumergroup) (1,
            group by (namespace, dohle_cluster, consumergroup, verdict, bottleneck) (dohle_consumergroup_verdict{verdict!="Unknown"}))
          or on (namespace, dohle_cluster, consumergroup)
            (dohle_consumergroup:verdict:info and on (namespace, dohle_cluster, consumergroup) dohle_consumergroup_verdict
              or dohle_consumergroup:verdict:info and on (namespace, dohle_cluster) dohle_cluster:coordinators_scraped:ratio < 1)
            and on (namespace, dohle_cluster, consumergroup) last_over_time(dohle_consumergroup_verdict{verdict!="Unknown"}[3m])
          or on (namespace, dohle_cluster, consumergroup)
            group by (namespace, dohle_cluster, consumergroup, verdict, bottleneck) (dohle_consumergroup_verdict)
      # An autoscaler reads this rule, so it keeps the previous value for as long as the group exists or may exist.
      - record: dohle_consumergroup:consumers_needed:max
        expr: >-
          max by (namespace, dohle_cluster, consumergroup) (dohle_consumergroup_consumers_needed >= 0)
          or dohle_consumergroup:consumers_needed:max and on (namespace, dohle_cluster, consumergroup) dohle_consumergroup_consumers_needed
          or dohle_consumergroup:consumers_needed:max and on (namespace, dohle_cluster) dohle_cluster:coordinators_scraped:ratio < 1
      # kafka_broker_info excludes dedicated controllers, which have no client traffic.
      - record: dohle_broker:bytes_in:rate2m
        expr: >-
          clamp_min(sum by (namespace, dohle_cluster, dohle_broker) (
            rate(kafka_server_brokertopicmetrics_bytesin_total{topic=""}[2m])
            or -rate(kafka_server_brokertopicmetrics_bytesin_total{topic=~"__consumer_offsets|__share_group_state"}[2m])), 0)
          and on (namespace, dohle_cluster, dohle_broker) kafka_broker_info
      - record: dohle_broker:bytes_out:rate2m
        expr: >-
          sum by (namespace, dohle_cluster, dohle_broker) (rate(kafka_server_brokertopicmetrics_bytesout_total{topic=""}[2m]))
          and on (namespace, dohle_cluster, dohle_broker) kafka_broker_info
      # The largest distance of a broker from the mean, as a fraction of the mean. Less than 1 KiB/s counts as idle.
      - record: dohle_cluster:traffic_imbalance:ratio
        labels: {direction: in}
        expr: >-
          max by (namespace, dohle_cluster) (abs(dohle_broker:bytes_in:rate2m
            / on (namespace, dohle_cluster) group_left () (avg by (namespace, dohle_cluster) (dohle_broker:bytes_in:rate2m) >= 1024) - 1))
          or 0 * max by (namespace, dohle_cluster) (dohle_broker:bytes_in:rate2m)
      - record: dohle_cluster:traffic_imbalance:ratio
        labels: {direction: out}
        expr: >-
          max by (namespace, dohle_cluster) (abs(dohle_broker:bytes_out:rate2m
            / on (namespace, dohle_cluster) group_left () (avg by (namespace, dohle_cluster) (dohle_broker:bytes_out:rate2m) >= 1024) - 1))
          or 0 * max by (namespace, dohle_cluster) (dohle_broker:bytes_out:rate2m)
      - record: dohle_topic:partitions:max
        expr: max by (namespace, dohle_cluster, topic) (kafka_topic_partitions)
      - record: dohle_cluster:brokers:max
        expr: max by (namespace, dohle_cluster) (dohle_cluster_brokers)
      - record: dohle_broker:start_time_seconds:max
        expr: max by (namespace, dohle_cluster, dohle_broker) (process_start_time_seconds{dohle_broker!=""})
      # The next three series exist for a minute after their event, and dashboards show them as annotations. They
      # compare with the last known value, so they also notice a change across a gap of up to an hour, and
      # a failed scrape does not interrupt them. A start time moves by a second if the clock is corrected.
      - record: dohle_broker:restarted:recent
        expr: >-
          group by (namespace, dohle_cluster, dohle_broker) (
            last_over_time(dohle_broker:start_time_seconds:max[1m]) - 1.5
            > last_over_time(dohle_broker:start_time_seconds:max[1h] offset 1m))
      - record: dohle_cluster:scaled:recent
        expr: >-
          count_values by (namespace, dohle_cluster) ("brokers",
            last_over_time(dohle_cluster:brokers:max[1m]) != last_over_time(dohle_cluster:brokers:max[1h] offset 1m))
      - record: dohle_topic:grown:recent
        expr: >-
          count_values by (namespace, dohle_cluster, topic) ("partitions",
            last_over_time(dohle_topic:partitions:max[1m]) > last_over_time(dohle_topic:partitions:max[1h] offset 1m))
