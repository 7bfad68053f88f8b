apiVersion: v2
name: dohle
description: The operator for Dohle, a message broker that is interchangeable with Apache Kafka
type: application
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.29.0-0"
keywords: [kafka, streaming, messaging, operator]
