// Loads a shard from records with arbitrary values, which covers the decoders of every kind of group. It then sends an
// arbitrary StreamsGroupHeartbeat, describes the group, and lets its members expire.
#include <fuzzer/FuzzedDataProvider.h>

#include "broker/coordinator/testing/shard_harness.h"
#include "lib/kafka/codec.h"

namespace dohle::coordinator {
namespace {

Record FuzzedRecord(FuzzedDataProvider& input) {
  kafka::Writer key;
  key.Int16(input.ConsumeIntegralInRange<int16_t>(0, 24));
  key.String("g", false);
  if (input.ConsumeBool()) key.String(input.ConsumeBool() ? "a" : "b", false);
  Record record{key.Finish().bytes, input.ConsumeRandomLengthString()};
  if (record.value->empty()) record.value.reset();
  return record;
}

void FuzzShard(FuzzedDataProvider& input) {
  const GroupConfig config;
  CountingRandom random;
  FakeConsumerMetadata metadata;
  metadata.SetTopic("t", 2);
  metadata.SetTopic("u", 3);
  metadata.SetSettings({.num_standby_replicas = 1, .initial_rebalance_delay_ms = 0});
  GroupShard shard(config, random, &metadata, nullptr, &metadata);
  const Instant start{1'000'000, env::MonotonicTime(0)};
  shard.StartLoading(start);
  for (int64_t offset = 0; offset < 30 && input.ConsumeBool(); ++offset) {
    const Record record = FuzzedRecord(input);
    shard.Replay(Offset(offset), kNoProducerId, record.key, record.value).IgnoreError();
  }
  shard.OnLoaded(start);

  const std::string bytes = input.ConsumeRemainingBytesAsString();
  kafka::Reader reader(bytes);
  kafka::StreamsGroupHeartbeatRequest request;
  ParsedStreamsHeartbeat parsed;
  if (Decode(reader, 0, &request).ok() && !ParseStreamsHeartbeat(request, metadata, &parsed))
    shard.StreamsHeartbeat({1, 0, "client", "/10.0.0.1"}, parsed, start);
  shard.DescribeConsumerGroup("g");
  shard.DescribeShareGroup("g");
  shard.DescribeStreamsGroup("g");
  shard.Advance({start.wall_ms + 3'600'000, start.monotonic + absl::Hours(1)});
}

}  // namespace
}  // namespace dohle::coordinator

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  FuzzedDataProvider input(data, size);
  dohle::coordinator::FuzzShard(input);
  return 0;
}
