// Computes the status of the link. The function is pure, and `now_ms` is monotonic.
#pragma once

#include "broker/link/control/link_state.h"

namespace dohle::link {

// The result has at most one problem for each reason and topic, and at most 1,000 in total.
LinkStatus StatusOfLink(const metadata::MetadataImage& image, const LinkState& state, int64_t now_ms);

}  // namespace dohle::link
