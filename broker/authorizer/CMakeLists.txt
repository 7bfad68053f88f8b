# Decides what clients may do, based on the ACLs in the metadata, and writes the audit log.
dohle_library(broker_authorizer
  SRCS acl_rules.cc audit_log.cc authorizer.cc
  DEPS broker_metadata)

dohle_test(broker_authorizer_test
  SRCS authorizer_test.cc
  DEPS broker_authorizer env_sim)
