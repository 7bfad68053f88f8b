# This cluster has three brokers and three dedicated controllers. The controllers run the metadata quorum, so
# neither the load on the brokers nor their scaling affects it.
# Clients connect to dedicated-bootstrap:9092 in the same namespace, or to localhost:9092 in local mode.
apiVersion: dohle.dev/v1alpha1
kind: Cluster
metadata:
  name: dedicated
spec:
  brokers: 3
  controllers:
    mode: Dedicated
    replicas: 3
    storage: {size: 10Gi}
    resources:
      requests: {cpu: 100m, memory: 128Mi}
  storage:
    volumes:
      - {name: data, size: 10Gi}
  listeners:
    - {name: internal, port: 9092, type: Internal}
---
apiVersion: dohle.dev/v1alpha1
kind: Topic
metadata:
  name: entries
spec:
  cluster: dedicated
  partitions: 6
  replicas: 3
