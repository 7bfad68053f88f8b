# This ScaledObject is KEDA's equivalent of consumer-hpa.yaml. It needs no prometheus-adapter.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: billing
spec:
  scaleTargetRef: {name: billing}
  minReplicaCount: 1
  # Consumers beyond the number of partitions would be idle. The members of a share group have no such limit.
  maxReplicaCount: 6
  triggers:
    - type: prometheus
      metadata:
        serverAddress: http://prometheus-operated.monitoring:9090
        query: >-
          max(dohle_consumergroup:lag_records:sum{namespace="billing", dohle_cluster="three-brokers",
          consumergroup="billing", topic="ledger"})
        threshold: "500"
        ignoreNullValues: "false"  # Missing data must not count as a lag of 0.
