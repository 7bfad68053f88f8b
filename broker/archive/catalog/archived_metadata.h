// Converts the metadata of a cluster to and from the form in which a restore point holds it.
//
// That form has the topics with their ids, partition counts and replication factors, the settings, ACLs,
// quotas, credentials, users, attachments, feature levels and the next producer id. It lacks the nodes, their
// own settings, the placement, leaders, throttles and the id of the archive. The functions are pure.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "broker/metadata/image.h"
#include "lib/base/status.h"

namespace dohle::archive {

struct ArchivedTopic {
  TopicId id;
  int32_t partitions = 0;
  int16_t replication_factor = 0;
};

struct ArchivedMetadata {
  bool secrets_omitted = false;
  std::map<std::string, ArchivedTopic, std::less<>> topics;
  // The remaining metadata. The image has no nodes and no topics, but it does have the topics' settings.
  metadata::MetadataImage image;
};

// Equal metadata yields equal bytes, on every node. Unless `with_secrets` is true, the result lacks SCRAM
// credentials, delegation tokens, and the brokers' sensitive and unknown settings. The time is linear in the
// size of the metadata, so call it on the blocking pool.
std::string EncodeArchivedMetadata(const metadata::MetadataImage& image, bool with_secrets);
// Returns kDataLoss if `bytes` are malformed. It is safe for untrusted input.
StatusOr<ArchivedMetadata> DecodeArchivedMetadata(std::string_view bytes);

// Checks cheaply whether the metadata must be encoded again. Returns false only if EncodeArchivedMetadata()
// would produce the same bytes for both images. A result of true can be a false alarm, for example after a
// leader election, so the caller must then compare the encoded bytes. The call takes constant time. `before`
// must not have been modified since it was taken.
bool ArchivedMetadataMayDiffer(const metadata::MetadataImage& before, const metadata::MetadataImage& after);

}  // namespace dohle::archive
