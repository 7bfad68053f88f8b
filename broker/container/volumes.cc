// Decides where the records are stored. A container loses everything that is not on a volume.

#include <fmt/format.h>

#include <algorithm>

#include "absl/strings/str_replace.h"
#include "broker/container/draft.h"
#include "broker/server/config/properties.h"
#include "lib/object_store/url.h"

namespace dohle::container {
namespace {

// The log directories of Kafka's images and sample files, in order of preference.
constexpr const char* kDataDirectories[] = {
    "/var/lib/kafka/data",    "/bitnami/kafka/data",        "/tmp/kafka-logs", "/tmp/kraft-combined-logs",
    "/tmp/kraft-broker-logs", "/tmp/kraft-controller-logs", "/var/lib/dohle"};
// Any other volume is meant for records if it is formatted, or if its path ends like this and it is empty or
// has a formatted subdirectory. A number may follow the suffix.
constexpr std::string_view kDataSuffixes[] = {"data", "kafka", "kafka-logs", "combined-logs"};

bool IsWithin(const std::string& path, const std::string& directory) {
  return (path + "/").starts_with(directory + "/");
}

// Returns the absolute paths from the top directory down to `path`, or nothing if `path` is relative.
std::vector<std::string> PathsDownTo(std::string_view path) {
  std::vector<std::string> paths;
  if (!path.starts_with('/')) return paths;
  for (const std::string_view part : NonEmptyParts(path, '/')) {
    if (part == ".." && !paths.empty()) paths.pop_back();
    if (part != "." && part != "..")
      paths.push_back(fmt::format("{}/{}", paths.empty() ? "" : paths.back(), part));
  }
  return paths;
}

// Returns the paths at which the user has mounted something.
std::vector<std::string> FindVolumes(const Invocation& given, const std::string& image_directory) {
  std::vector<std::string> volumes;
  for (const Mount& mount : ParseMounts(given.mount_info)) {
    // The image itself asks for the anonymous volume.
    if (!mount.anonymous || mount.path != image_directory) volumes.push_back(mount.path);
  }
  if (!given.mount_info.empty()) return volumes;
  // Without /proc, every directory that the image does not contain counts as a volume.
  const std::string listing = "/\n" + given.files.read(kImageDirectoriesFile).value_or("");
  const std::vector<std::string_view> own = NonEmptyParts(listing, '\n');
  for (const std::string_view parent : own) {
    const auto entries = given.files.list(std::string(parent));
    if (!entries.ok()) continue;
    for (const env::DirectoryEntry& entry : *entries) {
      const std::string path = fmt::format("{}/{}", parent == "/" ? "" : parent, entry.name);
      if (entry.is_directory && std::ranges::count(own, path) == 0) volumes.push_back(path);
    }
  }
  return volumes;
}

// Returns the innermost volume that contains `path`, or an empty string.
std::string VolumeOf(const std::vector<std::string>& volumes, std::string_view path) {
  std::string volume;
  for (const std::string& part : PathsDownTo(path)) {
    if (std::ranges::count(volumes, part) > 0) volume = part;
  }
  return volume;
}

bool IsFormatted(const Files& files, const std::string& path) {
  const auto entries = files.list(path);
  return entries.ok() && std::ranges::count(*entries, "meta.properties", &env::DirectoryEntry::name) > 0;
}

bool HasNameOfDataVolume(const std::string& path) {
  if (IsWithin(path, "/etc") || IsWithin(path, "/var/log")) return false;
  const std::string unnumbered = path.substr(0, path.find_last_not_of("0123456789-_") + 1);
  return std::ranges::any_of(kDataSuffixes, [&](std::string_view end) { return unnumbered.ends_with(end); });
}

bool LooksUnused(const Files& files, const std::string& path) {
  const auto entries = files.list(path);
  if (!entries.ok()) return absl::IsPermissionDenied(entries.status());
  return std::ranges::all_of(*entries, [](const env::DirectoryEntry& entry) {
    return entry.name == "lost+found" || entry.name.starts_with('.');
  });
}

// Returns the directories on volumes that are evidently meant for records, in order of preference.
std::vector<std::string> IntendedDirectories(const Draft& draft, const std::vector<std::string>& volumes) {
  const Files& files = draft.given.files;
  std::vector<std::string> known = kafka::SplitList(draft.Value("log.dir"));
  known.insert(known.end(), std::begin(kDataDirectories), std::end(kDataDirectories));
  std::vector<std::string> intended;
  for (const std::string& path : known) {
    const std::string volume = VolumeOf(volumes, path);
    // A volume at /tmp usually serves a read-only root file system.
    if (!volume.empty() && (volume != "/tmp" || IsFormatted(files, path))) intended.push_back(path);
  }
  for (const std::string& path : volumes) {
    if (IsFormatted(files, path) || (HasNameOfDataVolume(path) && LooksUnused(files, path))) {
      intended.push_back(path);
    } else if (HasNameOfDataVolume(path)) {
      for (const auto& entry : files.list(path).value_or(std::vector<env::DirectoryEntry>())) {
        const std::string child = env::JoinPath(path, entry.name);
        if (IsFormatted(files, child)) intended.push_back(child);
      }
    }
  }
  return intended;
}

// Existing records come first, so that a new volume never makes the broker start without them.
void ChooseLogDirectory(Draft& draft, const std::vector<std::string>& candidates) {
  std::vector<std::string> formatted;
  for (const std::string& path : candidates) {
    if (IsFormatted(draft.given.files, path) && std::ranges::count(formatted, path) == 0 &&
        path != draft.Value("metadata.log.dir")) {
      formatted.push_back(path);
    }
  }
  if (formatted.size() > 1) {
    draft.Refuse(fmt::format("{}", fmt::join(formatted, " and ")),
                 "Each of these directories holds a broker's data. Set KAFKA_LOG_DIRS to those that this "
                 "broker must use.");
  }
  draft.SetDefault("log.dirs", formatted.empty() ? candidates.front() : formatted.front());
}

// Tiering must not move records from a volume into the container's own file system.
void CheckStoreVolume(Draft& draft, const std::vector<std::string>& volumes) {
  const auto url = object_store::ParseUrl(draft.Value("dohle.object.storage.url"));
  if (!url.ok() || url->scheme != object_store::Scheme::kFile || !VolumeOf(volumes, url->bucket).empty())
    return;
  const auto is_on_volume = [&](const std::string& path) { return !VolumeOf(volumes, path).empty(); };
  const char* key = draft.values.contains("log.dirs") ? "log.dirs" : "log.dir";
  if (std::ranges::none_of(kafka::SplitList(draft.Value(key)), is_on_volume)) return;
  draft.Refuse(
      url->bucket,
      "dohle.object.storage.url names this directory, which is not on a volume, so the tiered records "
      "would be lost with the container. Mount a volume here that all nodes share.");
}

}  // namespace

std::vector<Mount> ParseMounts(std::string_view mount_info) {
  constexpr size_t kVolumeIdLength = 64;
  std::vector<Mount> mounts;
  for (const std::string_view line : NonEmptyParts(mount_info, '\n')) {
    const std::vector<std::string_view> fields = NonEmptyParts(line, ' ');
    if (fields.size() < 5) continue;
    Mount mount{absl::StrReplaceAll(std::string(fields[4]), {{"\\040", " "}, {"\\134", "\\"}})};
    if (mount.path == "/" || IsWithin(mount.path, "/proc") || IsWithin(mount.path, "/sys")) continue;
    // Docker, Podman and containerd all keep an anonymous volume in volumes/RANDOM_ID.
    const std::vector<std::string_view> source = NonEmptyParts(fields[3], '/');
    for (size_t i = 1; i < source.size(); ++i) {
      mount.anonymous |= source[i - 1] == "volumes" && source[i].size() == kVolumeIdLength &&
                         source[i].find_first_not_of("0123456789abcdef") == std::string_view::npos;
    }
    mounts.push_back(std::move(mount));
  }
  return mounts;
}

void PlaceData(Draft& draft) {
  const std::string image_directory =
      server::ParseProperties(draft.image_defaults).value_or(server::ConfigMap())["log.dirs"];
  const std::vector<std::string> volumes = FindVolumes(draft.given, image_directory);
  const std::vector<std::string> intended = IntendedDirectories(draft, volumes);
  if (!draft.values.contains("log.dirs") && !draft.values.contains("log.dir")) {
    std::vector<std::string> candidates = intended;
    // apache/kafka stores its records in /tmp by default.
    if (draft.values.contains("process.roles") && std::ranges::count(volumes, "/tmp") > 0)
      candidates.push_back("/tmp/kafka-logs");
    candidates.push_back(image_directory);
    // Outside of an image, a broker uses this subdirectory of its working directory.
    candidates.push_back(image_directory + "/dohle-data");
    // A start script may have formatted one of these directories.
    candidates.insert(candidates.end(), std::begin(kDataDirectories), std::end(kDataDirectories));
    ChooseLogDirectory(draft, candidates);
    if (const std::string chosen = draft.Value("log.dirs"); VolumeOf(volumes, chosen).empty()) {
      draft.Warn(chosen,
                 "The records are not on a volume of yours, so they can be lost with the container. To keep "
                 "them, mount a volume here, or set KAFKA_LOG_DIRS to a directory on one.");
    }
  }
  CheckStoreVolume(draft, volumes);
  if (intended.empty()) return;
  for (const char* key : {draft.values.contains("log.dirs") ? "log.dirs" : "log.dir", "metadata.log.dir"}) {
    for (const std::string& path : kafka::SplitList(draft.Value(key))) {
      const std::string volume = VolumeOf(volumes, path);
      if (!volume.empty() && (volume != "/tmp" || VolumeOf(volumes, intended.front()) == volume)) continue;
      draft.Refuse(
          "volume " + VolumeOf(volumes, intended.front()),
          fmt::format(
              "{0} names {1}, which is not an absolute path on this volume, so the data could be lost with "
              "the container. Set {0} to {2} and move any existing data there, or mount the volume at {1}.",
              key, path, intended.front()));
    }
  }
}

}  // namespace dohle::container
