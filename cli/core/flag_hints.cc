#include "cli/core/flag_hints.h"

#include <fmt/format.h>

#include "lib/base/text_list.h"

namespace dohle::cli {
namespace {

struct ForeignFlags {
  std::string_view path;   // The row applies to the commands whose path starts with this text.
  std::string_view flags;  // They are separated by spaces.
  std::string_view hint;
};

// The first matching row applies.
constexpr ForeignFlags kForeignFlags[] = {
    {"topic consume", "--from-beginning", "omit it, because reading from the start is the default"},
    {"topic consume", "-e", "omit it, because stopping at the end is the default"},
    {"topic consume", "--max-messages --num -n -c", "use --count to limit the number of records"},
    {"topic consume", "--timeout-ms", "use --idle-timeout, such as --idle-timeout 5s"},
    {"topic consume", "--isolation-level", "use --read-committed"},
    {"topic consume", "--property --formatter-property -K -f", "use --format, such as --format '%k: %s\\n'"},
    {"topic consume", "-o", "use --offset, --time, --until-offset or --until-time to choose the records"},
    {"topic consume", "-J", "use -o json"},
    {"topic produce", "--property --reader-property -K", "use --key-separator"},
    {"topic produce", "--compression-codec", "use --compression"},
    {"topic produce", "--allow-auto-topic-creation", "use --auto-create"},
    {"topic produce", "-Z --tombstone", "use --tombstones"},
    {"topic create", "--replication-factor", "use --replicas"},
    {"topic create", "--topic-config", "use --config"},
    {"topic alter", "--add-config --set", "use --config"},
    {"topic describe", "--under-replicated-partitions", "use --under-replicated"},
    {"topic describe", "--unavailable-partitions", "use --offline"},
    {"topic ", "--topic -t", "name the topic without a flag"},
    {"group reset", "--to-earliest --to-latest --to-offset", "use --to with start, end or an offset"},
    {"group reset", "--to-datetime --by-duration", "use --to-time, such as --to-time -1h"},
    {"group reset", "--execute --all-topics", "omit it, because that is the default"},
    {"group ", "--all-groups", "`group list` shows the lag of all groups"},
    {"group ", "--group -g", "name the group without a flag"},
    {"", "--brokers --broker-list --zookeeper", "use --bootstrap-server"},
    {"", "--consumer.config --producer.config -F", "use --command-config"},
    {"", "--consumer-property --producer-property --command-property", "use -X KEY=VALUE"},
    {"", "--list --describe --create --alter --delete -L -C -P",
     "the action is a command, such as `topic list` or `topic consume`"},
};

}  // namespace

std::string FlagHint(std::string_view path, std::string_view flag) {
  for (const ForeignFlags& row : kForeignFlags) {
    if (!path.starts_with(row.path)) continue;
    for (const std::string_view name : NonEmptyParts(row.flags, ' ')) {
      if (name == flag) return fmt::format(" ({})", row.hint);
    }
  }
  return "";
}

}  // namespace dohle::cli
