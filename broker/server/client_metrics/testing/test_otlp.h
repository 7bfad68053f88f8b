// Encodes OTLP messages for tests, independently of the library that decodes them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace dohle::server::otlp {

inline std::string Varint(uint64_t number) {
  std::string out;
  for (; number >= 0x80; number >>= 7) out += static_cast<char>(number | 0x80);
  return out + static_cast<char>(number);
}
inline std::string Number(uint64_t field, uint64_t value) { return Varint(field << 3) + Varint(value); }
inline std::string Bytes(uint64_t field, std::string_view value) {
  return Varint(field << 3 | 2) + Varint(value.size()) + std::string(value);
}
template <typename T>
std::string Fixed64(uint64_t field, T value) {
  return Varint(field << 3 | 1) + std::string(reinterpret_cast<const char*>(&value), 8);
}

// Returns an attribute of a data point, or of a resource if `field` is 1.
inline std::string Attribute(std::string_view key, std::string_view value, uint64_t field = 7) {
  return Bytes(field, Bytes(1, key) + Bytes(2, Bytes(1, value)));
}

// The following functions return complete MetricsData messages. Their concatenation is also such a message.
inline std::string Metric(const std::string& fields, const std::string& resource = "") {
  return Bytes(1, Bytes(1, resource) + Bytes(2, Bytes(2, fields)));
}
inline std::string Name(const std::string& suffix) { return Bytes(1, "org.apache.kafka." + suffix); }
inline std::string Gauge(const std::string& name, double value, const std::string& attributes = "",
                         const std::string& resource = "") {
  return Metric(Name(name) + Bytes(5, Bytes(1, Fixed64(4, value) + attributes)), resource);
}
inline std::string Delta(const std::string& name, double value) {
  return Metric(Name(name) + Bytes(7, Bytes(1, Fixed64(4, value)) + Number(2, 1) + Number(3, 1)));
}

}  // namespace dohle::server::otlp
