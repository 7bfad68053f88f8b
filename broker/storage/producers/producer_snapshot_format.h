// Encodes and decodes the content of a producer snapshot (`.snapshot` file). The functions are pure.
#pragma once

#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "broker/storage/producers/producer_state.h"

namespace dohle::storage {

StatusOr<std::string> EncodeProducerSnapshot(const ProducerStates& states);

// Visits the producers in the order of the file. It accepts untrusted input, and returns kDataLoss before the
// first visit if the snapshot is damaged.
Status DecodeProducerSnapshot(std::string_view bytes,
                              absl::FunctionRef<void(ProducerId, const ProducerEntry&)> visit);

}  // namespace dohle::storage
