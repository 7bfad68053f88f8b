// The bodies of the private request with which a broker reads and changes the catalog (see
// lib/kafka/private_request.h). The functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/archive/catalog/health.h"
#include "broker/archive/journal/journal_format.h"

namespace dohle::archive {

inline constexpr size_t kMaxChangesPerRequest = 500;
inline constexpr size_t kMaxSuspectsPerRequest = 100;

struct CatalogRequest {
  size_t expected_results() const { return changes.size() + (probe ? 1 : 0); }

  NodeId broker = kNoNode;
  CommitHeader known;            // The last commit in the broker's catalog.
  bool fresh = false;            // If it is true, the controller first proves that it is still active.
  bool records_missing = false;  // See CatalogClient::SetRecordsMissing().
  std::vector<LogChange> changes;
  // The checkpoint that the broker is downloading, and the number of bytes that it has.
  uint64_t checkpoint_id = 0;
  uint64_t checkpoint_position = 0;
  std::vector<PackId> suspects;  // See CatalogClient::Suspect().
  std::optional<PackId> probe;   // See CatalogClient::CheckUpload().
};

struct CheckpointPage {
  uint64_t checkpoint_id = 0;
  uint64_t position = 0;
  std::string bytes;
  bool is_last = false;
};

struct CatalogResponse {
  ArchiveHealth health;
  Status status;                // Unless it is OK, the following fields are empty.
  std::vector<Status> results;  // There is one for each change, and then one for the probe.
  // The encoded commits that follow CatalogRequest::known. If the controller no longer has all of them in
  // memory, the list is empty, and `page` holds a part of a checkpoint instead.
  std::vector<std::string> commits;
  std::optional<CheckpointPage> page;
};

std::string Encode(const CatalogRequest& request);
std::string Encode(const CatalogResponse& response);
// These functions return kInvalidArgument for malformed bytes or an unknown version.
StatusOr<CatalogRequest> DecodeCatalogRequest(std::string_view bytes);
StatusOr<CatalogResponse> DecodeCatalogResponse(std::string_view bytes);

}  // namespace dohle::archive
