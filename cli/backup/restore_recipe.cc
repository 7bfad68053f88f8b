#include "cli/backup/restore_recipe.h"

#include "absl/strings/str_replace.h"
#include "cli/core/report.h"

namespace dohle::cli {
namespace {

// The owner comes from the bucket, so it must not be able to add lines.
std::string PropertyLine(std::string_view prefix, std::string_view name, const std::string& value) {
  return fmt::format("{}{}={}\n", prefix, name, Printable(absl::StrReplaceAll(value, {{"\\", "\\\\"}})));
}

}  // namespace

std::string RestoreProperties(const Invocation& invocation, const backup::Plan& plan, int64_t brokers) {
  constexpr std::string_view kRestore = "dohle.restore.";
  const bool take_over = invocation.Has("--take-over");
  std::string text = fmt::format("# Restores the state of {}. Format all nodes with a new cluster id.\n",
                                 Cell::Time(plan.time_ms).text);
  for (const std::string name :
       {"url", "endpoint", "region", "credentials.dir", "ca.file", "encryption.keys.dir"}) {
    const std::string value = invocation.Value("--" + absl::StrReplaceAll(name, {{".", "-"}}));
    if (!value.empty()) text += PropertyLine(take_over ? "dohle.object.storage." : kRestore, name, value);
  }
  if (take_over) {
    text += "dohle.backup.enable=true\n" + PropertyLine(kRestore, "url", invocation.Value("--url")) +
            PropertyLine(kRestore, "take.over.from", plan.owner);
  }
  // The journal refuses a second takeover with the same time, so these lines can safely stay in the file.
  text += fmt::format("{0}time={1}\n{0}brokers={2}\n", kRestore, Cell::Time(plan.time_ms).text, brokers);
  if (invocation.Has("--allow-partial"))
    text += fmt::format("{0}point={1}\n{0}allow.partial=true\n", kRestore, plan.point);
  return text;
}

std::string RestoreManifest(const Invocation& invocation, const backup::Plan& plan, int64_t brokers) {
  const bool take_over = invocation.Has("--take-over");
  const std::string name = invocation.Value("--manifest");
  std::string text = fmt::format(
      "# Add the listeners, the authorization and the storage of the original Cluster, and create the "
      "Secrets.\n"
      "apiVersion: dohle.dev/v1alpha1\nkind: Cluster\nmetadata:\n  name: {}\nspec:\n  brokers: {}\n{}",
      Cell(name).json, brokers, take_over ? "  objectStorage:\n" : "  restore:\n    from:\n");
  const auto add = [&](std::string_view flag, std::string_view field, const std::string& value) {
    if (invocation.Has(flag)) text += fmt::format("{:{}}{}: {}\n", "", take_over ? 4 : 6, field, value);
  };
  for (const std::string flag : {"--url", "--endpoint", "--region"})
    add(flag, flag.substr(2), Cell(invocation.Value(flag)).json);
  add("--credentials-dir", "credentialsSecretName", name + "-bucket");
  add("--ca-file", "caSecretName", name + "-bucket-ca");
  add("--encryption-keys-dir", "encryption", "{secretName: " + name + "-keys}");
  if (take_over)
    text += fmt::format("    backup: {{}}\n  restore:\n    takeOverFrom: {}\n", Cell(plan.owner).json);
  text += fmt::format("    time: \"{}\"\n", Cell::Time(plan.time_ms).text);
  if (invocation.Has("--allow-partial")) text += "    allowPartial: true\n";
  return text;
}

}  // namespace dohle::cli
