# This HorizontalPodAutoscaler scales the Deployment `billing`, whose consumer group of the same name reads the
# topic in samples/three-brokers.yaml. It needs the metric from prometheus-adapter.yaml.
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: billing
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: billing}
  minReplicas: 1
  maxReplicas: 6
  metrics:
    - type: External
      external:
        metric:
          name: dohle_consumers_needed
          selector:
            matchLabels: {dohle_cluster: three-brokers, consumergroup: billing}
        # The Deployment gets one Pod for each consumer that the group needs.
        target: {type: AverageValue, averageValue: "1"}
