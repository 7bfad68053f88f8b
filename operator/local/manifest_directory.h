// Applies a directory of manifests to the store, like a repeated `kubectl apply`, with the field manager
// "local-manifests". All calls must come from one executor.
//
// The content of the files never deletes anything, because a missing document cannot be told from a typo, a
// half-written file or a move between files. A resource that no manifest describes is kept and reported. Only
// a deletion request (deletion_request.h) deletes a resource.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/env/env.h"
#include "lib/env/stop_signal.h"
#include "operator/k8s/client.h"
#include "operator/local/deletion_request.h"
#include "operator/local/kinds.h"
#include "operator/local/yaml_document.h"

namespace dohle::local {

inline constexpr const char* kManifestManager = "local-manifests";
// Which file of the directory an object comes from.
inline constexpr const char* kManifestAnnotation = "dohle.dev/manifest";
inline constexpr absl::Duration kManifestPollInterval = absl::Milliseconds(500);
inline constexpr size_t kMaxManifestFiles = 1000;

struct ManifestFault {
  std::string file;  // in the directory
  int line = 1;
  std::string field;  // "" if it isn't about one
  std::string sentence;
};
// "FILE:LINE: FIELD: sentence"
std::string ToString(const ManifestFault& fault);

// Returns true if a file with this name is read as a manifest.
bool IsManifestName(std::string_view name);
// Returns the name as `dohle-operator delete` takes it: NAME in the default namespace, else NAMESPACE/NAME.
std::string CommandLineName(const k8s::ObjectName& name);

class ManifestDirectory {
 public:
  // Told what is wrong whenever that changes; empty: nothing any more.
  using OnFaults = std::function<void(const std::vector<ManifestFault>&)>;

  // `client` and `env` outlive it. Objects without a namespace get `ns`.
  ManifestDirectory(env::Env& env, k8s::Client& client, std::string directory, OnFaults on_faults,
                    std::string ns = "default");

  // Applies the files that have changed, and carries out the deletion requests. The directory need not exist.
  env::Task<void> Synchronise();
  // Does so every kManifestPollInterval until Stop. Once.
  env::Task<void> Run();
  void Stop() { stop_.Stop(); }

  const std::vector<ManifestFault>& faults() const { return faults_; }

 private:
  using Key = std::pair<const Kind*, k8s::ObjectName>;
  struct Item {
    Key key;
    std::string object;  // as it is applied, JSON: there may be thousands
    int line = 1;
    int name_line = 1;
    std::map<std::string, int> lines;  // until it is applied; YamlDocument's
    bool settled = false;              // applied to what stays, or refused for good
    std::vector<ManifestFault> faults;
  };
  struct File {
    std::pair<int64_t, uint64_t> signature;  // modification time, size
    std::vector<Item> items;
    std::vector<ManifestFault> faults;  // of what became no item
    // True until the next scan if the last line is incomplete. The file may be half written, and a truncated
    // number such as a retention time is still valid.
    bool postponed = false;
  };

  // True: something changed.
  bool Scan();
  StatusOr<std::pair<int64_t, uint64_t>> SignatureOf(const std::string& path) const;
  File ReadFile(const std::string& name) const;
  void AddItem(const std::string& name, YamlDocument document, File& file) const;
  // What is as it was needn't be applied again.
  static void KeepSettled(const File& before, File& file);
  static int LineOf(const Item& item, const std::string& path);
  void FindDuplicates();
  env::Task<void> ApplyItem(const std::string& name, Item& item);
  env::Task<bool> IsBeingDeleted(Key key);
  std::set<Key> DescribedResources() const;
  env::Task<void> DeleteRequested(std::vector<DeletionRequest> requests);
  // Fills in `kept_`.
  env::Task<void> FindKeptResources();
  void TellFaults();

  env::Env& env_;
  k8s::Client& client_;
  const std::string directory_;
  const OnFaults on_faults_;
  const std::string namespace_;
  std::map<std::string, File> files_;
  bool looked_ = false;
  bool kept_is_stale_ = true;
  std::vector<ManifestFault> kept_;  // Notices about the resources that no manifest describes any more.
  bool done_ = false;  // until a file changes: thousands of objects aren't gone through for nothing
  std::vector<ManifestFault> faults_;
  std::string directory_fault_;
  std::string told_;
  env::StopSignal stop_;
};

}  // namespace dohle::local
