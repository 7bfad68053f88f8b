// Decodes the message MetricsData of the OpenTelemetry protocol (OTLP), in which clients push their metrics.
// See opentelemetry/proto/metrics/v1/metrics.proto. The function is pure and may be called on any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <variant>

#include "absl/functional/function_ref.h"

namespace dohle::server {

// Further attributes of a resource or of a data point are ignored.
inline constexpr size_t kMaxOtlpAttributes = 32;

// An attribute whose value is a text or an integer. Values of other types are reported as an empty text.
struct OtlpAttribute {
  std::string_view key;
  std::variant<std::string_view, int64_t> value;
};

// One data point of a gauge or a sum. Its texts point into the message, and may contain any bytes.
struct OtlpPoint {
  std::string_view name;
  bool is_delta = false;  // True if the value is the increase of a monotonic sum since the last push.
  double value = 0;       // It is NaN if the point has no value.
  std::span<const OtlpAttribute> resource_attributes;
  std::span<const OtlpAttribute> attributes;
};

// Calls `visit` for each data point, which is valid only during that call. Histograms, summaries and unknown
// fields are skipped. Returns false if the message is malformed, possibly after some calls of `visit`.
[[nodiscard]] bool DecodeOtlp(std::string_view message, absl::FunctionRef<void(const OtlpPoint&)> visit);

}  // namespace dohle::server
