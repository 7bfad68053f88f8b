apiVersion: v2
name: dohle-cluster
description: A Dohle cluster and its topics. It requires the operator from the chart dohle.
type: application
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.29.0-0"
keywords: [kafka, streaming, messaging]
