// Formats the state of Clusters and Topics in local mode, either as a table that is redrawn in a terminal or
// as log lines. Nothing here performs I/O.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "lib/base/string_map.h"
#include "operator/api/cluster.h"
#include "operator/api/topic.h"
#include "operator/k8s/resource.h"

namespace dohle {

// The displayed values of one Topic. The struct is small, because thousands of rows may be built twice a
// second.
struct TopicRow : api::TopicMetrics {
  std::string ns;
  std::string name;
  api::Observed<bool> ready;
  std::string message;     // The message of a condition that needs attention. It is usually empty.
  int32_t partitions = 0;  // It is 0 until the topic has been observed.
};
// Builds the row of a Topic from its status. The row's name omits the namespace.
TopicRow RowOf(const k8s::ObjectName& name, const api::TopicStatus& status);

struct TableInput {
  std::map<k8s::ObjectName, api::ClusterStatus> clusters;
  std::vector<TopicRow> topics;  // Sorted by namespace and name.
  // Errors in manifests, as "FILE:LINE: FIELD: message", and other problems of local mode.
  std::vector<std::string> errors;
  // Commands and links for the user. They are never broken or cut, so that they can be copied.
  std::vector<std::string> hints = {};
  // If it is set, the table passes the text of each problem through it.
  std::function<std::string(std::string_view)> adapt_advice = {};
};

// Returns lines of text that fit a terminal of the given positive size, and leave its last row free. The Clusters
// and all problems come first. The Topics with the most traffic fill the room that the hints leave.
std::string StatusTable(const TableInput& input, size_t columns, size_t rows);

// Turns successive states into log lines that report only the changes. The class is not thread-safe.
class ChangedLines {
 public:
  // Returns one line for each new error or hint, and for each resource whose description has changed since the
  // previous call, followed by one line for each resource that has disappeared. Resources are identified by
  // their kind, namespace and name.
  std::vector<std::string> Update(const TableInput& input);

 private:
  struct Reported {
    size_t fingerprint = 0;  // The hash of the last reported description.
    bool is_resource = false;
  };

  StringMap<Reported> reported_;
};

}  // namespace dohle
