#include "broker/server/client_metrics/samples.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "broker/server/client_metrics/otlp.h"
#include "lib/base/check.h"
#include "lib/base/java_text.h"

namespace dohle::server {
namespace {

constexpr std::string_view kClientMetricPrefix = "org.apache.kafka.";
// Larger increases could make a counter infinite, which would remove it for all clients that share its series.
constexpr double kMaxDelta = 0x1p53;
constexpr std::string_view kSummedSuffixes[] = {"_total", "_total_value", "_rate",      "_per_hour", "_count",
                                                "_bytes", "_partitions",  "_in_flight", "_threads",  "_lag"};

std::optional<std::string> FamilyOf(const OtlpPoint& point) {
  if (!point.name.starts_with(kClientMetricPrefix) || point.name.size() > kMaxClientMetricNameBytes)
    return std::nullopt;
  std::string family(point.name);
  for (char& c : family) {
    const auto byte = static_cast<unsigned char>(c);
    c = absl::ascii_isalnum(byte) ? absl::ascii_tolower(byte) : '_';
  }
  if (point.is_delta != family.ends_with("_total")) family += point.is_delta ? "_total" : "_value";
  return family;
}

// Collects the labels of a series, and checks that they can be published.
class SeriesKeyBuilder {
 public:
  explicit SeriesKeyBuilder(std::string family) : bytes_(family.size()), key_{std::move(family), {}} {}

  void Add(std::string_view name, std::string_view value) {
    // Prometheus treats an empty label like a missing one, and would see two series as duplicates.
    if (value.empty()) return;
    bytes_ += value.size();
    if (bytes_ > kMaxClientSeriesBytes) return;
    for (const char c : value) {
      if (c == '"' || c == '\\') ++bytes_;
      if (absl::ascii_iscntrl(static_cast<unsigned char>(c))) valid_ = false;
    }
    // Prometheus rejects the whole page if one label value is not UTF-8.
    if (!IsUtf8(value)) valid_ = false;
    key_.labels.emplace_back(name, value);
  }

  // Adds the first of `attributes` whose key is one of `keys`, if there is one. The first key names the label.
  void AddAttribute(std::span<const OtlpAttribute> attributes, std::initializer_list<std::string_view> keys,
                    std::string_view removed_prefix = {}) {
    const auto found = std::ranges::find_first_of(attributes, keys, {}, &OtlpAttribute::key);
    if (found == attributes.end()) return;
    if (const auto* number = std::get_if<int64_t>(&found->value))
      return Add(*keys.begin(), std::to_string(*number));
    const std::string_view text = std::get<std::string_view>(found->value);
    Add(*keys.begin(), text.starts_with(removed_prefix) ? text.substr(removed_prefix.size()) : text);
  }

  std::optional<SeriesKey> Finish() && {
    if (!valid_ || bytes_ > kMaxClientSeriesBytes) return std::nullopt;
    return std::move(key_);
  }

 private:
  size_t bytes_;
  SeriesKey key_;
  bool valid_ = true;
};

// The other attributes are omitted. They identify one process, like the member id, or they could collide with
// the labels that Prometheus adds.
std::optional<SeriesKey> SeriesKeyOf(const OtlpPoint& point, const TelemetryClient& client) {
  std::optional<std::string> family = FamilyOf(point);
  if (!family) return std::nullopt;
  SeriesKeyBuilder key(*std::move(family));
  key.Add("user", client.user);
  key.Add("client_id", client.client_id);
  key.Add("client_software_name", client.software_name);
  key.AddAttribute(point.resource_attributes, {"group_id"});
  // The Java client sends node_id="node-1", and librdkafka sends node.id=1.
  key.AddAttribute(point.attributes, {"node_id", "node.id"}, "node-");
  key.AddAttribute(point.attributes, {"topic"});
  key.AddAttribute(point.attributes, {"partition"});
  return std::move(key).Finish();
}

}  // namespace

CombinedValue::CombinedValue(std::string_view family) {
  if (family.ends_with("_max")) {
    rule_ = Rule::kMax;
  } else if (family.ends_with("_min")) {
    rule_ = Rule::kMin;
  } else if (std::ranges::any_of(kSummedSuffixes,
                                 [&](std::string_view end) { return family.ends_with(end); })) {
    rule_ = Rule::kSum;
  }
}

void CombinedValue::Add(double value) {
  if (!std::isfinite(value)) return;
  if (count_++ == 0) {
    value_ = value;
  } else if (rule_ == Rule::kMax) {
    value_ = std::max(value_, value);
  } else if (rule_ == Rule::kMin) {
    value_ = std::min(value_, value);
  } else {
    value_ += value;
  }
}

double CombinedValue::value() const {
  DOHLE_CHECK(!empty());
  return rule_ == Rule::kMean ? value_ / static_cast<double>(count_) : value_;
}

StatusOr<Samples> ReadSamples(kafka::Codec codec, std::string_view payload, const TelemetryClient& client,
                              const ClientSubscription& subscription, SampleLimits limits) {
  Samples samples;
  // A client without any subscribed metric sends no bytes, whatever codec it names.
  if (payload.empty()) return samples;
  DOHLE_ASSIGN_OR_RETURN(const std::string message,
                         kafka::Decompress(codec, payload, limits.max_decompressed_bytes));
  size_t points = 0;
  const auto add = [&](const OtlpPoint& point) {
    if (points > limits.max_points || !subscription.Includes(point.name) || ++points > limits.max_points)
      return;
    const std::optional<SeriesKey> key = SeriesKeyOf(point, client);
    if (!key || (point.is_delta && point.value > kMaxDelta)) {
      ++samples.invalid;
    } else if (samples.values.size() >= limits.max_series && !samples.values.contains(*key)) {
      ++samples.over_limit;
    } else {
      // The Java client sends negative deltas for its windowed counts, but a counter must not decrease.
      const double value = point.is_delta && point.value < 0 ? 0 : point.value;
      samples.values.try_emplace(*key, key->family).first->second.Add(value);
    }
  };
  if (!DecodeOtlp(message, add))
    return MakeStatus(StatusCode::kInvalidArgument, "the OTLP message is malformed");
  if (points > limits.max_points)
    return MakeStatus(StatusCode::kResourceExhausted, "the push has too many data points");
  return samples;
}

}  // namespace dohle::server
