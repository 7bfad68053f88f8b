// Defines the broker ids and the topic id that the replica tests share.
#pragma once

#include "lib/base/ids.h"
#include "lib/base/uuid.h"

namespace dohle::replica {

inline constexpr NodeId kSelf{1}, kTwo{2}, kThree{3};
inline constexpr TopicId kTopic{0, 7};

}  // namespace dohle::replica
