// Parses and formats Kubernetes quantities such as "10Gi", "500M", "1e9", "128974848" and "1500m". This is
// the subset of apimachinery's resource.Quantity that the operator needs. The functions are pure and may be
// called on any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dohle::api {

// Returns the quantity in whole units, rounded up and capped at INT64_MAX. Returns nothing if `text` is not a
// quantity, starts with a minus sign, or has more than 18 digits on either side of the decimal point.
std::optional<int64_t> ParseQuantity(std::string_view text);

// Returns the quantity in thousandths of its unit, rounded up as the API server rounds a container's
// resources. Returns nothing if `text` is not a quantity, is negative, or exceeds INT64_MAX thousandths.
std::optional<int64_t> ParseMilliQuantity(std::string_view text);

// Formats `bytes` in the largest binary unit that needs no fraction, such as "13Gi", "1536Mi" or "1000".
std::string FormatQuantity(int64_t bytes);

}  // namespace dohle::api
