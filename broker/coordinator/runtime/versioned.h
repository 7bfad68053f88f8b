// Versioned holds a value together with its versions whose writes are not committed yet. Operations work on
// the newest version, and readers see the committed one. A failed write reverts the newest versions.
//
// Each version is tagged with the position of its write in the shard's sequence of writes. A version is
// committed when that write is. Versions that were loaded from the log have the position kLoaded and are
// always committed. This class is not thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "lib/base/check.h"

namespace dohle::coordinator {

using WritePosition = uint64_t;
inline constexpr WritePosition kLoaded = 0;

template <typename V>
class Versioned {
 public:
  // Returns the newest version, or null if there is none or it is an erasure.
  V* Latest() { return newest_.value ? &*newest_.value : nullptr; }
  const V* Latest() const { return newest_.value ? &*newest_.value : nullptr; }

  // Returns the newest version at or before the position `committed`, or null if there is none or it is an
  // erasure.
  const V* Committed(WritePosition committed) const {
    for (const Version* version = &newest_; version != nullptr; version = version->older.get()) {
      if (version->position <= committed) return version->value ? &*version->value : nullptr;
    }
    return nullptr;
  }

  // Returns the oldest version, which is the committed one if Commit() was called for all committed writes.
  std::optional<V>& Oldest() {
    Version* version = &newest_;
    while (version->older != nullptr) version = version->older.get();
    return version->value;
  }

  // Adds `value` as the version at `position`. Passing nullopt adds an erasure. `position` must not be lower
  // than that of an earlier version.
  void Set(std::optional<V> value, WritePosition position) {
    DOHLE_CHECK(position >= newest_.position);
    if (position != kLoaded && position != newest_.position) {
      newest_.older = std::make_unique<Version>(std::move(newest_));
    }
    // Assigning a short string to a long one would keep the long buffer, which the budget no longer counts.
    newest_.value.reset();
    newest_.value = std::move(value);
    newest_.position = position;
  }

  // Discards the versions that are superseded by the newest version at or before `committed`.
  void Commit(WritePosition committed) {
    for (Version* version = &newest_; version != nullptr; version = version->older.get()) {
      if (version->position > committed) continue;
      version->older.reset();
      version->position = kLoaded;
      return;
    }
  }

  // Discards all versions after the position `last_kept`, which need not be committed, and calls `dropped`
  // with each of their values.
  template <typename Dropped>
  void Revert(WritePosition last_kept, Dropped&& dropped) {
    while (newest_.position > last_kept) {
      DOHLE_CHECK(newest_.older != nullptr);
      if (newest_.value) dropped(*newest_.value);
      Version older = std::move(*newest_.older);
      newest_ = std::move(older);
    }
  }

  bool HasUncommitted(WritePosition committed) const { return newest_.position > committed; }
  // Returns whether the object holds no value in any version, so that it can be deleted.
  bool vacant() const { return !newest_.value && newest_.older == nullptr; }

 private:
  struct Version {
    std::optional<V> value;
    WritePosition position = kLoaded;
    std::unique_ptr<Version> older;
  };
  Version newest_;
};

}  // namespace dohle::coordinator
