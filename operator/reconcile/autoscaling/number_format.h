// Rounds and formats the numbers in autoscaling decisions.
#pragma once

#include <cstdint>
#include <string>

namespace dohle::reconcile::autoscaling {

// Rounds `count` up to an integer and limits it to `limit`. An excess of up to 1e-9 is treated as a rounding
// error and ignored.
int32_t RoundedUp(double count, double limit);

std::string Bytes(double bytes);                 // Returns text such as "12.3 MiB".
std::string PerSecond(double bytes_per_second);  // Returns text such as "12.3 MiB/s".
std::string Seconds(int64_t ms);                 // Returns text such as "3 s" or "2.5 s".

}  // namespace dohle::reconcile::autoscaling
