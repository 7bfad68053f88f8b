dohle_library(cli_backup
  SRCS backup_commands.cc bucket_source.cc cluster_source.cc restore_recipe.cc restore_watch.cc
  DEPS cli_core backup_client broker_archive_restore_control env_posix object_store_open)
