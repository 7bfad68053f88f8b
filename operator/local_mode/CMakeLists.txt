# Assembles the components of operator/local into a replacement for Kubernetes.
dohle_library(operator_local_mode SRCS client_configs.cc local_mode.cc DEPS operator_local operator_resources http)
