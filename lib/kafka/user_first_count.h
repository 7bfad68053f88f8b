// Counts partitions or replicas for a message to a person. The internal topics have so many partitions that they would
// hide those of the user, so a message counts them only if no other topic is concerned.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "lib/base/count_text.h"
#include "lib/kafka/reserved_topics.h"

namespace dohle::kafka {

class UserFirstCount {
 public:
  void Add(std::string_view topic, int64_t count = 1) {
    (IsReservedTopic(topic) ? internal_ : user_) += count;
  }

  int64_t user() const { return user_; }
  int64_t internal() const { return internal_; }
  int64_t total() const { return user_ + internal_; }
  // Returns the number that a message shows. It is 0 only if total() is 0.
  int64_t shown() const { return user_ > 0 ? user_ : internal_; }
  // Returns true if shown() counts the internal topics.
  bool only_internal() const { return user_ == 0 && internal_ > 0; }
  // Returns a text such as "3 replicas" or "1 internal replica".
  std::string Text(std::string_view noun) const {
    return CountText(shown(), std::string(only_internal() ? "internal " : "").append(noun));
  }

 private:
  int64_t user_ = 0, internal_ = 0;
};

}  // namespace dohle::kafka
