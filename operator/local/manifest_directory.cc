#include "operator/local/manifest_directory.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>
#include <tuple>

#include "absl/strings/ascii.h"
#include "lib/base/log.h"
#include "operator/k8s/object.h"
#include "operator/k8s/requests.h"
#include "operator/local/admission_error.h"
#include "operator/local/object_fields.h"

namespace dohle::local {
namespace {

using k8s::Json;

constexpr int kAppliesPerYield = 50;
constexpr size_t kMaxListedKeptResources = 20;

// Returns true if the error is transient, so that a retry may succeed.
bool IsTransient(const Status& status) {
  return status.code() == StatusCode::kUnavailable || status.code() == StatusCode::kDeadlineExceeded ||
         status.code() == StatusCode::kResourceExhausted;
}

std::string KeptNotice(const Kind& kind, const k8s::ObjectName& name) {
  return fmt::format(
      "{0} {1} is kept, although no manifest describes it any more. Restore its document, or delete it with "
      "`dohle resource delete {2} {1}`.",
      kind.resource.kind, CommandLineName(name), absl::AsciiStrToLower(std::string(kind.resource.kind)));
}

}  // namespace

std::string ToString(const ManifestError& error) {
  return fmt::format("{}:{}: {}{}{}", error.file, error.line, error.field, error.field.empty() ? "" : ": ",
                     error.message);
}

bool IsManifestName(std::string_view name) {
  return !name.starts_with('.') &&
         (name.ends_with(".yaml") || name.ends_with(".yml") || name.ends_with(".json"));
}

std::string CommandLineName(const k8s::ObjectName& name) {
  return name.ns.empty() || name.ns == "default" ? name.name : name.ns + "/" + name.name;
}

StatusOr<std::pair<int64_t, uint64_t>> ManifestDirectory::SignatureOf(const std::string& path) const {
  DOHLE_ASSIGN_OR_RETURN(const int64_t modified_ms, env_.file_system.ModifiedTimeMs(path));
  DOHLE_ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                         env_.file_system.Open(path, env::OpenMode::kReadOnly));
  DOHLE_ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  return std::make_pair(modified_ms, size);
}

bool ManifestDirectory::Scan() {
  const StatusOr<std::vector<env::DirectoryEntry>> entries = env_.file_system.List(directory_);
  directory_error_ = entries.ok() ? "" : std::string(Message(entries.status()));
  // A directory that cannot be listed must not be treated as empty.
  if (!entries.ok()) return false;
  // The first scan always counts as a change.
  bool changed = !std::exchange(scanned_, true);
  std::set<std::string> seen;
  for (const env::DirectoryEntry& entry : *entries) {
    if (entry.is_directory || !IsManifestName(entry.name)) continue;
    if (seen.size() == kMaxManifestFiles) {
      directory_error_ =
          fmt::format("The directory has more than {} manifest files. Combine several resources in one file.",
                      kMaxManifestFiles);
      break;
    }
    // A dangling link has no signature, and ReadFile reports it.
    const auto signature = SignatureOf(env::JoinPath(directory_, entry.name));
    seen.insert(entry.name);
    const auto known = files_.find(entry.name);
    const auto now = signature.ok() ? *signature : std::make_pair(int64_t{-1}, uint64_t{0});
    if (known != files_.end() && known->second.signature == now) {
      known->second.postponed = false;
      continue;
    }
    File file = ReadFile(entry.name);
    file.signature = now;
    if (known != files_.end()) KeepSettled(known->second, file);
    files_[entry.name] = std::move(file);
    changed = true;
  }
  changed |= std::erase_if(files_, [&](const auto& file) { return !seen.contains(file.first); }) > 0;
  if (changed) {
    FindDuplicates();
    kept_is_stale_ = true;
  }
  return changed;
}

void ManifestDirectory::KeepSettled(const File& before, File& file) {
  std::map<Key, const Item*> known;
  for (const Item& item : before.items) {
    if (item.settled && item.errors.empty()) known.emplace(item.key, &item);
  }
  for (Item& item : file.items) {
    const auto found = known.find(item.key);
    if (found == known.end() || found->second->object != item.object) continue;
    item.settled = true;
    item.source.lines.clear();
  }
}

ManifestDirectory::File ManifestDirectory::ReadFile(const std::string& name) const {
  File file;
  const StatusOr<std::string> text =
      env_.file_system.ReadFileToString(env::JoinPath(directory_, name), kMaxYamlBytes);
  if (!text.ok()) {
    file.errors.push_back({name, 1, "", std::string(Message(text.status()))});
    file.incomplete = true;
    return file;
  }
  file.postponed = !text->ends_with('\n');
  std::vector<YamlError> errors;
  size_t documents = 0;
  const auto add = [&](YamlDocument document) {
    ++documents;
    AddItem(name, std::move(document), file);
  };
  ParseYaml(*text, add, &errors);
  file.incomplete = !errors.empty() || file.items.size() < documents;
  for (const YamlError& error : errors) file.errors.push_back({name, error.line, error.field, error.message});
  file.items.shrink_to_fit();
  return file;
}

