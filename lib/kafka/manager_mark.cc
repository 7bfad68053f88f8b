#include "lib/kafka/manager_mark.h"

#include <fmt/format.h>

#include "absl/strings/escaping.h"
#include "lib/kafka/attachments.h"

namespace dohle::kafka {
namespace {

// Each line consists of an escaped key, a tab and an escaped value. The keys of the header begin with a dot.
void AppendMarkLine(const std::string& key, const std::string& value, std::string& text) {
  text += absl::CEscape(key) + "\t" + absl::CEscape(value) + "\n";
}

}  // namespace

std::string AclField(const Acl& acl) {
  return fmt::format("{}{} {} {} {} {} {}", ManagerMark::kAcl, static_cast<int>(acl.resource_type),
                     static_cast<int>(acl.pattern_type), static_cast<int>(acl.operation),
                     static_cast<int>(acl.permission), acl.host, acl.resource_name);
}

std::string FormatMark(const ManagerMark& mark) {
  constexpr size_t kMaxKeyBytes = 2100;  // The name of a user is the longest part of a key.
  std::string header, fields;
  AppendMarkLine(".kind", mark.kind, header);
  AppendMarkLine(".namespace", mark.ns, header);
  AppendMarkLine(".name", mark.name, header);
  if (mark.local) AppendMarkLine(".file", mark.file.substr(0, 1024), header);
  for (const auto& [key, value] : mark.fields) AppendMarkLine(key, value, fields);
  if (kMaxKeyBytes + header.size() + fields.size() <= kMaxAttachmentBytes) return header + fields;
  AppendMarkLine(ManagerMark::kTruncated, "", header);
  return header;
}

ManagerMark ParseMark(std::string_view text) {
  ManagerMark mark;
  while (!text.empty()) {
    const std::string line(text.substr(0, text.find('\n')));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    const size_t tab = line.find('\t');
    std::string key, value;
    if (tab == std::string::npos || !absl::CUnescape(line.substr(0, tab), &key) ||
        !absl::CUnescape(line.substr(tab + 1), &value))
      continue;
    mark.local = mark.local || key == ".file";
    (key == ".kind"        ? mark.kind
     : key == ".namespace" ? mark.ns
     : key == ".name"      ? mark.name
     : key == ".file"      ? mark.file
                           : mark.fields[key]) = value;
  }
  return mark;
}

}  // namespace dohle::kafka
