#include "broker/server/client_metrics/otlp.h"

#include <protozero/exception.hpp>
#include <protozero/pbf_reader.hpp>

#include <limits>
#include <vector>

namespace dohle::server {
namespace {

using Attributes = std::vector<OtlpAttribute>;
using Visit = absl::FunctionRef<void(const OtlpPoint&)>;
using protozero::pbf_reader;
using protozero::pbf_wire_type;

// Each constant combines the number of a field with its wire type. A field with another wire type is skipped
// like an unknown one, because protozero only asserts the type when it reads a value.
constexpr uint32_t Bytes(uint32_t field) {
  return protozero::tag_and_type(field, pbf_wire_type::length_delimited);
}
constexpr uint32_t Varint(uint32_t field) { return protozero::tag_and_type(field, pbf_wire_type::varint); }
constexpr uint32_t Fixed64(uint32_t field) { return protozero::tag_and_type(field, pbf_wire_type::fixed64); }

constexpr uint32_t kResourceMetrics = Bytes(1);                           // In MetricsData.
constexpr uint32_t kResource = Bytes(1), kScopeMetrics = Bytes(2);        // In ResourceMetrics.
constexpr uint32_t kResourceAttributes = Bytes(1);                        // In Resource.
constexpr uint32_t kMetrics = Bytes(2);                                   // In ScopeMetrics.
constexpr uint32_t kName = Bytes(1), kGauge = Bytes(5), kSum = Bytes(7);  // In Metric.
constexpr uint32_t kDataPoints = Bytes(1);                                // In Gauge and Sum.
constexpr uint32_t kTemporality = Varint(2), kIsMonotonic = Varint(3);    // In Sum.
constexpr uint32_t kAsDouble = Fixed64(4), kAsInt = Fixed64(6);           // In NumberDataPoint.
constexpr uint32_t kPointAttributes = Bytes(7);                           // In NumberDataPoint.
constexpr uint32_t kKey = Bytes(1), kValue = Bytes(2);                    // In KeyValue.
constexpr uint32_t kStringValue = Bytes(1), kIntValue = Varint(3);        // In AnyValue.

constexpr uint64_t kDeltaTemporality = 1;

// Advances to the next occurrence of `field`, and returns false at the end of the message. Fields may come in any
// order, so the code scans a copy of the reader for each field that it needs.
bool Next(pbf_reader& message, uint32_t field) {
  for (; message.next(); message.skip()) {
    if (message.tag_and_type() == field) return true;
  }
  return false;
}

std::string_view TakeText(pbf_reader& message) {
  const protozero::data_view view = message.get_view();
  return {view.data(), view.size()};
}

void ReadAttributes(pbf_reader message, uint32_t field, Attributes& attributes) {
  while (attributes.size() < kMaxOtlpAttributes && Next(message, field)) {
    const pbf_reader pair = message.get_message();
    OtlpAttribute& attribute = attributes.emplace_back();
    for (pbf_reader key = pair; Next(key, kKey);) attribute.key = TakeText(key);
    for (pbf_reader values = pair; Next(values, kValue);) {
      const pbf_reader value = values.get_message();
      for (pbf_reader text = value; Next(text, kStringValue);) attribute.value = TakeText(text);
      for (pbf_reader number = value; Next(number, kIntValue);) attribute.value = number.get_int64();
    }
  }
}

// `data` is a Gauge or a Sum, and `point` has the fields that all of its data points share.
void ReadPoints(pbf_reader data, OtlpPoint point, Visit visit) {
  Attributes attributes;
  while (Next(data, kDataPoints)) {
    const pbf_reader fields = data.get_message();
    point.value = std::numeric_limits<double>::quiet_NaN();
    for (pbf_reader value = fields; Next(value, kAsDouble);) point.value = value.get_double();
    for (pbf_reader value = fields; Next(value, kAsInt);)
      point.value = static_cast<double>(value.get_sfixed64());
    attributes.clear();
    ReadAttributes(fields, kPointAttributes, attributes);
    point.attributes = attributes;
    visit(point);
  }
}

void ReadMetric(const pbf_reader& metric, const Attributes& resource, Visit visit) {
  OtlpPoint point;
  point.resource_attributes = resource;
  for (pbf_reader name = metric; Next(name, kName);) point.name = TakeText(name);
  for (pbf_reader gauges = metric; Next(gauges, kGauge);) ReadPoints(gauges.get_message(), point, visit);
  for (pbf_reader sums = metric; Next(sums, kSum);) {
    const pbf_reader sum = sums.get_message();
    uint64_t temporality = 0, is_monotonic = 0;
    for (pbf_reader field = sum; Next(field, kTemporality);) temporality = field.get_uint64();
    for (pbf_reader field = sum; Next(field, kIsMonotonic);) is_monotonic = field.get_uint64();
    point.is_delta = temporality == kDeltaTemporality && is_monotonic != 0;
    ReadPoints(sum, point, visit);
  }
}

void ReadResourceMetrics(pbf_reader message, Visit visit) {
  Attributes resource;
  for (pbf_reader field = message; Next(field, kResource);)
    ReadAttributes(field.get_message(), kResourceAttributes, resource);
  while (Next(message, kScopeMetrics)) {
    for (pbf_reader scope = message.get_message(); Next(scope, kMetrics);)
      ReadMetric(scope.get_message(), resource, visit);
  }
}

}  // namespace

bool DecodeOtlp(std::string_view message, Visit visit) {
  try {
    for (pbf_reader data(message.data(), message.size()); Next(data, kResourceMetrics);)
      ReadResourceMetrics(data.get_message(), visit);
    return true;
  } catch (const protozero::exception&) {
    return false;
  }
}

}  // namespace dohle::server
