global:
  scrape_interval: 5s
  evaluation_interval: 5s

# The alerts are left out, because some of them expect the operator.
rule_files: [rules/recording.yaml, rules/estimates.yaml]

scrape_configs:
  - job_name: dohle-brokers
    # The dashboards select brokers by these labels, which the Helm chart attaches on Kubernetes.
    static_configs:
      - targets: ["broker-1:9404"]
        labels: {namespace: compose, dohle_cluster: dohle, dohle_broker: "1"}
      - targets: ["broker-2:9404"]
        labels: {namespace: compose, dohle_cluster: dohle, dohle_broker: "2"}
      - targets: ["broker-3:9404"]
        labels: {namespace: compose, dohle_cluster: dohle, dohle_broker: "3"}
