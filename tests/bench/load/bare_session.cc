#include "tests/bench/load/bare_session.h"

#include <fmt/core.h>

#include <iterator>
#include <string_view>

#include "tests/bench/load/client.h"

namespace dohle::bench {
namespace {

constexpr std::string_view kOnlyMember = "member";

void WriteAddress(const BareLayout& layout, int32_t node, Writer& w) {
  w.I32(node);
  w.String("127.0.0.1");
  w.I32(layout.ports[static_cast<size_t>(node)]);
}

void WriteMetadata(const BareLayout& layout, Reader&, Writer& w) {
  const auto nodes = static_cast<int32_t>(layout.ports.size());
  w.I32(nodes);
  for (int32_t node = 0; node < nodes; ++node) {
    WriteAddress(layout, node, w);
    w.I16(-1);  // The node has no rack.
  }
  w.I32(0);  // Node 0 is the controller.
  w.I32(1);
  w.I16(0);
  w.String(layout.topic);
  w.I8(0);
  w.I32(layout.partitions);
  for (int32_t partition = 0; partition < layout.partitions; ++partition) {
    w.I16(0);
    w.I32(partition);
    w.I32(partition % nodes);
    // The replicas and the ISR both list all nodes.
    for (int list = 0; list < 2; ++list) {
      w.I32(nodes);
      for (int32_t node = 0; node < nodes; ++node) w.I32(node);
    }
  }
}

// Copies the topic and the partition indexes of a request. `rest` handles the other fields of each partition.
template <typename Rest>
void EchoPartitions(Reader& r, Writer& w, Rest rest) {
  r.I32();
  w.I32(1);
  w.String(r.String());
  const int32_t count = r.I32();
  w.I32(count);
  for (int32_t i = 0; i < count && r.ok(); ++i) {
    w.I32(r.I32());
    rest();
  }
}

void WriteListOffsets(const BareLayout&, Reader& r, Writer& w) {
  r.I32();
  EchoPartitions(r, w, [&] {
    r.I64();
    w.I16(0);
    w.I64(-1);
    w.I64(0);  // The consumer starts at the earliest offset.
  });
}

// Skips the group id, the generation or the session timeout, and the member id.
void SkipMember(Reader& r) {
  r.String();
  r.I32();
  r.String();
}

void WriteOffsetCommit(const BareLayout&, Reader& r, Writer& w) {
  SkipMember(r);
  r.I64();
  EchoPartitions(r, w, [&] {
    r.I64();
    r.String();
    w.I16(0);
  });
}

void WriteOffsetFetch(const BareLayout&, Reader& r, Writer& w) {
  r.String();
  EchoPartitions(r, w, [&] {
    w.I64(-1);
    w.String("");
    w.I16(0);
  });
}

void WriteCoordinator(const BareLayout& layout, Reader&, Writer& w) {
  w.I16(0);
  WriteAddress(layout, 0, w);
}

// Makes the member the leader of the group, and selects its first protocol.
void WriteJoinGroup(const BareLayout&, Reader& r, Writer& w) {
  SkipMember(r);
  r.String();
  r.I32();
  w.I16(0);
  w.I32(1);
  w.String(r.String());
  w.String(kOnlyMember);
  w.String(kOnlyMember);
  w.I32(1);
  w.String(kOnlyMember);
  w.SizedBytes(r.SizedBytes());
}

// Returns the assignment that the member has computed for itself.
void WriteSyncGroup(const BareLayout&, Reader& r, Writer& w) {
  SkipMember(r);
  r.I32();
  r.String();
  w.I16(0);
  w.SizedBytes(r.SizedBytes());
}

void WriteNoError(const BareLayout&, Reader&, Writer& w) { w.I16(0); }

void WriteProducerId(const BareLayout&, Reader&, Writer& w) {
  w.I32(0);
  w.I16(0);
  w.I64(1);
  w.I16(0);
}

void WriteApiVersions(const BareLayout&, Reader&, Writer& w);

struct BareApi {
  int16_t key;
  int16_t version;  // The highest announced version, which librdkafka then uses.
  void (*write)(const BareLayout&, Reader&, Writer&);
};
// The node itself serves the first two APIs, which are Produce and Fetch.
constexpr BareApi kBareApis[] = {
    {0, 3, nullptr},           {1, 4, nullptr},          {2, 1, WriteListOffsets},  {3, 1, WriteMetadata},
    {8, 2, WriteOffsetCommit}, {9, 1, WriteOffsetFetch}, {10, 0, WriteCoordinator}, {11, 0, WriteJoinGroup},
    {12, 0, WriteNoError},     {13, 0, WriteNoError},    {14, 0, WriteSyncGroup},   {18, 3, WriteApiVersions},
    {22, 0, WriteProducerId}};

void WriteApiVersions(const BareLayout&, Reader&, Writer& w) {
  w.I16(0);
  w.UVarint(std::size(kBareApis) + 1);
  for (const BareApi& api : kBareApis) {
    w.I16(api.key);
    w.I16(0);
    w.I16(api.version);
    w.NoTags();
  }
  w.I32(0);
  w.NoTags();
}

}  // namespace

void WriteSessionResponse(const BareLayout& layout, int16_t api_key, Reader& request, Writer& response) {
  for (const BareApi& api : kBareApis) {
    if (api.key == api_key && api.write != nullptr) return api.write(layout, request, response);
  }
  Die(fmt::format("the bare cluster does not serve the API with the key {}", api_key));
}

}  // namespace dohle::bench