void ManifestDirectory::AddItem(const std::string& name, YamlDocument document, File& file) const {
  const Json& value = *document.value;
  const auto error = [&](const std::string& field, std::string message) {
    file.errors.push_back({name, document.LineOf(field), field, std::move(message)});
  };
  for (const YamlError& warning : document.warnings)
    file.errors.push_back({name, warning.line, warning.field, warning.message});
  if (!value.is_object())
    return error("", "The document must be a mapping with apiVersion, kind, metadata and spec.");
  const std::string api_version = k8s::FindString(value, "apiVersion");
  const std::string kind_name = k8s::FindString(value, "kind");
  if (api_version.empty()) return error("apiVersion", "Required value");
  if (kind_name.empty()) return error("kind", "Required value");
  const Kind* kind = FindKind(api_version, kind_name);
  if (kind == nullptr) {
    return error("kind", fmt::format("Local mode does not support the kind {} in {}. It supports Cluster, "
                                     "Topic and User in dohle.dev/v1alpha1, and core kinds in v1.",
                                     kind_name, api_version));
  }
  if (k8s::FindString(value, "metadata.name").empty()) return error("metadata.name", "Required value");
  Json object = value;
  if (kind->resource.namespaced && k8s::FindString(object, "metadata.namespace").empty())
    object["metadata"]["namespace"] = "default";
  // The garbage collector would delete a resource whose owner does not exist.
  if (object["metadata"].erase("ownerReferences") > 0)
    error("metadata.ownerReferences", "The field is ignored in local mode. Remove it.");
  Json& annotations = object["metadata"]["annotations"];
  if (!annotations.is_object() && !annotations.is_null())
    return error("metadata.annotations", "Invalid value: must be a map");
  annotations[kManifestAnnotation] = name;
  Item item;
  item.key = {kind, k8s::NameOf(object)};
  item.object = k8s::WriteJson(object);
  item.object.shrink_to_fit();
  item.name_line = document.LineOf("metadata.name");
  item.source = {.line = document.line, .lines = std::move(document.lines)};
  file.items.push_back(std::move(item));
}

void ManifestDirectory::FindDuplicates() {
  std::map<Key, std::pair<const std::string*, int>> places;
  for (auto& [name, file] : files_) {
    for (Item& item : file.items) {
      const auto [place, first] = places.try_emplace(item.key, &name, item.source.line);
      const bool was_duplicate = std::exchange(item.duplicate, !first);
      if (first) {
        if (!was_duplicate) continue;
        item.errors.clear();
        item.settled = false;
      } else {
        const auto& [file_name, line] = place->second;
        item.errors = {
            {name, item.name_line, "metadata.name",
             fmt::format("Duplicate of the resource at {}:{}. Remove one of the two.", *file_name, line)}};
        item.settled = true;
      }
    }
  }
}

env::Task<void> ManifestDirectory::ApplyItem(const std::string& name, Item& item) {
  const k8s::ApplyOptions options{kManifestManager};
  Json object = k8s::ReadJson(item.object);
  const StatusOr<Json> applied = co_await client_.Apply(item.key.first->resource, std::move(object), options);
  item.errors.clear();
  // The document may have been restored while its old object is still being deleted. The apply then either
  // disappears with that object or is rejected because of it, so repeat it until it creates a new object.
  bool deleting = applied.ok() && IsDeleting(*applied);
  const bool refused = !applied.ok() && !IsTransient(applied.status());
  if (refused) {
    const StatusOr<Json> stored = co_await client_.Get(item.key.first->resource, item.key.second);
    deleting = stored.ok() && IsDeleting(*stored);
  }
  item.settled = !deleting && (applied.ok() || refused);
  if (deleting) co_return;
  if (applied.ok()) {
    item.source.lines.clear();
    log::Info("manifests", "Applied {} {}.", item.key.first->resource.kind, k8s::ToString(item.key.second));
    co_return;
  }
  for (const AdmissionError& error : AdmissionErrorsOf(applied.status()))
    item.errors.push_back({name, item.source.LineOf(error.path), error.path, error.message});
  if (!item.errors.empty()) co_return;
  item.errors.push_back({name, item.source.LineOf(""), "", std::string(Message(applied.status()))});
}

std::set<ManifestDirectory::Key> ManifestDirectory::DescribedResources() const {
  std::set<Key> described;
  for (const auto& [name, file] : files_) {
    for (const Item& item : file.items) described.insert(item.key);
  }
  return described;
}

