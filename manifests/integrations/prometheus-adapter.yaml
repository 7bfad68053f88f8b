# This configuration of prometheus-adapter offers the lag of each consumer group as an external metric. In the
# values of the adapter's Helm chart, put the list below `rules.external` instead of `externalRules`.
externalRules:
  - seriesQuery: '{__name__="dohle_consumergroup:lag_records:sum"}'
    resources:
      overrides:
        namespace: {resource: namespace}
    name: {matches: "^.*$", as: dohle_consumer_lag_records}
    metricsQuery: max by (dohle_cluster, consumergroup, topic) (<<.Series>>{<<.LabelMatchers>>})
