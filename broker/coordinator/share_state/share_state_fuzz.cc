// Decodes arbitrary bytes as the key and the values of records in __share_group_state, and applies calls to the state.
#include <fuzzer/FuzzedDataProvider.h>

#include "broker/coordinator/share_state/share_state_transitions.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dohle;
  using namespace dohle::coordinator;
  (void)DecodeShareKey({reinterpret_cast<const char*>(data), size});
  FuzzedDataProvider input(data, size);
  const share::SharePartitionKey key{"g", TopicId(1, 1), PartitionIndex(0)};
  std::optional<StoredShareState> stored;
  for (int count = 0; count < 20 && input.remaining_bytes() > 0; ++count) {
    const auto type = static_cast<ShareStateRecord::Type>(input.ConsumeBool());
    const std::string value = input.ConsumeRandomLengthString();
    const StatusOr<ShareStateRecord> record = DecodeShareValue(EncodeShareRecord(key, {type}).key, value);
    if (!record.ok()) continue;
    stored = ApplyShareRecord(std::move(stored), *record);
    const ShareStateCall call{static_cast<ShareStateCall::Kind>(input.ConsumeIntegralInRange(0, 4)), key,
                              record->state};
    const std::optional<ShareStateRecord> next = DecideShareCall(call, &*stored, {0, 2, true}).record;
    if (!next) continue;
    const Record encoded = EncodeShareRecord(key, *next);
    DOHLE_CHECK(DecodeShareValue(encoded.key, encoded.value).ok());
    stored = ApplyShareRecord(std::move(stored), *next);
  }
  return 0;
}
