# This file describes one broker and two topics. Clients connect to quickstart-bootstrap:9092 in the same
# namespace, to the node port of the listener "external" from outside, or to localhost:9092 with `make run`.
apiVersion: dohle.dev/v1alpha1
kind: Cluster
metadata:
  name: quickstart
spec:
  brokers: 1
  storage:
    volumes:
      - {name: data, size: 1Gi}
  listeners:
    - {name: internal, port: 9092, type: Internal}
    - {name: external, port: 9094, type: NodePort}
---
apiVersion: dohle.dev/v1alpha1
kind: Topic
metadata:
  name: orders
spec:
  cluster: quickstart
  partitions: 3
---
apiVersion: dohle.dev/v1alpha1
kind: Topic
metadata:
  name: clicks
spec:
  cluster: quickstart
  partitions: 6
  config:
    retention.ms: "86400000"
