// The environment of the process, and the Java options in it. broker/container turns variables into settings.
//
// The functions are pure and may be called on any thread.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace dohle::server {

// The image apache/kafka uses this id if CLUSTER_ID is not set, and many Compose files rely on that.
inline constexpr std::string_view kDefaultImageClusterId = "5L6g3nShT-eMCtK--X86sw";

// Maps the name of each environment variable to its value.
using Environment = std::map<std::string, std::string, std::less<>>;

// Returns the value of the last option -D<property> in `java_options`, or nullopt if there is none.
std::optional<std::string> JavaSystemProperty(std::string java_options, std::string_view property);

// Returns the file that the option -D<property> names in `java_options`, or an empty string. As in Java, the
// last such option counts.
std::string FileInJavaOptions(std::string java_options, std::string_view property);

}  // namespace dohle::server
