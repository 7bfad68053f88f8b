dohle_library(env
  SRCS address_bytes.cc executor.cc file_system.cc for_each_bounded.cc lane.cc limited_log.cc process.cc random.cc
    run_on.cc stop_signal.cc task.cc timer_queue.cc transport.cc
  DEPS base)

add_subdirectory(posix)
add_subdirectory(sim)

dohle_test(env_test
  SRCS address_bytes_test.cc auto_reset_event_test.cc for_each_bounded_test.cc lane_test.cc limited_log_test.cc one_shot_test.cc running_tasks_test.cc task_test.cc timer_queue_test.cc
  DEPS env_posix)
