// Describes why adding partitions to a topic could stop an application. client/topic_readers.h finds obstacles.
#pragma once

#include <string>

namespace dohle::kafka {

struct GrowthObstacle {
  // True if there is evidence that something depends on the number of partitions, and false if the readers are
  // unknown.
  bool certain = false;
  std::string cause;  // A lower-case clause. It can contain text from clients and brokers.

  bool operator==(const GrowthObstacle&) const = default;
};

}  // namespace dohle::kafka
