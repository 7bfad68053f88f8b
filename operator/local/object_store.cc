#include "operator/local/object_store.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/numbers.h"
#include "lib/base/log.h"
#include "operator/k8s/object.h"
#include "operator/local/object_fields.h"

namespace dohle::local {
namespace {

using k8s::Json;
using k8s::ObjectName;

// The log is rewritten when it exceeds twice its size after the last rewrite by this amount.
constexpr uint64_t kLogSlackBytes = uint64_t{8} << 20;

std::vector<std::string> OwnersOf(const Json& object) {
  std::vector<std::string> uids;
  for (const Json& owner : k8s::FindList(object, "metadata.ownerReferences"))
    uids.push_back(k8s::FindString(owner, "uid"));
  return uids;
}

std::string PutRecord(const Kind& kind, const ObjectStore::Record& record) {
  return fmt::format(R"({{"applied":{},"kind":"{}","put":{}}})", record.applied, kind.resource.kind,
                     record.content->text);
}

// Serialises the ownership of fields. If a manager applied exactly the current status, which is the usual
// case, stores `true` instead of a second copy of the status.
std::string CompactApplied(Json applied, const Json& object) {
  const Json* status = k8s::Find(object, "status");
  for (auto& [manager, fields] : applied.items()) {
    if (status == nullptr || !fields.is_object() || fields.size() != 1) continue;
    if (const auto of_status = fields.find("status"); of_status != fields.end() && *of_status == *status)
      fields = true;
  }
  return applied.is_object() ? k8s::WriteJson(applied) : "{}";
}

// Estimates the memory of a change. `before` is not counted, because it is shared with the previous change.
size_t BytesOf(const ObjectStore::Change& change) {
  return sizeof(ObjectStore::Change) + change.name.name.size() + change.after->text.size();
}

}  // namespace

std::shared_ptr<const Json> ObjectStore::Content::Parsed() const {
  return tree != nullptr ? tree : std::make_shared<const Json>(k8s::ReadJson(text));
}

// Copies the text, because the copy has none of the spare capacity that serialisation leaves.
ObjectStore::SharedContent ObjectStore::ContentOf(const Json& object) const {
  const std::string text = k8s::WriteJson(object);
  return std::make_shared<const Content>(Content{
      std::string(std::string_view(text)), keeps_trees_ ? std::make_shared<const Json>(object) : nullptr});
}

ObjectStore::Record ObjectStore::NewRecord(const Json& object, Json applied) const {
  const std::string compact = CompactApplied(std::move(applied), object);
  return {ContentOf(object), std::string(std::string_view(compact))};
}

Json ObjectStore::Record::Object() const {
  return content->tree != nullptr ? *content->tree : k8s::ReadJson(content->text);
}

Json ObjectStore::Record::Applied(const Json& object) const {
  Json expanded = k8s::ReadJson(applied);
  for (auto& [manager, fields] : expanded.items()) {
    if (!fields.is_boolean()) continue;
    fields = Json::object();
    if (const Json* status = k8s::Find(object, "status")) fields["status"] = *status;
  }
  return expanded;
}

StatusOr<std::unique_ptr<ObjectStore>> ObjectStore::Open(env::FileSystem& file_system,
                                                         const std::string& directory) {
  auto store = std::make_unique<ObjectStore>();
  store->keeps_trees_ = directory.empty();
  if (!directory.empty()) {
    DOHLE_ASSIGN_OR_RETURN(store->log_, ObjectLog::Open(file_system, directory, [&](const Json& record) {
                             return store->Replay(record);
                           }));
  }
  store->forgotten_version_ = store->version_;
  return store;
}

Status ObjectStore::Replay(const Json& record) {
  const std::string kind_name = k8s::FindString(record, "kind");
  version_ = std::max(version_, static_cast<uint64_t>(k8s::FindInt(record, "version", 0)));
  if (kind_name.empty()) return OkStatus();
  const std::span<const Kind> kinds = AllKinds();
  const auto kind =
      std::find_if(kinds.begin(), kinds.end(), [&](const Kind& k) { return k.resource.kind == kind_name; });
  if (kind == kinds.end())
    return DataLossError("the record contains an object of the unknown kind {}", kind_name);
  if (const Json* put = k8s::Find(record, "put")) {
    DOHLE_ASSIGN_OR_RETURN(const k8s::ObjectMeta meta, k8s::ReadMeta(*put));
    uint64_t version = 0;
    if (!absl::SimpleAtoi(meta.resource_version, &version))
      return DataLossError("{} has no valid resourceVersion", k8s::ToString(meta.name));
    version_ = std::max(version_, version);
    const Json* applied = k8s::Find(record, "applied");
    Insert(*kind, meta.name, NewRecord(*put, applied == nullptr ? Json() : *applied), *put);
  } else {
    Remove(*kind, {k8s::FindString(record, "namespace"), k8s::FindString(record, "name")});
  }
  return OkStatus();
}

const ObjectStore::Objects& ObjectStore::All(const Kind& kind) const {
  static const Objects* const none = new Objects();
  const auto found = objects_.find(&kind);
  return found == objects_.end() ? *none : found->second;
}

const ObjectStore::Record* ObjectStore::Find(const Kind& kind, const ObjectName& name) const {
  const Objects& objects = All(kind);
  const auto found = objects.find(name);
  return found == objects.end() ? nullptr : &found->second;
}

void ObjectStore::Insert(const Kind& kind, const ObjectName& name, Record record, const Json& object) {
  Remove(kind, name);
  uids_.insert(UidOf(object));
  for (const std::string& owner : OwnersOf(object)) dependents_[owner].insert({&kind, name});
  objects_[&kind][name] = std::move(record);
  ++count_;
}

void ObjectStore::Remove(const Kind& kind, const ObjectName& name) {
  const Record* record = Find(kind, name);
  if (record == nullptr) return;
  const std::shared_ptr<const Json> object = record->content->Parsed();
  uids_.erase(UidOf(*object));
  for (const std::string& owner : OwnersOf(*object)) {
    const auto found = dependents_.find(owner);
    if (found == dependents_.end()) continue;
    found->second.erase({&kind, name});
    if (found->second.empty()) dependents_.erase(found);
  }
  objects_[&kind].erase(name);
  --count_;
}

Status ObjectStore::Log(const std::string& record) {
  if (log_ == nullptr) return OkStatus();
  // A large log reaches its limit before it has doubled, so RewriteLogIfLong() would never compact it.
  if (!log_->HasRoomFor(record)) RewriteLog();
  return log_->Append(record);
}

void ObjectStore::RewriteLogIfLong() {
  if (log_ == nullptr || log_->bytes() < 2 * log_->rewritten_bytes() + kLogSlackBytes) return;
  RewriteLog();
}

void ObjectStore::RewriteLog() {
  const Status rewritten = log_->Rewrite([this](const auto& add) {
    add(fmt::format(R"({{"version":{}}})", version_));
    for (const auto& [kind, objects] : objects_) {
      for (const auto& [name, record] : objects) add(PutRecord(*kind, record));
    }
  });
  // The old log remains in use, and the next change retries the rewrite.
  if (!rewritten.ok()) log::Warning("store", "Cannot compact the object log: {}", Message(rewritten));
}

void ObjectStore::AddToHistory(Change change) {
  history_bytes_ += BytesOf(change);
  history_.push_back(std::move(change));
  while (history_.size() > kHistoryEvents || (history_bytes_ > kHistoryBytes && history_.size() > 1)) {
    forgotten_version_ = history_.front().version;
    history_bytes_ -= BytesOf(history_.front());
    history_.pop_front();
  }
  WakeAll();
  RewriteLogIfLong();
}

Status ObjectStore::Put(const Kind& kind, const ObjectName& name, Json object, Json applied) {
  const Record* before = Find(kind, name);
  if (before == nullptr && count_ >= kMaxObjects) {
    return MakeStatus(StatusCode::kResourceExhausted, "the store has reached its limit of {} objects",
                      count_);
  }
  Change change{version_ + 1, &kind, name, before == nullptr ? nullptr : before->content, nullptr, false};
  object["metadata"]["resourceVersion"] = std::to_string(change.version);
  Record record = NewRecord(object, std::move(applied));
  DOHLE_RETURN_IF_ERROR(Log(PutRecord(kind, record)));
  version_ = change.version;
  change.after = record.content;
  Insert(kind, name, std::move(record), object);
  AddToHistory(std::move(change));
  return OkStatus();
}

Status ObjectStore::PutApplied(const Kind& kind, const ObjectName& name, Json applied) {
  const Record* before = Find(kind, name);
  if (before == nullptr) return OkStatus();
  const std::string compact = CompactApplied(std::move(applied), *before->content->Parsed());
  Record record{before->content, std::string(std::string_view(compact))};
  if (record.applied == before->applied) return OkStatus();
  DOHLE_RETURN_IF_ERROR(Log(PutRecord(kind, record)));
  objects_[&kind][name] = std::move(record);
  RewriteLogIfLong();
  return OkStatus();
}

Status ObjectStore::Erase(const Kind& kind, const ObjectName& name) {
  const Record* before = Find(kind, name);
  if (before == nullptr) return OkStatus();
  Change change{version_ + 1, &kind, name, before->content, nullptr, true};
  const Json line = {
      {"kind", kind.resource.kind}, {"namespace", name.ns}, {"name", name.name}, {"version", change.version}};
  DOHLE_RETURN_IF_ERROR(Log(k8s::WriteJson(line)));
  version_ = change.version;
  Json last = before->Object();
  last["metadata"]["resourceVersion"] = std::to_string(change.version);
  change.after = ContentOf(last);
  Remove(kind, name);
  AddToHistory(std::move(change));
  return OkStatus();
}

std::vector<ObjectStore::Key> ObjectStore::DependentsOf(const std::string& uid) const {
  const auto found = dependents_.find(uid);
  if (found == dependents_.end()) return {};
  return {found->second.begin(), found->second.end()};
}

StatusOr<const ObjectStore::Change*> ObjectStore::NextChange(uint64_t version) const {
  if (version < forgotten_version_)
    return MakeStatus(StatusCode::kOutOfRange, "too old resource version: {} ({})", version, version_);
  const auto found = std::upper_bound(history_.begin(), history_.end(), version,
                                      [](uint64_t v, const Change& c) { return v < c.version; });
  return found == history_.end() ? nullptr : &*found;
}

std::shared_ptr<env::OneShot<bool>> ObjectStore::Wakeup() {
  auto waiter = std::make_shared<env::OneShot<bool>>();
  std::erase_if(waiters_, [](const auto& weak) { return weak.expired(); });
  waiters_.push_back(waiter);
  return waiter;
}

void ObjectStore::Close() {
  closed_ = true;
  WakeAll();
}

void ObjectStore::WakeAll() {
  for (const auto& weak : std::exchange(waiters_, {})) {
    if (const auto waiter = weak.lock()) waiter->Set(true);
  }
}

}  // namespace dohle::local
