# The group dohle-brokers watches the brokers. The group dohle-operator watches the operator and the status of
# Clusters and Topics. Every alert needs a runbook in docs/runbooks and a test in alerts_test.yaml.
groups:
  - name: dohle-brokers
    rules:
      - alert: DohleBrokerDown
        expr: up{dohle_cluster!=""} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Prometheus cannot scrape broker {{ $labels.dohle_broker }} of {{ $labels.namespace }}/{{ $labels.dohle_cluster }}.
          description: The broker's metrics have been unavailable for one minute. Check the events and the log of its Pod.
          runbook: docs/runbooks/DohleBrokerDown.md
      - alert: DohleBrokersMissing
        expr: dohle_cluster_brokers_ready < dohle_cluster_brokers
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Only {{ $value }} brokers of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} are ready.
          description: The Cluster specifies more brokers. Its conditions and status.plan show what the operator is waiting for.
          runbook: docs/runbooks/DohleBrokersMissing.md
      - alert: DohleNoActiveController
        # The count is 0 for a cluster that has scrape targets, if no controller responds. A new Cluster has no
        # controller while its images are pulled, and DohleBrokersMissing reports it if that takes too long.
        expr: >-
          (sum by (namespace, dohle_cluster) (kafka_controller_kafkacontroller_activecontrollercount)
          or 0 * max by (namespace, dohle_cluster) (up{dohle_cluster!=""})) != 1
          unless on (namespace, dohle_cluster) dohle_cluster_phase{phase=~"Pending|Creating|Hibernated|Deleting"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Cluster {{ $labels.namespace }}/{{ $labels.dohle_cluster }} has {{ $value }} active controllers instead of one.
          description: Without an active controller, the cluster cannot elect leaders or create topics. Check that a majority of the voters is running, and that Prometheus scrapes them.
          runbook: docs/runbooks/DohleNoActiveController.md
      - alert: DohleOfflinePartitions
        expr: max by (namespace, dohle_cluster) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} have no leader."
          description: Clients can neither write to these partitions nor read from them. Restore the brokers or log directories that hold their replicas.
          runbook: docs/runbooks/DohleOfflinePartitions.md
      - alert: DohleUnderReplicatedPartitions
        expr: sum by (namespace, dohle_cluster) (kafka_server_replicamanager_underreplicatedpartitions) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} have a replica that is out of sync."
          description: A broker is down or cannot keep up. Another failure could make these partitions unavailable.
          runbook: docs/runbooks/DohleUnderReplicatedPartitions.md
      - alert: DohleBelowMinInSyncReplicas
        expr: sum by (namespace, dohle_cluster) (kafka_server_replicamanager_underminisrpartitioncount) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} have fewer in-sync replicas than min.insync.replicas."
          description: These partitions reject writes with acks=all. Restore the brokers that hold their other replicas.
          runbook: docs/runbooks/DohleBelowMinInSyncReplicas.md
      - alert: DohleLogDirOffline
        expr: kafka_log_logmanager_offlinelogdirectorycount > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} log directories of broker {{ $labels.dohle_broker }} of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} are offline."
          description: The broker's log names the error. Repair or replace the volume, and then restart the broker.
          runbook: docs/runbooks/DohleLogDirOffline.md
      - alert: DohleStorageRefuses
        expr: sum by (namespace, dohle_cluster, dohle_broker, instance) (increase(dohle_storage_errors_total[5m])) > 0
        labels: {severity: critical}
        annotations:
          summary: The storage of broker {{ $labels.dohle_broker }} of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} is failing requests.
          description: The disk is full, read-only or faulty, or stored records are corrupt. The broker's log names the cause.
          runbook: docs/runbooks/DohleStorageRefuses.md
      - alert: DohleDamagedReplicas
        expr: max by (namespace, dohle_cluster, dohle_broker) (dohle_log_damaged_replicas) > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: Broker {{ $labels.dohle_broker }} of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} has {{ $value }} damaged replicas that it has not repaired.
          description: Consumers cannot read the damaged records from this broker. Its log names the partitions and what prevents the repair.
          runbook: docs/runbooks/DohleDamagedReplicas.md
      # A loss lasts, so the alert bridges the restarts in which no node reports it.
      - alert: DohleRecordsLost
        expr: >-
          (max by (namespace, dohle_cluster) (dohle_losses)
            or max by (namespace, dohle_cluster) (last_over_time(dohle_losses[1h]))) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.namespace }}/{{ $labels.dohle_cluster }} has {{ $value }} unacknowledged losses of records."
          description: Records that may have been committed are no longer served. They may still be set aside or in the backup. Run dohle cluster losses.
          runbook: docs/runbooks/DohleRecordsLost.md
      # The last stable offset is the high watermark minus the lag. Together with `for`, the wait is five minutes
      # longer than the default of transaction.max.timeout.ms.
      - alert: DohleLastStableOffsetStuck
        expr: |-
          max by (namespace, dohle_cluster, topic, partition) (
            kafka_topic_partition_current_offset - (kafka_cluster_partition_laststableoffsetlag > 0))
          == max by (namespace, dohle_cluster, topic, partition) (
            kafka_topic_partition_current_offset offset 15m - (kafka_cluster_partition_laststableoffsetlag offset 15m > 0))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: An open transaction has held partition {{ $labels.partition }} of {{ $labels.topic }} in {{ $labels.namespace }}/{{ $labels.dohle_cluster }} at the same offset for 20 minutes.
          description: Consumers with read_committed cannot read past that offset, and compaction stops there.
          runbook: docs/runbooks/DohleLastStableOffsetStuck.md
      - alert: DohleInvalidSettings
        expr: max by (namespace, dohle_cluster) (dohle_config_invalid_settings) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Cluster {{ $labels.namespace }}/{{ $labels.dohle_cluster }} has {{ $value }} stored settings that its nodes cannot use.
          description: If a setting concerns retention, the affected topics keep all records. The brokers' logs name the settings.
          runbook: docs/runbooks/DohleInvalidSettings.md
      # Every broker with a backup has the counter of pauses, even if it knows no restore point. A cause counts
      # for five minutes after its last report, so that alternating causes do not keep the alert pending.
      - alert: DohleBackupTooOld
        expr: >-
          (
            max by (namespace, dohle_cluster, cause) (max_over_time(dohle_backup_problem[5m]))
            or on (namespace, dohle_cluster)
            label_replace(group by (namespace, dohle_cluster) (dohle_backup_pauses_total), "cause", "Unknown", "", "")
          )
          and on (namespace, dohle_cluster) dohle_backup_pauses_total
          unless on (namespace, dohle_cluster) time() - (dohle_backup_last_restore_point_timestamp_seconds > 0) <= 300
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: The backup of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} has no recent complete restore point. The cause is {{ $labels.cause }}.
          description: Recent records would be lost with the cluster. The metric dohle_backup_stale_partitions shows whether only some partitions are affected.
          runbook: docs/runbooks/DohleBackupTooOld.md
      # A new controller needs a moment to learn of a problem, so each one counts for a minute after its last report.
      - alert: DohleLinkProblem
        expr: max by (namespace, dohle_cluster, reason) (max_over_time(dohle_link_problems{reason!="SourceWritten"}[1m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The link of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} has the problem {{ $labels.reason }}.
          description: Records or offsets may not be copied. Run dohle link status for the remedy.
          runbook: docs/runbooks/DohleLinkProblem.md
      # A mirror whose lag is unknown has no series, so the second term compares their number with that of the mirrors.
      - alert: DohleLinkLag
        expr: >-
          max by (namespace, dohle_cluster) (dohle_link_lag_seconds) > 300
          or sum by (namespace, dohle_cluster) (dohle_link_topics{phase=~"Copying|Promoting|Finishing"}) > 0
          unless sum by (namespace, dohle_cluster) (dohle_link_topics{phase=~"Copying|Promoting|Finishing"})
            <= count by (namespace, dohle_cluster) (dohle_link_lag_seconds)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A mirror of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} is more than five minutes behind, or its lag is unknown.
          description: A failover would lose the records that have not arrived. Run dohle link status.
          runbook: docs/runbooks/DohleLinkLag.md
      - alert: DohleLinkSourceWritten
        expr: max by (namespace, dohle_cluster) (max_over_time(dohle_link_problems{reason="SourceWritten"}[5m])) > 0
        labels: {severity: critical}
        annotations:
          summary: The source of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} has received records for a promoted topic.
          description: A producer still uses the old cluster, and its records are not copied. Run dohle link status.
          runbook: docs/runbooks/DohleLinkSourceWritten.md
      # The label `message` is left out, because a changing message would restart the five minutes.
      - alert: DohleObjectStorageFailing
        expr: max by (namespace, dohle_cluster, kind) (dohle_object_storage_problem{kind!="RecordsMissing"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The tiered storage of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} has the problem {{ $labels.kind }}.
          description: Records may stay on the local disks, and reads of remote records may fail. The metric dohle_object_storage_problem and the Cluster's conditions name the cause.
          runbook: docs/runbooks/DohleObjectStorageFailing.md
      - alert: DohleObjectStorageRequestsFail
        expr: >-
          sum by (namespace, dohle_cluster, operation) (rate(dohle_object_storage_requests_total{result=~"denied|error"}[10m]))
          / sum by (namespace, dohle_cluster, operation) (rate(dohle_object_storage_requests_total[10m])) > 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the {{ $labels.operation }} requests of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} to the object store fail."
          description: The nodes retry them. Check the permissions and the rate limits of the bucket.
          runbook: docs/runbooks/DohleObjectStorageRequestsFail.md
      - alert: DohleRemoteRecordsMissing
        expr: sum by (namespace, dohle_cluster, topic) (dohle_partition_remote_missing_records) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The archive of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} lacks {{ $value }} records of topic {{ $labels.topic }}.
          description: Consumers cannot read these records, and the affected partitions upload and drop nothing.
          runbook: docs/runbooks/DohleRemoteRecordsMissing.md
      # A busy topic always has some backlog, so the rule compares it with the uploads of the last 15 minutes.
      - alert: DohleUploadBacklog
        expr: >-
          sum by (namespace, dohle_cluster, topic) (kafka_server_brokertopicmetrics_remotecopylagbytes{topic!=""})
          > sum by (namespace, dohle_cluster, topic) (increase(kafka_server_brokertopicmetrics_remotecopybytes_total[15m]))
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Topic {{ $labels.topic }} of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} has {{ $value | humanize1024 }}B that wait for their upload.
          description: At the present speed, the upload takes more than 15 minutes. These records occupy the local disks until then.
          runbook: docs/runbooks/DohleUploadBacklog.md
      # A bucket never fills, so the rule looks for unusual growth. The 100 GiB keep small clusters quiet.
      - alert: DohleRemoteBytesGrowing
        expr: >-
          sum by (namespace, dohle_cluster) (kafka_server_brokertopicmetrics_remotelogsizebytes{topic=""})
          > 2 * sum by (namespace, dohle_cluster) (kafka_server_brokertopicmetrics_remotelogsizebytes{topic=""} offset 1d)
          + 100 * 1024 ^ 3
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The remote records of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} have more than doubled in a day, to {{ $value | humanize1024 }}B.
          description: The cost of the object store grows with them. Check the producers and the retention of the largest topics.
          runbook: docs/runbooks/DohleRemoteBytesGrowing.md
      # A busy cluster needs many requests, so the rule allows one for each 128 KiB that it uploads or serves.
      - alert: DohleObjectStorageRequestsHigh
        expr: >-
          sum by (namespace, dohle_cluster) (rate(dohle_object_storage_requests_total[15m]))
          > 50 + sum by (namespace, dohle_cluster) (
            rate(kafka_server_brokertopicmetrics_remotecopybytes_total{topic=""}[15m])
            + rate(kafka_server_brokertopicmetrics_remotefetchbytes_total{topic=""}[15m])) / (128 * 1024)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.namespace }}/{{ $labels.dohle_cluster }} sends {{ $value | humanize }} requests a second to the object store, which move little data."
          description: Most providers charge for each request. Look for tiny segments, and for consumers that often seek.
          runbook: docs/runbooks/DohleObjectStorageRequestsHigh.md
      # The next three alerts use the recording rules in estimates.yaml.
      - alert: DohleVolumeFilling
        expr: dohle_volume:used:ratio > 0.85
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Volume {{ $labels.volume }} of broker {{ $labels.dohle_broker }} of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} is almost full.
          description: "{{ $value | humanizePercentage }} of the volume is used. Enlarge it in spec.storage, or shorten the retention of topics."
          runbook: docs/runbooks/DohleVolumeFilling.md
      - alert: DohleVolumeFullSoon
        expr: dohle_volume:time_to_full:seconds < 4 * 3600
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: Volume {{ $labels.volume }} of broker {{ $labels.dohle_broker }} of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} will be full in {{ $value | humanizeDuration }}.
          description: The prediction is based on the last hour. Enlarge the volume in spec.storage, or shorten the retention of topics.
          runbook: docs/runbooks/DohleVolumeFullSoon.md
      - alert: DohleUnreadRecordsExpireSoon
        # The estimate can be missing for one scrape while a leader or a coordinator moves, which must not restart
        # the five minutes.
        expr: min_over_time(dohle_consumergroup:time_to_loss:seconds[2m]) < 4 * 3600
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Consumer group {{ $labels.consumergroup }} can lose unread records of topic {{ $labels.topic }} in {{ $value | humanizeDuration }}.
          description: Retention in cluster {{ $labels.namespace }}/{{ $labels.dohle_cluster }} will delete records before the group reads them. Raise the topic's retention, and then repair the consumers.
          runbook: docs/runbooks/DohleUnreadRecordsExpireSoon.md
      # The lag of a group on Apache Kafka starts again from zero when the operator restarts. The second term
      # keeps the alert active across that gap for as long as the group is stuck or stopped.
      - alert: DohleConsumerLag
        expr: >-
          max by (namespace, dohle_cluster, consumergroup, topic) (kafka_consumergroup_lag_seconds) > 300
          or max by (namespace, dohle_cluster, consumergroup, topic) (
            max_over_time(kafka_consumergroup_lag_seconds[10m]) > 300
            and on (namespace, dohle_cluster, consumergroup) last_over_time(dohle_consumergroup_verdict{verdict=~"Stuck|Stopped"}[3m])
            unless on (namespace, dohle_cluster, consumergroup) dohle_consumergroup_verdict{verdict=~"KeepsUp|CatchesUp|FallsBehind"}
            unless on (namespace, dohle_cluster, consumergroup, topic, partition) kafka_consumergroup_lag == 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Consumer group {{ $labels.consumergroup }} is {{ $value | humanizeDuration }} behind in topic {{ $labels.topic }}.
          description: The group's consumers in cluster {{ $labels.namespace }}/{{ $labels.dohle_cluster }} are too slow, stuck or not running. `dohle group describe` tells which.
          runbook: docs/runbooks/DohleConsumerLag.md
      - alert: DohleGroupWaitsForPartition
        # A group without members also waits, but nothing is withheld from a running application then.
        expr: |
          count by (namespace, dohle_cluster, consumergroup, topic) (dohle_consumergroup_withheld_partition)
          and on (namespace, dohle_cluster, consumergroup) kafka_consumergroup_members > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Consumer group {{ $labels.consumergroup }} has waited for new partitions of topic {{ $labels.topic }} for ten minutes.
          description: The group in cluster {{ $labels.namespace }}/{{ $labels.dohle_cluster }} gets these partitions only after it has committed the older records of their keys.
          runbook: docs/runbooks/DohleGroupWaitsForPartition.md
      - alert: DohleOffsetBeyondLogEnd
        expr: max by (namespace, dohle_cluster, consumergroup, topic) (dohle_consumergroup_partitions_beyond_end) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Consumer group {{ $labels.consumergroup }} has committed an offset beyond the end of topic {{ $labels.topic }}.
          description: The group in cluster {{ $labels.namespace }}/{{ $labels.dohle_cluster }} will skip or repeat records, and its lag is unknown. Move its offsets.
          runbook: docs/runbooks/DohleOffsetBeyondLogEnd.md
  - name: dohle-operator
    rules:
      - alert: DohleOperatorAbsent
        expr: absent(dohle_operator_leader)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Prometheus finds no Dohle operator.
          description: Brokers keep serving, but changes are not applied and deleted Pods are not recreated. Check the operator's Deployment and its ServiceMonitor.
          runbook: docs/runbooks/DohleOperatorAbsent.md
      - alert: DohleOperatorNotLeading
        expr: sum(dohle_operator_leader) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No Dohle operator is the leader.
          description: Operators are running, but none holds the Lease, so none acts. Check their logs and the Kubernetes API server.
          runbook: docs/runbooks/DohleOperatorNotLeading.md
      - alert: DohleNamespaceIgnored
        expr: max by (namespace, kind) (dohle_operator_namespace_ignored) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The Dohle operator ignores {{ $labels.kind }} in the namespace {{ $labels.namespace }}.
          description: They exceed the namespace's share of the operator, so its Clusters are not repaired. The operator's log names the cause.
          runbook: docs/runbooks/DohleNamespaceIgnored.md
      - alert: DohleReconciliationsFail
        expr: sum by (controller) (rate(dohle_operator_reconciliations_total{result!="ok"}[10m])) > 0.05
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The Dohle operator's {{ $labels.controller }} reconciliations are failing.
          description: More than three reconciliations fail each minute. Check the operator's log and the health of the Kubernetes API server.
          runbook: docs/runbooks/DohleReconciliationsFail.md
      - alert: DohleClusterNotReady
        # A hibernated Cluster is stopped on purpose, so it is excluded.
        expr: >-
          max by (namespace, dohle_cluster) (dohle_cluster_condition{condition="Ready"}) < 1
          unless on (namespace, dohle_cluster) max by (namespace, dohle_cluster) (dohle_cluster_brokers) == 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: Cluster {{ $labels.namespace }}/{{ $labels.dohle_cluster }} is not Ready.
          description: Run `kubectl describe clusters.dohle.dev -n {{ $labels.namespace }} {{ $labels.dohle_cluster }}` to see the reason.
          runbook: docs/runbooks/DohleClusterNotReady.md
      - alert: DohleTransactionHanging
        expr: max by (namespace, dohle_cluster) (dohle_cluster_condition{condition="TransactionHanging"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A transaction without a coordinator blocks consumers of {{ $labels.namespace }}/{{ $labels.dohle_cluster }}.
          description: Consumers with read_committed wait until you abort it. The Cluster's condition TransactionHanging names the command.
          runbook: docs/runbooks/DohleTransactionHanging.md
      - alert: DohleCertificateExpiring
        # A certificate with a short life is excluded until its renewal is due.
        expr: >-
          min by (namespace, dohle_cluster, certificate) (dohle_cluster_certificate_expiry_timestamp_seconds) - time() < 7 * 86400
          unless on (namespace, dohle_cluster, certificate) dohle_cluster_certificate_renewal_timestamp_seconds > time()
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: The certificate {{ $labels.certificate }} of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} expires within seven days and has not been renewed.
          description: New connections fail once it has expired. The Cluster's condition CertificatesReady and status.certificates show the details.
          runbook: docs/runbooks/DohleCertificateExpiring.md
      - alert: DohleCertificatesNotReady
        expr: >-
          max by (namespace, dohle_cluster) (dohle_cluster_condition{condition="CertificatesReady"}) < 1
          or max by (namespace, dohle_cluster) (dohle_tls_reload_failing) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The certificates of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} need attention.
          description: The operator cannot maintain them, or a broker rejects its new files. See the Cluster's condition CertificatesReady and the brokers' logs.
          runbook: docs/runbooks/DohleCertificatesNotReady.md
      - alert: DohleTopicsAtRisk
        # A Cluster with a single broker cannot be fault tolerant, so it reports the risk only in its status.
        expr: >-
          max by (namespace, dohle_cluster) (dohle_cluster_topics_at_risk) > 0
          and on (namespace, dohle_cluster) max by (namespace, dohle_cluster) (dohle_cluster_brokers) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The failure of one broker would make {{ $value }} topics of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} unavailable.
          description: The Cluster's status.faultTolerance names the topics and the reason. Give them three replicas on three or more brokers.
          runbook: docs/runbooks/DohleTopicsAtRisk.md
      - alert: DohleZoneLossNotSurvivable
        # An unknown verdict counts too. The alert DohleZoneDown already covers the risk during an outage.
        expr: >-
          min by (namespace, dohle_cluster, zone) (dohle_cluster_zone_loss_survivable) < 1
          and on (namespace, dohle_cluster) max by (namespace, dohle_cluster) (dohle_cluster_brokers) > 1
          unless on (namespace, dohle_cluster) (dohle_cluster_zone_brokers_ready == 0 and dohle_cluster_zone_brokers > 0)
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Cluster {{ $labels.namespace }}/{{ $labels.dohle_cluster }} may not survive the loss of zone {{ $labels.zone }}.
          description: The Cluster's status.faultTolerance.zones names the partition or the quorum that depends on the zone.
          runbook: docs/runbooks/DohleZoneLossNotSurvivable.md
      - alert: DohleZoneDown
        expr: >-
          max by (namespace, dohle_cluster, zone) (dohle_cluster_zone_brokers_ready) == 0
          and max by (namespace, dohle_cluster, zone) (dohle_cluster_zone_brokers) > 0
          and on (namespace, dohle_cluster) max by (namespace, dohle_cluster) (dohle_cluster_brokers_ready) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: No broker of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} is ready in zone {{ $labels.zone }}.
          description: Check the Nodes of that zone, and stop no other broker until it is back.
          runbook: docs/runbooks/DohleZoneDown.md
      - alert: DohleTopicNotReady
        expr: >-
          max by (namespace, dohle_cluster, topic) (dohle_topic_condition{condition="Ready"}) < 1
          unless on (namespace, dohle_cluster) max by (namespace, dohle_cluster) (dohle_cluster_brokers) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Topic {{ $labels.namespace }}/{{ $labels.topic }} is not Ready.
          description: Run `kubectl describe topics.dohle.dev -n {{ $labels.namespace }} {{ $labels.topic }}` to see the reason.
          runbook: docs/runbooks/DohleTopicNotReady.md
      - alert: DohlePlanStuck
        expr: max by (namespace, dohle_cluster) (dohle_cluster_plan_stalled_seconds) > 30 * 60
        labels: {severity: warning}
        annotations:
          summary: The operator has made no progress with cluster {{ $labels.namespace }}/{{ $labels.dohle_cluster }} for {{ $value | humanizeDuration }}.
          description: The Cluster's status.plan lists the steps and what blocks them.
          runbook: docs/runbooks/DohlePlanStuck.md
      - alert: DohleAutoscalerAtLimit
        expr: >-
          max by (namespace, dohle_cluster) (dohle_cluster_autoscaler_wanted_brokers)
            and on (namespace, dohle_cluster) dohle_cluster_autoscaler_decision{reason="AtMaxBrokers"}
          or max by (namespace, dohle_cluster, topic) (dohle_topic_autoscaler_wanted_partitions)
            and on (namespace, dohle_cluster, topic) dohle_topic_autoscaler_decision{reason=~"MaxPartitions|ClusterIsFull"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The load of cluster {{ $labels.namespace }}/{{ $labels.dohle_cluster }} needs {{ $value }} {{ if $labels.topic }}partitions in topic {{ $labels.topic }}{{ else }}brokers{{ end }}, but a limit prevents that.
          description: The field status.autoscaling of the {{ if $labels.topic }}Topic{{ else }}Cluster{{ end }} names the limit. Raise it, or reduce the load.
          runbook: docs/runbooks/DohleAutoscalerAtLimit.md
