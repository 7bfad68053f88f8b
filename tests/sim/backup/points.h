// Reads the catalogs of restore points, to direct the restores to the points that are most likely to be wrong.
// The verdict on a restore never depends on it.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "broker/archive/catalog/catalog.h"
#include "tests/sim/backup/history.h"

namespace dohle::sim::backups {

// A point with this weight is almost certainly restored next. An ordinary one has a weight of 10 to 30.
inline constexpr uint64_t kSuspiciousWeight = 1'000'000;

// Returns the keys of the chunks and packs that `catalog` names.
std::set<std::string> NamedObjects(const archive::Catalog& catalog);

// Returns the relative chance of the point of `catalog`. `previous` is that of an earlier point, or is empty.
uint64_t WeightOf(const archive::Catalog& catalog, const archive::Catalog& previous,
                  const Timeline& timeline);

}  // namespace dohle::sim::backups
