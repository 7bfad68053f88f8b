# Kubernetes' own autoscaler over the number of brokers of three-brokers.yaml, by the CPU that they use; it needs metrics-server.
# Leave spec.autoscaling of the Cluster unset, and remove `brokers` from its manifest, because every apply would reset
# the number. A Cluster without that field keeps its brokers.
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: three-brokers
spec:
  scaleTargetRef: {apiVersion: dohle.dev/v1alpha1, kind: Cluster, name: three-brokers}
  minReplicas: 3
  maxReplicas: 9
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: {type: AverageValue, averageValue: 700m}
  # Every broker that comes or goes means replicas that are copied: out with care, in with more.
  behavior:
    scaleUp:
      stabilizationWindowSeconds: 120
      policies: [{type: Pods, value: 1, periodSeconds: 300}]
    scaleDown:
      stabilizationWindowSeconds: 1800
      policies: [{type: Pods, value: 1, periodSeconds: 600}]
