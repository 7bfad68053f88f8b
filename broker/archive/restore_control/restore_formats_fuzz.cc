// Decodes arbitrary bytes as the messages of lib/backup and as archived metadata. Whatever is accepted must
// survive being encoded again.
#include "broker/archive/catalog/archived_metadata.h"
#include "lib/backup/messages.h"

namespace {

template <typename Message>
void CheckMessage(std::string_view input) {
  using namespace dohle::backup;
  const std::optional<Message> message = Parse<Message>(input);
  if (!message) return;
  const std::optional<Message> again = Parse<Message>(Encode(*message));
  DOHLE_CHECK(again && Encode(*again) == Encode(*message));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dohle;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  CheckMessage<backup::Request>(input);
  CheckMessage<backup::Response>(input);
  CheckMessage<backup::BrokerReport>(input);
  CheckMessage<backup::TopicRestore>(input);
  CheckMessage<backup::ClusterRestore>(input);
  (void)backup::ParseTime(input);
  if (const auto archived = archive::DecodeArchivedMetadata(input); archived.ok())
    DOHLE_CHECK(archive::DecodeArchivedMetadata(archive::EncodeArchivedMetadata(archived->image, true)).ok());
  return 0;
}
