# Alerts on brokers (dohle-brokers) and on what the operator says of Clusters and Topics (dohle-operator).
groups:
  - name: dohle-brokers
    rules:
      - alert: DohleBrokerDown
        expr: up{dohle_cluster!=""} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Broker {{ $labels.dohle_broker }} of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} doesn't answer.
          description: Its metrics could not be read for a minute. `kubectl describe pod -n {{ $labels.namespace }}` and its log say why.
      - alert: DohleBrokersMissing
        expr: dohle_cluster_brokers_ready < dohle_cluster_brokers
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Only {{ $value }} brokers of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} are ready.
          description: The Cluster asks for more. Its status says what the operator waits for.
      - alert: DohleNoActiveController
        expr: sum by (namespace, dohle_cluster) (kafka_controller_kafkacontroller_activecontrollercount) != 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.namespace }}/{{ $labels.dohle_cluster }} has {{ $value }} active controllers."
          description: Without one no topic can be made and no leader elected. See the log of the brokers' quorum.
      - alert: DohleOfflinePartitions
        expr: max by (namespace, dohle_cluster) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} have no leader."
          description: They can be neither written nor read. Bring back the brokers, or the log directories, that hold their replicas.
      - alert: DohleUnderReplicatedPartitions
        expr: sum by (namespace, dohle_cluster) (kafka_server_replicamanager_underreplicatedpartitions) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} lack a replica in sync."
          description: A broker is down or slow. Another failure may cost availability.
      - alert: DohleBelowMinInSyncReplicas
        expr: sum by (namespace, dohle_cluster) (kafka_server_replicamanager_underminisrpartitioncount) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} have fewer replicas in sync than min.insync.replicas."
          description: Producers with acks=all are refused.
      - alert: DohleLogDirOffline
        expr: kafka_log_logmanager_offlinelogdirectorycount > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} log directories of broker {{ $labels.dohle_broker }} of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} have failed."
          description: Its log names the error. When the volume is whole again, the broker has to be started anew.
      - alert: DohleStorageRefuses
        expr: sum by (namespace, dohle_cluster, dohle_broker, instance) (increase(dohle_storage_errors_total[5m])) > 0
        labels: {severity: critical}
        annotations:
          summary: The storage of broker {{ $labels.dohle_broker }} of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} refuses requests.
          description: The disk is full, read-only or failed, or records are corrupt. The broker's log says which.
      # The kubelet's metrics; claims are called VOLUME-CLUSTER-BROKER, or data-CLUSTER-controller-ID. A volume with a dash in its name is not found.
      - alert: DohleVolumeFilling
        expr: >-
          (label_replace(kubelet_volume_stats_available_bytes / kubelet_volume_stats_capacity_bytes,
          "dohle_cluster", "$1", "persistentvolumeclaim", "[^-]+-(.+?)-(?:controller-1[0-9]{3}|[0-9]{1,3})") < 0.15)
          and on (namespace, dohle_cluster) max by (namespace, dohle_cluster) (dohle_cluster_brokers)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Volume {{ $labels.persistentvolumeclaim }} of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} is filling.
          description: "{{ $value | humanizePercentage }} are free. Enlarge spec.storage, or let topics retain less."
      - alert: DohleVolumeFullSoon
        expr: >-
          (label_replace(predict_linear(kubelet_volume_stats_available_bytes[1h], 4 * 3600),
          "dohle_cluster", "$1", "persistentvolumeclaim", "[^-]+-(.+?)-(?:controller-1[0-9]{3}|[0-9]{1,3})") < 0)
          and on (namespace, dohle_cluster) max by (namespace, dohle_cluster) (dohle_cluster_brokers)
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: Volume {{ $labels.persistentvolumeclaim }} of {{ $labels.namespace }}/{{ $labels.dohle_cluster }} will be full within 4 hours.
          description: It fills as in the last hour. Enlarge spec.storage, or let topics retain less.
      - alert: DohleConsumerLag
        expr: max by (namespace, dohle_cluster, consumergroup, topic) (kafka_consumergroup_lag_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Group {{ $labels.consumergroup }} is {{ $value | humanizeDuration }} behind in {{ $labels.topic }}.
          description: Its members are too slow, stuck, or not there ({{ $labels.namespace }}/{{ $labels.dohle_cluster }}).
  - name: dohle-operator
    rules:
      - alert: DohleOperatorAbsent
        expr: absent(dohle_operator_leader)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: No operator of Dohle is there.
          description: Brokers go on without it, but nothing mends or changes them. See the operator's Deployment.
      - alert: DohleOperatorNotLeading
        expr: sum(dohle_operator_leader) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No operator of Dohle leads.
          description: Operators run, but none holds the Lease dohle-operator. Their logs say why.
      - alert: DohleReconciliationsFail
        expr: sum by (controller) (rate(dohle_operator_reconciliations_total{result!="ok"}[10m])) > 0.05
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Reconciliations of {{ $labels.controller }} fail.
          description: The operator's log names what failed. See the API server's health too.
      - alert: DohleClusterNotReady
        # Not while it is hibernated, which is asked for.
        expr: >-
          max by (namespace, dohle_cluster) (dohle_cluster_condition{condition="Ready"}) < 1
          unless on (namespace, dohle_cluster) max by (namespace, dohle_cluster) (dohle_cluster_brokers) == 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: Cluster {{ $labels.namespace }}/{{ $labels.dohle_cluster }} is not Ready.
          description: "`kubectl describe cluster.dohle.dev -n {{ $labels.namespace }} {{ $labels.dohle_cluster }}` says why."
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
      - alert: DohleTopicNotReady
        expr: >-
          max by (namespace, dohle_cluster, topic) (dohle_topic_condition{condition="Ready"}) < 1
          unless on (namespace, dohle_cluster) max by (namespace, dohle_cluster) (dohle_cluster_brokers) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Topic {{ $labels.namespace }}/{{ $labels.topic }} is not Ready.
          description: "`kubectl describe topic.dohle.dev -n {{ $labels.namespace }} {{ $labels.topic }}` says why."
      - alert: DohlePlanStuck
        expr: min_over_time(dohle_cluster_plan_steps[15m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The operator has had steps to take for {{ $labels.namespace }}/{{ $labels.dohle_cluster }} for half an hour.
          description: status.plan names them, and what blocks them.
