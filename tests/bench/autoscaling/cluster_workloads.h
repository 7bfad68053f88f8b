// The loads on which the broker autoscaler is measured. The functions are deterministic and do no I/O.
#pragma once

#include <cstdint>
#include <vector>

#include "tests/bench/autoscaling/cluster_model.h"

namespace dohle::bench {

// The values of a load in any unit, at regular intervals.
struct Trace {
  double step_seconds = 0;
  std::vector<double> values;
};

// These generate curves with the shapes that real services have.
Trace DailyCycle(int days, uint64_t seed);  // It is smooth, with a quiet night and two peaks a day.
Trace Surges(int days, uint64_t seed);      // It is low, with about two sudden surges of any height a day.
Trace NoisyLoad(int days,
                uint64_t seed);  // Its values, which are five minutes apart, are nearly independent.

// Interpolates `trace` linearly, and scales its 99th percentile to the targets of 12 brokers. The cluster starts with
// the size for the mean load. Without `tiered`, the brokers keep the records of an hour.
ClusterWorkload FromTrace(std::string name, Trace trace, bool tiered);

// Three brokers that are just within their target get `factor` times that target after ten minutes.
ClusterWorkload LoadStep(double factor);
// A job needs seven brokers for three minutes of every hour. The score begins after the second job.
ClusterWorkload HourlyJob();
// Consumers read a backlog for 90 s, as fast as nine brokers could serve it.
ClusterWorkload ShortReplay();
// Producers write for 90 s as much as nine brokers could serve. At first, that looks exactly like a step.
ClusterWorkload ShortBurst();
// One partition gets nearly all of a load that seven brokers could serve.
ClusterWorkload HotKey();

}  // namespace dohle::bench
