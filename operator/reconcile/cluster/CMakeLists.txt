dohle_library(reconcile_cluster
  SRCS ../balancing/balance_steps.cc ../status/cluster_summary.cc ../balancing/broker_traffic.cc broker_versions.cc ../state/claim_state.cc cluster_controller.cc ../healing/heal_steps.cc ../membership/desired_objects.cc
       ../plan/object_steps.cc cluster_reconciler.cc ../state/cluster_resource.cc ../rolling/roll_steps.cc ../status/cluster_status.cc ../membership/controller_membership.cc ../healing/controller_healing.cc
       ../membership/controller_volume_replacement.cc ../rolling/controller_roll.cc ../membership/drain.cc ../plan/drift.cc ../membership/membership.cc ../config/live_config_plan.cc ../membership/node_racks.cc ../healing/node_states.cc ../kafka/topology_queries.cc ../state/live_objects.cc ../state/pod_state.cc
       ../membership/volume_replacement_steps.cc ../rolling/roll_monitor.cc ../membership/membership_steps.cc pod_dry_run.cc ../upgrading/upgrade_steps.cc ../volumes/volume_steps.cc ../membership/voters.cc
       broker_count_writer.cc ../status/config_warnings.cc ../config/existing_settings.cc ../state/kept_config.cc ../state/omitted_fields.cc
       ../status/cluster_events.cc ../status/fault_tolerance.cc ../status/operation.cc ../balancing/remaining_moves.cc ../config/replication_defaults.cc ../status/status_reporter.cc ../healing/wipe_history.cc
  DEPS operator_resources operator_runtime reconcile_balancing reconcile_healing reconcile_kafka reconcile_rolling reconcile_topic reconcile_upgrading reconcile_volumes http)

dohle_test(reconcile_cluster_test
  SRCS ../balancing/balance_steps_test.cc ../balancing/broker_traffic_test.cc broker_versions_test.cc ../healing/heal_steps_test.cc ../membership/desired_objects_test.cc ../rolling/roll_steps_test.cc
       ../membership/controller_membership_test.cc ../rolling/controller_roll_test.cc expectations_test.cc ../membership/membership_test.cc
       ../config/live_config_plan_test.cc ../membership/node_racks_test.cc ../kafka/topology_queries_test.cc volume_replacement_test.cc scaling_test.cc volume_growth_test.cc ../membership/voters_test.cc
       ../status/config_warnings_test.cc ../config/omitted_fields_test.cc
       ../status/fault_tolerance_test.cc ../config/replication_defaults_test.cc ../status/status_reporter_test.cc
  DEPS reconcile_cluster env_sim)
