# This file shows common settings for a long-lived cluster: volume sizes, resource limits, scheduling, broker
# properties, and a topic that outlives its Topic resource. For high availability, see three-brokers.yaml.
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
    - {name: internal, port: 9092, type: Internal}
  config:
    auto.create.topics.enable: false
    log.retention.hours: "72"
    num.partitions: "6"
  resources:
    requests: {cpu: "1", memory: 1Gi}
    limits: {memory: 2Gi}
  podTemplate:
    metadata:
      labels: {team: payments}
    spec:
      tolerations:
        - {key: dedicated, operator: Equal, value: kafka, effect: NoSchedule}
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
# topicName holds a topic name that is not a valid Kubernetes name.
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
