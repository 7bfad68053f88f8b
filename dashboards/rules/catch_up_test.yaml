# `promtool test rules` of the time to catch up, with the evaluation interval that its shorter window needs.
rule_files: [estimates.yaml]
evaluation_interval: 30s
tests:
  - name: The time to catch up is right one minute after a stopped group has resumed
    interval: 30s
    input_series:
      - {series: 'dohle_consumergroup:lag_records:sum{namespace="n", dohle_cluster="c", consumergroup="resumed", topic="t"}', values: "0+600x10 5700 5400"}
    promql_expr_test:
      - expr: round(dohle_consumergroup:time_to_catch_up:seconds)
        eval_time: 5m
        exp_samples:
          - {labels: '{namespace="n", dohle_cluster="c", consumergroup="resumed", topic="t"}', value: .inf}
      - expr: round(dohle_consumergroup:time_to_catch_up:seconds)
        eval_time: 6m
        exp_samples:
          - {labels: '{namespace="n", dohle_cluster="c", consumergroup="resumed", topic="t"}', value: 540}
