dohle_library(object_store_sim SRCS sim_bucket.cc DEPS env_sim)

dohle_test(object_store_sim_test SRCS sim_bucket_test.cc DEPS object_store_sim)
