dohle_library(env_posix
  SRCS environment_variable.cc errno_status.cc event_loop.cc free_memory.cc interrupts.cc loop_group.cc loop_thread.cc
       name_lookups.cc posix_connection.cc posix_env.cc posix_file.cc posix_file_system.cc
       posix_listener.cc posix_process_launcher.cc posix_transport.cc private_files.cc resource_limits.cc shortage.cc
       socket.cc standard_streams.cc thread_pool.cc
  DEPS env Threads::Threads)

if(DOHLE_FUZZ OR "undefined" IN_LIST DOHLE_SANITIZE)
  set(test_defines DOHLE_UNDEFINED_SANITIZER)
endif()
dohle_test(env_posix_test
  SRCS loop_group_test.cc posix_env_test.cc posix_file_system_test.cc posix_process_launcher_test.cc
       posix_transport_test.cc resource_limits_test.cc
  DEPS env_posix
  DEFINES ${test_defines})

# The test makes these two functions fail. DEFINES gives it a program of its own.
dohle_test(env_shortage_test SRCS shortage_test.cc DEPS env_posix DEFINES DOHLE_WRAPS_SYSTEM_CALLS)
if(DOHLE_TESTS)
  target_link_options(env_shortage_test PRIVATE "LINKER:--wrap=pthread_create,--wrap=epoll_ctl")
endif()
