#include "lib/kafka/client/member_topics.h"

#include <cstdint>

#include "lib/kafka/reader.h"

namespace dohle::kafka::client {
namespace {

// Both formats start with a version and an array of topics. An assignment lists partitions after each topic.
void AddLeadingTopics(std::string_view bytes, bool with_partitions,
                      std::set<std::string, std::less<>>* topics) {
  if (bytes.empty()) return;
  Reader reader(bytes);
  reader.Int16();
  const int64_t count = reader.ArrayLength(/*flexible=*/false, /*nullable=*/false, sizeof(int16_t));
  for (int64_t i = 0; i < count && reader.ok(); ++i) {
    const Text topic = reader.String(/*flexible=*/false);
    bool consumed = true;
    if (with_partitions) {
      const int64_t partitions = reader.ArrayLength(/*flexible=*/false, /*nullable=*/false, sizeof(int32_t));
      for (int64_t j = 0; j < partitions && reader.ok(); ++j) reader.Int32();
      consumed = partitions > 0;
    }
    if (reader.ok() && consumed) topics->emplace(topic.view());
  }
}

}  // namespace

void AddMemberTopics(std::string_view subscription, std::string_view assignment,
                     std::set<std::string, std::less<>>* topics) {
  AddLeadingTopics(subscription, /*with_partitions=*/false, topics);
  AddLeadingTopics(assignment, /*with_partitions=*/true, topics);
}

bool IsEmptyAssignment(std::string_view assignment) {
  if (assignment.empty()) return true;
  Reader reader(assignment);
  reader.Int16();
  const int64_t count = reader.ArrayLength(/*flexible=*/false, /*nullable=*/false, sizeof(int16_t));
  for (int64_t i = 0; i < count && reader.ok(); ++i) {
    reader.String(/*flexible=*/false);
    if (reader.Int32() > 0) return false;
  }
  return true;
}

}  // namespace dohle::kafka::client
