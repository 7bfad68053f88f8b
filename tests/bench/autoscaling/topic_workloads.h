// The loads of the benchmark for topics. The curves are generated, and a seed determines each one on every platform.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/bench/autoscaling/topic_model.h"

namespace dohle::bench {

// Returns an hour of bursts with one value for each second. It is idle in about three quarters of the seconds, and its
// busiest minute has about four times the mean.
std::vector<double> GenerateBursts(uint32_t seed);

// Replays `curve`, which has one value for each second, on six partitions whose target is a sixth of its mean. A
// consumer is 70% busy at that target.
TopicWorkload BurstWorkload(std::string name, std::vector<double> curve);

// Interpolates `curve`, whose values are `step_seconds` apart, and scales its 99th percentile to 12 consumers. The topic
// has 48 partitions.
TopicWorkload DeploymentWorkload(std::string name, std::vector<double> curve, int32_t step_seconds);

TopicWorkload TopicStepWorkload(double factor);
TopicWorkload TopicHotKeyWorkload();
TopicWorkload SlowDatabaseWorkload();

// Returns the loads on which the policies for partitions are compared.
std::vector<TopicWorkload> PartitionWorkloads(uint32_t seed);
// Returns the loads on which the policies for consumers are compared. Their topics have enough partitions.
std::vector<TopicWorkload> ConsumerWorkloads(uint32_t seed);

}  // namespace dohle::bench
