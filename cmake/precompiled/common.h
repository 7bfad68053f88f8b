// The precompiled header of all targets. A change to any header named here rebuilds the whole tree, so it
// names only headers that nearly every source includes anyway. Each source must still include what it uses.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <charconv>
#include <chrono>
#include <coroutine>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include <fmt/format.h>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/container/inlined_vector.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "lib/base/check.h"
#include "lib/base/ids.h"
#include "lib/base/log.h"
#include "lib/base/status.h"
#include "lib/base/string_map.h"
#include "lib/env/env.h"
#include "lib/env/lane.h"
#include "lib/env/one_shot.h"
#include "lib/env/sleep.h"
#include "lib/env/stop_signal.h"
#include "lib/env/task.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/message.h"
#include "lib/kafka/record_batch.h"

// Nothing calls the functions below. They make Clang instantiate common templates once, in the precompiled
// header, instead of in every source. The linker never sees them.
namespace dohle::precompiled {

template <typename... Ts>
void Use(const Ts&...) {}

template <typename T>
void UseValue(T& value) {
  T copy(value);
  T moved(std::move(copy));
  copy = value;
  value = std::move(moved);
}

template <typename T>
void UseContainersOf(T& value) {
  std::vector<T> vector{value};
  UseValue(vector);
  vector.push_back(value);
  vector.push_back(std::move(value));
  vector.reserve(1);
  vector.resize(1);
  vector.insert(vector.end(), vector.begin(), vector.end());
  vector.erase(vector.begin());
  std::sort(vector.begin(), vector.end());
  Use(std::find(vector.begin(), vector.end(), value) == vector.end(), vector.cbegin() == vector.cend());

  std::optional<T> optional = value;
  UseValue(optional);
  absl::StatusOr<T> status_or = value;
  UseValue(status_or);
  status_or = absl::CancelledError();
  Use(optional.value_or(value), std::move(status_or).value());

  std::set<T> set;
  UseValue(set);
  Use(set.insert(value), set.contains(value), set.erase(value));

  std::map<T, T> map;
  UseValue(map);
  Use(map[value], map.emplace(value, value), map.find(value), map.contains(value), map.erase(value));
}

template <typename Key>
void UseHashTablesOf(const Key& key) {
  absl::flat_hash_set<Key> set;
  absl::flat_hash_map<Key, size_t> map;
  Use(set.insert(key), set.contains(key), set.erase(key), map[key], map.find(key) == map.end());
}

inline void UseCommonTemplates(std::string text, std::string_view view, int32_t number, int64_t offset) {
  UseContainersOf(text);
  UseContainersOf(view);
  UseContainersOf(number);
  UseContainersOf(offset);
  UseHashTablesOf(text);
  UseHashTablesOf(view);
  text = view;
  text += view;
  text += "a";
  text += 'a';
  Use(text + text + "a" + 'a' + ("a" + text), text.substr(1), std::string(view), std::to_string(number));
  Use(text == view, text == "a", view == "a", view.substr(1), view.find(view), view.starts_with(view));
  Use(fmt::format("{}{}{}{}{}{}{}{}", text, view, number, offset, 1.0, true, "a", size_t{1}));
  Use(std::function<void()>([] {}), absl::AnyInvocable<void()>([] {}));
}

inline void UseIdentifiers(NodeId node, Offset offset, TopicPartition partition, Uuid uuid) {
  UseContainersOf(node);
  UseContainersOf(offset);
  UseContainersOf(partition);
  UseContainersOf(uuid);
  UseHashTablesOf(partition);
}

inline env::Task<absl::Status> UseTasks(env::Task<absl::Status> status, env::Task<void> nothing,
                                        env::Task<bool> flag, env::BlockingPool& pool) {
  co_await nothing;
  const auto signal = std::make_shared<env::OneShot<bool>>();
  signal->Set(co_await flag);
  co_await signal->WaitForever();
  Use(co_await env::RunBlocking<absl::Status>(pool, nullptr));
  co_return co_await status;
}

}  // namespace dohle::precompiled
