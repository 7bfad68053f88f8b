# This HorizontalPodAutoscaler scales the Deployment `billing`, whose consumer group of the same name reads the
# topic in samples/three-brokers.yaml. It needs the metric from prometheus-adapter.yaml.
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: billing
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: billing}
  minReplicas: 1
  # Consumers beyond the number of partitions would be idle. The members of a share group have no such limit.
  maxReplicas: 6
  metrics:
    - type: External
      external:
        metric:
          name: dohle_consumer_lag_records
          selector:
            matchLabels: {dohle_cluster: three-brokers, consumergroup: billing, topic: ledger}
        # The Deployment gets one consumer for every 500 unread records.
        target: {type: AverageValue, averageValue: "500"}
  behavior:
    # Every change rebalances the group, so remove consumers only after the lag has stayed low.
    scaleDown:
      stabilizationWindowSeconds: 300
