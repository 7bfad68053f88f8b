# Estimates of the time until a consumer group catches up, until it loses unread records, and until a volume is
# full. docs/metrics.md explains their accuracy. An estimate is +Inf if the event does not happen at the present
# rates. Each rule may use the rules above it in the same group.
groups:
  - name: dohle-consumer-estimates
    rules:
      # The coordinator estimates this time for the whole group. It applies to each topic with unread records.
      - record: dohle_consumergroup:time_to_catch_up:seconds
        expr: >-
          0 * (dohle_consumergroup:lag_records:sum == 0)
          or 0 * dohle_consumergroup:lag_records:sum + on (namespace, dohle_cluster, consumergroup) group_left
            max by (namespace, dohle_cluster, consumergroup) (dohle_consumergroup_catch_up_seconds >= 0)
      # Retention deletes whole segments, so no record of a partition is lost before its oldest segment is due.
      # The limit by size is never reached in a partition that receives no records.
      - record: dohle_partition:time_to_deletion:seconds
        labels: {limit: time}
        expr: >-
          min by (namespace, dohle_cluster, topic, partition) (dohle_partition_retention_headroom_seconds)
          or 0 * max by (namespace, dohle_cluster, topic, partition) (
            kafka_topic_partition_oldest_offset and ignoring (partition) dohle_topic_retention_seconds)
      - record: dohle_partition:time_to_deletion:seconds
        labels: {limit: size}
        expr: >-
          min by (namespace, dohle_cluster, topic, partition) (
            0 * (dohle_partition_retention_headroom_records == 0)
            or dohle_partition_retention_headroom_records / (deriv(kafka_topic_partition_current_offset[5m]) > 0))
      # The time until the lag reaches a limit of retention at the speed at which it grows, or 0 if it is already
      # beyond that limit. A series exists only where the group is more than 30 seconds behind. A lag that does not
      # grow is divided by a tiny speed, and the last comparison drops that result. The subqueries leave out
      # unknown values, and the time before the group fell behind, which would make the speed too low.
      # Retention goes by the timestamps of the records, and not by their arrival.
      - record: dohle_consumergroup_partition:time_to_limit:seconds
        labels: {limit: time}
        expr: >-
          clamp_min(
            min by (namespace, dohle_cluster, topic) (dohle_topic_retention_seconds)
            - on (namespace, dohle_cluster, topic) group_right
            max by (namespace, dohle_cluster, consumergroup, topic, partition) (
              dohle_consumergroup_record_age_seconds and kafka_consumergroup_lag_seconds > 30), 0)
          / clamp(max by (namespace, dohle_cluster, consumergroup, topic, partition) (
            deriv((dohle_consumergroup_record_age_seconds and kafka_consumergroup_lag_seconds > 30)[5m:])
            and kafka_consumergroup_lag_seconds > 30), 1e-12, 1) < 1e9
      - record: dohle_consumergroup_partition:time_to_limit:seconds
        labels: {limit: size}
        expr: >-
          clamp_min(
            min by (namespace, dohle_cluster, topic, partition) (dohle_partition_retention_limit_records)
            - on (namespace, dohle_cluster, topic, partition) group_right
            max by (namespace, dohle_cluster, consumergroup, topic, partition) (
              kafka_consumergroup_lag > 0 unless kafka_consumergroup_lag_seconds <= 30), 0)
          / clamp_min(max by (namespace, dohle_cluster, consumergroup, topic, partition) (
            deriv((kafka_consumergroup_lag > 0 unless kafka_consumergroup_lag_seconds <= 30)[5m:])
            and kafka_consumergroup_lag > 0), 1e-12) < 1e9
      # A record is lost at the later of the two times above. PromQL has no maximum of two vectors, so the rule
      # takes the first time where it is the later one, and otherwise the second. There is no estimate if no
      # leader of the topic is scraped, or if the brokers do not publish their limits and their disks.
      - record: dohle_consumergroup:time_to_loss:seconds
        expr: >-
          min by (namespace, dohle_cluster, consumergroup, topic) (
            dohle_consumergroup_partition:time_to_limit:seconds
              >= ignoring (consumergroup) group_left dohle_partition:time_to_deletion:seconds
            or 0 * dohle_consumergroup_partition:time_to_limit:seconds
              + ignoring (consumergroup) group_left dohle_partition:time_to_deletion:seconds)
          or (0 * max by (namespace, dohle_cluster, consumergroup, topic) (kafka_consumergroup_lag) == 0) + Inf
            and on (namespace, dohle_cluster, topic) kafka_topic_partition_oldest_offset
            and on (namespace, dohle_cluster) dohle_log_dir_capacity_bytes
      - record: dohle_consumergroup:lost_records:sum
        expr: >-
          sum by (namespace, dohle_cluster, consumergroup, topic) (clamp_min(
            max by (namespace, dohle_cluster, topic, partition) (kafka_topic_partition_oldest_offset)
            - on (namespace, dohle_cluster, topic, partition) group_right
            max by (namespace, dohle_cluster, consumergroup, topic, partition) (kafka_consumergroup_current_offset), 0))
  - name: dohle-volume-estimates
    rules:
      # The label `volume` is the name of the volume in the Cluster, or else the path of the log directory. The
      # kubelet's metrics are used for a broker that is down.
      - record: dohle_volume:capacity:bytes
        expr: >-
          max by (namespace, dohle_cluster, dohle_broker, volume) (label_replace(
            label_replace(dohle_log_dir_capacity_bytes, "volume", "$1", "logDirectory", "(.*)"),
            "volume", "$1", "logDirectory", "(?:/var/lib/dohle|.*/volumes/[^/]+)/([^/]+)/log"))
          or on (namespace, dohle_cluster, dohle_broker)
          max by (namespace, dohle_cluster, dohle_broker, volume) (label_replace(
            max by (namespace, persistentvolumeclaim) (kubelet_volume_stats_capacity_bytes)
              * on (namespace, persistentvolumeclaim) group_right dohle_cluster_volume_info,
            "volume", "$1", "persistentvolumeclaim", "(.*)"))
      - record: dohle_volume:available:bytes
        expr: >-
          max by (namespace, dohle_cluster, dohle_broker, volume) (label_replace(
            label_replace(dohle_log_dir_available_bytes, "volume", "$1", "logDirectory", "(.*)"),
            "volume", "$1", "logDirectory", "(?:/var/lib/dohle|.*/volumes/[^/]+)/([^/]+)/log"))
          or on (namespace, dohle_cluster, dohle_broker)
          max by (namespace, dohle_cluster, dohle_broker, volume) (label_replace(
            max by (namespace, persistentvolumeclaim) (kubelet_volume_stats_available_bytes)
              * on (namespace, persistentvolumeclaim) group_right dohle_cluster_volume_info,
            "volume", "$1", "persistentvolumeclaim", "(.*)"))
      - record: dohle_volume:used:bytes
        expr: dohle_volume:capacity:bytes - dohle_volume:available:bytes
      - record: dohle_volume:used:ratio
        expr: dohle_volume:used:bytes / (dohle_volume:capacity:bytes > 0)
      # A filling volume drops its copies of uploaded records, so they count as free. The series exists only for
      # volumes with tiered replicas.
      - record: dohle_volume:required:bytes
        expr: >-
          dohle_volume:used:bytes - max by (namespace, dohle_cluster, dohle_broker, volume) (label_replace(
            label_replace(dohle_log_dir_uploaded_bytes, "volume", "$1", "logDirectory", "(.*)"),
            "volume", "$1", "logDirectory", "(?:/var/lib/dohle|.*/volumes/[^/]+)/([^/]+)/log"))
      # The growth is that of the used space, because the available space jumps when a volume is enlarged.
      - record: dohle_volume:time_to_full:seconds
        expr: >-
          0 * (dohle_volume:available:bytes == 0)
          or (dohle_volume:capacity:bytes - dohle_volume:required:bytes) / (deriv(dohle_volume:required:bytes[1h]) > 0)
          or dohle_volume:required:bytes + Inf
          or dohle_volume:available:bytes / (deriv(dohle_volume:used:bytes[1h]) > 0)
          or dohle_volume:available:bytes + Inf
