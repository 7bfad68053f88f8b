# What one sets once people rely on a cluster: sizes, limits, placement, broker properties, a topic that outlives its resource.
apiVersion: dohle.dev/v1alpha1
kind: Cluster
metadata:
  name: settled
spec:
  brokers: 1
  storage:
    volumes:
      - {name: fast, size: 100Gi}
      - {name: more, size: 100Gi}
    deletionPolicy: Retain
  listeners:
    - {name: internal, port: 9092, type: internal}
  config:
    auto.create.topics.enable: false
    log.retention.hours: "72"
    num.partitions: "6"
  resources:
    requests: {cpu: "1", memory: 1Gi}
    limits: {memory: 2Gi}
  tolerations:
    - {key: dedicated, operator: Equal, value: kafka, effect: NoSchedule}
  podMetadata:
    labels: {team: payments}
  terminationGracePeriodSeconds: 120
---
apiVersion: dohle.dev/v1alpha1
kind: Topic
metadata:
  name: payments
spec:
  cluster: settled
  partitions: 12
  config:
    min.insync.replicas: "1"
    retention.ms: "-1"
  deletionPolicy: Retain
---
# A name that Kubernetes doesn't allow.
apiVersion: dohle.dev/v1alpha1
kind: Topic
metadata:
  name: payments-audit
spec:
  cluster: settled
  topicName: Payments_Audit
  partitions: 3
  config:
    cleanup.policy: compact
