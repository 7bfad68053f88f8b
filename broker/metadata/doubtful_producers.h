// Records which producer ids may have epochs that a partition of __transaction_state has lost.
//
// The controller stores this in the same batch as the election or the loss that causes the doubt, so no restart can
// separate them. The entries are the settings of a resource with the type of the user registry, which Apache Kafka
// keeps (see user_registry_record.h). Each key is a partition, and each value is the first producer id that was still
// unassigned. An entry is never removed, because it does not affect later ids. The function is pure.
#pragma once

#include <string>
#include <string_view>

#include "broker/metadata/image.h"
#include "lib/base/parse_number.h"

namespace dohle::metadata {

inline constexpr std::string_view kDoubtfulProducersResourceName = "doubtful-producers";

// Returns the id below which `partition` may have lost epochs, or 0. A malformed entry puts all ids in doubt.
inline ProducerId EndOfDoubtfulProducers(const MetadataImage& image, PartitionIndex partition) {
  const ConfigMap& ends =
      image.configs.Find(ConfigResourceType::kUserRegistry, kDoubtfulProducersResourceName);
  const auto end = ends.find(std::to_string(partition.value()));
  return ProducerId(end == ends.end() ? 0 : ParseNumber<int64_t>(end->second).value_or(INT64_MAX));
}

}  // namespace dohle::metadata
