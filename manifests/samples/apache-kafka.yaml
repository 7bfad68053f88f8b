# This Topic creates a topic in a Kafka cluster that the operator does not run. If the topic already exists,
# `adoptionPolicy: Refuse` leaves it unchanged. On Kubernetes, an administrator must first add the namespace to the
# value bootstrapServersNamespaces of the operator's chart.
apiVersion: dohle.dev/v1alpha1
kind: Topic
metadata:
  name: invoices
spec:
  bootstrapServers: kafka-0.example.com:9092,kafka-1.example.com:9092
  partitions: 6
  replicas: 3
  adoptionPolicy: Refuse
