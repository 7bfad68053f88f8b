# This configuration of prometheus-adapter offers the number of consumers that each group needs as an external
# metric. In the values of the adapter's Helm chart, put the list below `rules.external` instead of `externalRules`.
externalRules:
  - seriesQuery: '{__name__="dohle_consumergroup:consumers_needed:max"}'
    resources:
      overrides:
        namespace: {resource: namespace}
    name: {matches: "^.*$", as: dohle_consumers_needed}
    metricsQuery: max by (dohle_cluster, consumergroup) (<<.Series>>{<<.LabelMatchers>>})
