#include "operator/k8s/object_filter.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "lib/base/check.h"
#include "operator/k8s/object.h"

namespace dohle::k8s {
namespace {

constexpr char kPlaceholderKey[] = "dohlePlaceholder";
constexpr size_t kMaxIdentityBytes = 1024;

// The heap memory of the parts of a nlohmann::json, including the overhead of the allocator.
constexpr size_t kContainerBytes = 64, kMemberBytes = 96, kStringBytes = 64;
constexpr size_t kElementBytes = 32;  // A vector may have twice the capacity that it needs.

// Removes the leading comma from a list of JSON members or elements.
std::string_view WithoutFirstComma(std::string_view list) { return list.substr(list.empty() ? 0 : 1); }

}  // namespace

size_t ParsedBytes(const Json& value) {
  if (value.is_string()) return kStringBytes + value.get_ref<const std::string&>().size();
  if (!value.is_structured()) return 0;
  size_t bytes = kContainerBytes;
  if (value.is_array()) {
    for (const Json& element : value.get_ref<const Json::array_t&>())
      bytes += kElementBytes + ParsedBytes(element);
    return bytes;
  }
  for (const auto& [key, member] : value.get_ref<const Json::object_t&>()) {
    if (key == kPlaceholderKey) return kMaxParsedObjectBytes;
    bytes += kMemberBytes + key.size() + ParsedBytes(member);
  }
  return bytes;
}

Status CheckNotPlaceholder(const Json& object) {
  const std::string reason = FindString(object, kPlaceholderKey);
  return reason.empty() ? OkStatus() : absl::FailedPreconditionError(reason);
}

void ObjectFilter::Feed(std::string_view piece, std::string& out) {
  while (!piece.empty()) {
    // A newline ends each event of a watch, even a malformed one.
    if (piece.front() == '\n' && outer_depth_ == static_cast<int>(Layout::kWatch)) {
      depth_ = 0;
      in_object_ = in_string_ = escaped_ = false;
      object_ = Object();
    }
    size_t length = 1;
    if (in_string_) {
      length = ScanString(piece);
    } else {
      ScanSymbol(piece.front());
    }
    DOHLE_CHECK(length > 0 && length <= piece.size());
    if (!in_object_) {
      out.append(piece.data(), length);
    } else {
      object_.bytes += length;
      if (!oversized()) object_.text.append(piece.data(), length);
      if (depth_ == outer_depth_) EndObject(out);
    }
    piece.remove_prefix(length);
  }
  if (oversized()) std::string().swap(object_.text);
}

size_t ObjectFilter::ScanString(std::string_view text) {
  size_t length = 0;
  const char* const data = text.data();
  for (const size_t size = text.size(); length < size && in_string_; ++length) {
    if (data[length] == '\n' && length > 0) break;
    in_string_ = escaped_ || data[length] != '"';
    escaped_ = !escaped_ && data[length] == '\\';
  }
  if (!in_object_ || (depth_ > outer_depth_ + 2 && !in_finalizers())) return length;
  if (string_.size() < kMaxIdentityBytes) string_.append(data, std::min(length, kMaxIdentityBytes));
  if (!in_string_) OnString();
  return length;
}

void ObjectFilter::ScanSymbol(char symbol) {
  if (symbol == '{' && depth_ == outer_depth_ && !in_object_) {
    in_object_ = true;
    ++objects_;
  }
  size_t bytes = 0;
  if (symbol == '{' || symbol == '[') {
    if (++depth_ == outer_depth_ + 2) object_.section = symbol == '{' ? object_.key : "";
    if (in_object_ && depth_ > kMaxJsonNesting) object_.too_deep = true;
    after_colon_ = false;
    bytes = kContainerBytes + kElementBytes;
  } else if (symbol == '}' || symbol == ']') {
    --depth_;
  } else if (symbol == '"') {
    in_string_ = true;
    string_.clear();
    bytes = kStringBytes;
  } else if (symbol == ':' || symbol == ',') {
    after_colon_ = symbol == ':';
    // A key has been counted as a string and as an element, which add up to kMemberBytes.
    if (symbol == ',') bytes = kElementBytes;
  }
  if (in_object_) object_.bytes += bytes;
}

void ObjectFilter::OnString() {
  if (in_finalizers()) {
    if (object_.finalizers.size() < kMaxIdentityBytes) object_.finalizers += ",\"" + string_;
    return;
  }
  if (string_.size() >= kMaxIdentityBytes) string_ = "\"";
  string_.pop_back();  // The closing quote.
  const std::string& key = object_.key;
  if (!after_colon_) {
    object_.key = string_;
    return;
  }
  if (depth_ != outer_depth_ + 2) return;
  std::string* kept = nullptr;
  if (object_.section == "metadata" && (key == "name" || key == "namespace" || key == "uid" ||
                                        key == "resourceVersion" || key == "deletionTimestamp"))
    kept = &object_.metadata;
  if (object_.section == "spec" && key == "topicName") kept = &object_.spec;
  if (object_.section == "status" && key == "clusterId") kept = &object_.status;
  if (kept != nullptr && kept->size() < kMaxIdentityBytes)
    *kept += fmt::format(R"(,"{}":"{}")", key, string_);
}

void ObjectFilter::EndObject(std::string& out) {
  if (oversized()) {
    const std::string reason =
        object_.too_deep
            ? fmt::format("it is nested deeper than {} levels", kMaxJsonNesting - outer_depth_)
            : fmt::format("it would take more than {} MiB of memory", kMaxParsedObjectBytes >> 20);
    // A patch replaces the whole list, so an incomplete one would remove the finalizers of other programs.
    if (object_.finalizers.size() < kMaxIdentityBytes && !object_.metadata.empty())
      object_.metadata += fmt::format(R"(,"finalizers":[{}])", WithoutFirstComma(object_.finalizers));
    object_.text = fmt::format(R"({{"{}":"{}","metadata":{{{}}},"spec":{{{}}},"status":{{{}}}}})",
                               kPlaceholderKey, reason, WithoutFirstComma(object_.metadata),
                               WithoutFirstComma(object_.spec), WithoutFirstComma(object_.status));
    object_.bytes = object_.text.size();
  }
  out += object_.text;
  passed_bytes_ += object_.bytes;
  in_object_ = false;
  std::string().swap(object_.text);
  object_ = Object();
}

}  // namespace dohle::k8s
