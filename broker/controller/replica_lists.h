// Operations on the short lists of replicas and directories in the metadata. The functions are pure.
#pragma once

#include <algorithm>
#include <vector>

#include "broker/metadata/image.h"

namespace dohle::controller {

template <typename List, typename Element>
bool Contains(const List& list, const Element& element) {
  return std::ranges::find(list, element) != list.end();
}

template <typename List>
bool ContainsAll(const List& list, const List& elements) {
  return std::ranges::all_of(elements, [&](const auto& element) { return Contains(list, element); });
}

// Returns the elements of `list` that are not in `removed`, in their original order.
template <typename List>
List Without(List list, const List& removed) {
  const auto is_removed = [&](const auto& element) { return Contains(removed, element); };
  list.erase(std::remove_if(list.begin(), list.end(), is_removed), list.end());
  return list;
}

template <typename List>
List Sorted(List list) {
  std::sort(list.begin(), list.end());
  return list;
}

inline bool AreDistinct(const metadata::Replicas& replicas) {
  const metadata::Replicas sorted = Sorted(replicas);
  return std::ranges::adjacent_find(sorted) == sorted.end();
}

// These functions convert between the replicas of the image and the broker IDs of the protocol.
inline metadata::Replicas ToReplicas(const std::vector<int32_t>& ids) {
  metadata::Replicas replicas;
  for (const int32_t id : ids) replicas.push_back(NodeId(id));
  return replicas;
}
inline std::vector<int32_t> ToIds(const metadata::Replicas& replicas) {
  std::vector<int32_t> ids;
  ids.reserve(replicas.size());
  for (const NodeId id : replicas) ids.push_back(id.value());
  return ids;
}

}  // namespace dohle::controller
