// dohle-crd generates the CRDs and their reference from operator/api, or checks that they are up to date.
//
//   dohle-crd --write ROOT    Writes the CRDs, their kustomization.yaml and their reference below ROOT.
//   dohle-crd --check ROOT    Exits with code 1 if --write would change any of these files.

#include <cstdio>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/command_line.h"
#include "lib/env/posix/posix_env.h"
#include "operator/api/crd.h"
#include "operator/api/kinds.h"
#include "operator/api/reference.h"
#include "operator/api/yaml.h"

namespace dohle {
namespace {

constexpr int kUsageError = 2;

struct Generated {
  std::string path;  // Relative to ROOT.
  std::string content;
};

std::vector<Generated> Generate() {
  constexpr std::string_view kNotice = "# Written by dohle-crd from operator/api; don't edit.\n";
  std::vector<Generated> files = {{"docs/crd-reference.md", api::CrdReference()}};
  std::string list = "apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\nresources:\n";
  for (const api::Kind& kind : api::Kinds()) {
    const std::string path = fmt::format("crds/{}.{}.yaml", kind.resource.plural, kind.resource.group);
    files.push_back({"manifests/" + path, std::string(kNotice) + api::ToYaml(api::CrdOf(kind.resource))});
    list += "  - " + path + "\n";
  }
  files.push_back({"manifests/kustomization.yaml", std::string(kNotice) + list + "  - operator\n"});
  return files;
}

Status Write(env::FileSystem& file_system, const std::string& path, const std::string& content) {
  DOHLE_RETURN_IF_ERROR(file_system.CreateDirectories(std::string(env::ParentPath(path))));
  return file_system.WriteFileAtomically(path, content);
}

Status Check(env::FileSystem& file_system, const std::string& path, const std::string& content) {
  DOHLE_ASSIGN_OR_RETURN(const std::string existing, file_system.ReadFileToString(path));
  if (existing == content) return OkStatus();
  return FailedPreconditionError("{} is out of date. Run dohle-crd --write", path);
}

int Main(int argc, char** argv) {
  std::optional<std::string> write_root, check_root;
  const auto parsed = cli::Parse("dohle-crd", {argv + 1, static_cast<size_t>(argc - 1)},
                                 {{"--write", &write_root}, {"--check", &check_root}});
  if (!parsed.ok() || parsed->help || parsed->version || !parsed->words.empty() ||
      write_root.has_value() == check_root.has_value()) {
    std::fprintf(stderr, "usage: dohle-crd --write ROOT | --check ROOT\n");
    return kUsageError;
  }
  env::PosixEnv posix({.event_loops = 1, .io_threads = 1, .own_process = false});
  int code = 0;
  for (const Generated& file : Generate()) {
    const std::string path = env::JoinPath(write_root ? *write_root : *check_root, file.path);
    const Status done = write_root ? Write(posix.env().file_system, path, file.content)
                                   : Check(posix.env().file_system, path, file.content);
    if (done.ok()) continue;
    std::fprintf(stderr, "dohle-crd: %s\n", std::string(Message(done)).c_str());
    code = 1;
  }
  return code;
}

}  // namespace
}  // namespace dohle

int main(int argc, char** argv) { return dohle::Main(argc, argv); }
