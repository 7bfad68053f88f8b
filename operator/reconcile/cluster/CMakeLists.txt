dohle_library(reconcile_cluster
  SRCS balance_steps.cc cluster_summary.cc broker_traffic.cc broker_versions.cc claim_state.cc cluster_controller.cc cluster_healing.cc cluster_objects.cc
       cluster_plan.cc cluster_reconciler.cc cluster_resource.cc cluster_roll.cc cluster_status.cc controller_membership.cc controller_healing.cc
       controller_volume_replacement.cc controller_roll.cc drain.cc drift.cc membership.cc live_config_plan.cc node_racks.cc node_states.cc occupancy.cc owned_object.cc pod_state.cc
       volume_replacement_steps.cc roll_monitor.cc scale_steps.cc pod_dry_run.cc upgrade_steps.cc volume_steps.cc voters.cc
       broker_count_writer.cc config_warnings.cc existing_settings.cc kept_config.cc omitted_fields.cc
       cluster_events.cc fault_tolerance.cc operation.cc remaining_moves.cc replication_defaults.cc status_reporter.cc wipe_history.cc
  DEPS operator_resources operator_runtime reconcile_balancing reconcile_healing reconcile_kafka reconcile_rolling reconcile_topic reconcile_upgrading reconcile_volumes http)

dohle_test(reconcile_cluster_test
  SRCS balance_steps_test.cc broker_traffic_test.cc broker_versions_test.cc cluster_healing_test.cc cluster_plan_test.cc cluster_roll_test.cc
       controller_membership_test.cc controller_roll_test.cc expectations_test.cc membership_test.cc
       live_config_plan_test.cc node_racks_test.cc occupancy_test.cc volume_replacement_steps_test.cc scale_steps_test.cc volume_steps_test.cc voters_test.cc
       config_warnings_test.cc omitted_fields_test.cc
       fault_tolerance_test.cc replication_defaults_test.cc status_reporter_test.cc
  DEPS reconcile_cluster env_sim)
