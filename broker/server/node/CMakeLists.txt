# This node's dealings with the active controller, and the detection of failed brokers.
dohle_library(broker_node PROFILE broker_compact
  SRCS alter_partition_sender.cc auto_topic_creation.cc envelope.cc
       awaited_heartbeats.cc controller_lifecycle.cc
       departed_brokers.cc failure_detector.cc packet_loss.cc ping.cc ping_monitor.cc ping_sender.cc producer_id_allocator.cc
       progress_monitor.cc registration.cc silence_timer.cc suspected_brokers.cc
       controller_channel.cc
  DEPS broker_config broker_metrics broker_controller broker_replica_loss kafka_client)

dohle_test(broker_node_test
  SRCS controller_channel_test.cc departed_brokers_test.cc failure_detector_test.cc registration_test.cc
       packet_loss_test.cc ping_test.cc progress_monitor_test.cc silence_timer_test.cc suspected_brokers_test.cc
  DEPS broker_node env_sim env_posix)