env::Task<void> ManifestDirectory::DeleteRequested(std::vector<DeletionRequest> requests) {
  kept_is_stale_ = true;
  const std::set<Key> described = DescribedResources();
  const bool incomplete = !directory_error_.empty() || std::ranges::any_of(files_, [](const auto& file) {
    return file.second.incomplete;
  });
  for (const DeletionRequest& request : requests) {
    const std::string what = fmt::format("{} {}", request.kind->resource.kind, k8s::ToString(request.name));
    // The command has removed the document, so the user has put it back since then.
    if (described.contains({request.kind, request.name})) {
      log::Warning("manifests", "{} is not deleted, because a manifest describes it again.", what);
      continue;
    }
    // A request without a uid was made while no operator ran, so the user may have restored the document.
    if (request.uid.empty() && incomplete) {
      log::Warning("manifests",
                   "{} is not deleted, because a manifest that cannot be read may describe it again. Repeat "
                   "the command to delete it.",
                   what);
      continue;
    }
    k8s::DeleteOptions options;
    if (!request.uid.empty()) options.uid = request.uid;
    Status deleted;
    if (!request.settings_patch.empty()) {
      Json patch = k8s::ReadJson(request.settings_patch);
      if (patch.is_object() && options.uid) patch["metadata"]["uid"] = request.uid;
      const StatusOr<Json> patched = co_await client_.MergePatch(request.kind->resource, request.name,
                                                                 std::move(patch), k8s::Subresource::kNone);
      deleted = patched.status();
    }
    if (deleted.ok()) deleted = co_await client_.Delete(request.kind->resource, request.name, options);
    if (deleted.ok()) {
      log::Info("manifests", "Deleted {} as requested.", what);
    } else if (!absl::IsNotFound(deleted)) {
      log::Warning("manifests", "Cannot delete {}: {}. Repeat the command.", what, Message(deleted));
    }
  }
}

env::Task<void> ManifestDirectory::FindKeptResources() {
  kept_is_stale_ = false;
  kept_.clear();
  size_t count = 0;
  const std::set<Key> described = DescribedResources();
  for (const Kind& kind : AllKinds()) {
    const auto note = [&](const Json& object) {
      const StatusOr<k8s::ObjectMeta> meta = k8s::ReadMeta(object);
      if (!meta.ok() || meta->deleting() || described.contains({&kind, meta->name})) return;
      const std::string file(meta->Annotation(kManifestAnnotation));
      if (file.empty() || ++count > kMaxListedKeptResources) return;
      kept_.push_back({file, 1, "", KeptNotice(kind, meta->name)});
    };
    const k8s::ListOptions all;
    const auto listed = co_await k8s::ListEach(&client_, kind.resource, all, note);
    if (!listed.ok()) kept_is_stale_ = true;
  }
  if (count > kept_.size()) {
    kept_.push_back({directory_, 1, "",
                     fmt::format("In total, {} resources are kept that no manifest describes.", count)});
  }
}

void ManifestDirectory::ReportErrors() {
  errors_.clear();
  if (!directory_error_.empty()) errors_.push_back({directory_, 1, "", directory_error_});
  for (const auto& [name, file] : files_) {
    std::vector<ManifestError> of_file = file.errors;
    for (const Item& item : file.items) of_file.insert(of_file.end(), item.errors.begin(), item.errors.end());
    std::sort(of_file.begin(), of_file.end(), [](const ManifestError& a, const ManifestError& b) {
      return std::tie(a.line, a.field, a.message) < std::tie(b.line, b.field, b.message);
    });
    errors_.insert(errors_.end(), of_file.begin(), of_file.end());
  }
  // Any mistake may hide or rename a document, and advice to delete its resource would then destroy data.
  if (!errors_.empty()) kept_.clear();
  errors_.insert(errors_.end(), kept_.begin(), kept_.end());
}

env::Task<void> ManifestDirectory::Synchronise() {
  const std::string error_before = directory_error_;
  // The requests are taken first, so that the scan sees the edits that the command made before storing them.
  std::vector<DeletionRequest> requests = TakeDeletionRequests(env_, directory_);
  const bool changed = Scan();
  if (done_ && !changed && requests.empty() && directory_error_ == error_before) co_return;
  done_ = false;
  if (!requests.empty()) co_await DeleteRequested(std::move(requests));
  bool settled = true;
  int applied = 0;
  for (auto& [name, file] : files_) {
    if (file.postponed) {
      settled = false;
      continue;
    }
    for (Item& item : file.items) {
      if (item.settled) continue;
      co_await ApplyItem(name, item);
      settled = settled && item.settled;
      // The store never suspends, so yield from time to time to let other work run on this executor.
      if (++applied % kAppliesPerYield != 0) continue;
      const bool stopped = co_await stop_.SleepFor(absl::ZeroDuration());
      if (stopped) co_return;
    }
  }
  // A file that is being rewritten lacks documents for a moment, which is not worth a notice.
  if (!changed && kept_is_stale_ && directory_error_.empty()) co_await FindKeptResources();
  done_ = settled && !kept_is_stale_;
  ReportErrors();
}

env::Task<void> ManifestDirectory::Run() {
  while (!stop_.stopped()) {
    co_await Synchronise();
    co_await stop_.SleepFor(kManifestPollInterval);
  }
}

}  // namespace dohle::local
