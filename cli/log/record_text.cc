#include "cli/log/record_text.h"

#include "lib/kafka/codec.h"
#include "lib/kafka/decode_limit.h"
#include "lib/kafka/messages/kraft_version_record.h"
#include "lib/kafka/messages/leader_change_message.h"
#include "lib/kafka/messages/metadata_record.h"
#include "lib/kafka/messages/snapshot_footer_record.h"
#include "lib/kafka/messages/snapshot_header_record.h"
#include "lib/kafka/messages/voters_record.h"
#include "lib/kafka/printer.h"
#include "lib/kafka/settings/config_def.h"

namespace dohle::cli {
namespace {

constexpr size_t kMaxDecodedBytes = 32 << 20;
constexpr std::string_view kRedacted = "[redacted]";

bool MayBeSecret(const kafka::ConfigRecord& record) {
  const auto resource = static_cast<kafka::ConfigResource>(record.resource_type);
  const kafka::ConfigKey* key = resource == kafka::ConfigResource::kBroker
                                    ? kafka::FindBrokerKey(record.name)
                                    : kafka::FindKey(resource, record.name);
  return key == nullptr || key->sensitive();
}

std::string RedactedText(kafka::MetadataRecord record) {
  if (const auto* scram = std::get_if<kafka::UserScramCredentialRecord>(&record)) {
    // The generated printer would show a placeholder in these fields as hexadecimal digits.
    kafka::Printer out(kafka::UserScramCredentialRecord::kName);
    out.Field("name", scram->name);
    out.Field("mechanism", scram->mechanism);
    for (const char* field : {"salt", "stored_key", "server_key"}) out.Field(field, kafka::Text(kRedacted));
    out.Field("iterations", scram->iterations);
    return out.Finish();
  }
  auto* config = std::get_if<kafka::ConfigRecord>(&record);
  if (config != nullptr && config->value && MayBeSecret(*config)) config->value = kRedacted;
  // A token's password is derived from its id.
  if (auto* token = std::get_if<kafka::DelegationTokenRecord>(&record)) token->token_id = kRedacted;
  if (auto* token = std::get_if<kafka::RemoveDelegationTokenRecord>(&record)) token->token_id = kRedacted;
  return ToString(record);
}

template <typename Record>
StatusOr<std::string> QuorumRecordText(std::string_view value) {
  Record record;
  const int16_t version = kafka::Reader(value).Int16();  // The version is the message's first field.
  DOHLE_RETURN_IF_ERROR(kafka::DecodeFromBytes(value, version, &record));
  return ToString(record);
}

}  // namespace

StatusOr<std::string> MetadataRecordText(std::string_view value, bool show_secrets) {
  kafka::DecodeLimit limit(kMaxDecodedBytes);
  DOHLE_ASSIGN_OR_RETURN(kafka::MetadataRecord record, kafka::DecodeMetadataRecord(value));
  return show_secrets ? ToString(record) : RedactedText(std::move(record));
}

StatusOr<std::string> ControlRecordText(kafka::ControlRecordType type, std::string_view value) {
  using enum kafka::ControlRecordType;
  kafka::DecodeLimit limit(kMaxDecodedBytes);
  switch (type) {
    case kLeaderChange:
      return QuorumRecordText<kafka::LeaderChangeMessage>(value);
    case kSnapshotHeader:
      return QuorumRecordText<kafka::SnapshotHeaderRecord>(value);
    case kSnapshotFooter:
      return QuorumRecordText<kafka::SnapshotFooterRecord>(value);
    case kKraftVersion:
      return QuorumRecordText<kafka::KRaftVersionRecord>(value);
    case kKraftVoters:
      return QuorumRecordText<kafka::VotersRecord>(value);
    case kAbort:
    case kCommit:
      break;
  }
  DOHLE_ASSIGN_OR_RETURN(const int32_t epoch, kafka::ParseEndTransactionValue(value));
  return fmt::format("{}{{coordinator_epoch={}}}", type == kAbort ? "Abort" : "Commit", epoch);
}

}  // namespace dohle::cli
