# This HorizontalPodAutoscaler scales the Cluster in three-brokers.yaml by the CPU use of its brokers. It needs
# metrics-server. Leave spec.autoscaling of the Cluster unset, and remove `brokers` from its manifest, because
# every apply would reset the number. A Cluster without that field keeps its brokers.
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
  # Adding or removing a broker copies replicas, so scale out slowly and scale in even more slowly.
  behavior:
    scaleUp:
      stabilizationWindowSeconds: 120
      policies: [{type: Pods, value: 1, periodSeconds: 300}]
    scaleDown:
      stabilizationWindowSeconds: 1800
      policies: [{type: Pods, value: 1, periodSeconds: 600}]
