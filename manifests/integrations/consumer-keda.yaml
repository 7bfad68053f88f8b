# This ScaledObject is KEDA's equivalent of consumer-hpa.yaml. It needs no prometheus-adapter.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: billing
spec:
  scaleTargetRef: {name: billing}
  minReplicaCount: 1
  maxReplicaCount: 6
  triggers:
    - type: prometheus
      metadata:
        serverAddress: http://prometheus-operated.monitoring:9090
        query: >-
          max(dohle_consumergroup:consumers_needed:max{namespace="billing", dohle_cluster="three-brokers",
          consumergroup="billing"})
        threshold: "1"
        ignoreNullValues: "false"  # Missing data must not count as a need of 0.
