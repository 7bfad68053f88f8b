# Java's regular expressions, as far as principal mapping rules and subscriptions use them.
dohle_library(regex SRCS java_pattern.cc DEPS base PkgConfig::RE2)
