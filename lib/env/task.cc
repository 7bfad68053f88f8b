#include "lib/env/task.h"

#include <array>
#include <new>

#include "lib/env/executor.h"

namespace dohle::env {
namespace {

// The outermost coroutine of a chain. It owns the context, and destroys itself when the task has finished.
struct Root {
  struct promise_type : PromiseBase {
    Root get_return_object() { return {std::coroutine_handle<promise_type>::from_promise(*this)}; }
    std::suspend_never final_suspend() const noexcept { return {}; }
    void return_void() {}
    TaskContext own_context;
    SpawnedTask spawned;
  };
  std::coroutine_handle<promise_type> handle;
};

// The function object that starts a root coroutine. If it is discarded without running, it destroys the
// frames.
class RootStarter {
 public:
  explicit RootStarter(Root root) : root_(root) {}
  RootStarter(RootStarter&& other) noexcept : root_(std::exchange(other.root_, {})) {}
  ~RootStarter() {
    if (root_.handle) root_.handle.destroy();
  }
  void operator()() {
    const auto handle = std::exchange(root_, {}).handle;
    handle.promise().own_context.executor->Adopt(handle.promise().spawned, handle);
    handle.resume();
  }

 private:
  Root root_;
};

Root RunToEnd(Task<void> task) { co_await std::move(task); }

constexpr size_t kGranularity = 64;
constexpr size_t kClasses = 64;       // Frames of up to about 4 KiB are cached.
constexpr size_t kKeptPerClass = 64;  // This bounds the memory that an idle thread retains.
// A thread empties its cache at this interval. Otherwise it would keep the frames of its largest burst forever.
constexpr size_t kFreesPerClear = size_t{1} << 16;

struct FreeFrames {
  struct Node {
    Node* next;
  };
  struct List {
    Node* head = nullptr;
    size_t count = 0;
  };
  std::array<List, kClasses> lists;
  size_t frees = 0;

  ~FreeFrames() { Clear(); }

  void Clear() {
    for (List& list : lists) {
      while (list.head != nullptr) ::operator delete(std::exchange(list.head, list.head->next));
      list.count = 0;
    }
  }
};

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
constexpr bool kKeepFrames = false;  // Reusing frames would hide lifetime errors from the sanitizers.
#elif defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
constexpr bool kKeepFrames = false;
#else
constexpr bool kKeepFrames = true;
#endif
#else
constexpr bool kKeepFrames = true;
#endif

thread_local FreeFrames t_free;

}  // namespace

void* AllocateFrame(size_t size) {
  const size_t index = (size + kGranularity - 1) / kGranularity;
  if (kKeepFrames && index < kClasses) {
    FreeFrames::List& list = t_free.lists[index];
    if (list.head != nullptr) {
      --list.count;
      return std::exchange(list.head, list.head->next);
    }
  }
  return ::operator new(index * kGranularity);
}

void FreeFrame(void* frame, size_t size) {
  const size_t index = (size + kGranularity - 1) / kGranularity;
  if (kKeepFrames && index < kClasses) {
    FreeFrames& cache = t_free;
    if (++cache.frees % kFreesPerClear == 0) cache.Clear();
    FreeFrames::List& list = cache.lists[index];
    if (list.count < kKeptPerClass) {
      auto* node = static_cast<FreeFrames::Node*>(frame);
      node->next = list.head;
      list.head = node;
      ++list.count;
      return;
    }
  }
  ::operator delete(frame);
}

void Spawn(Executor& executor, Task<void> task) {
  Root root = RunToEnd(std::move(task));
  auto& promise = root.handle.promise();
  promise.own_context.executor = &executor;
  promise.context = &promise.own_context;
  RootStarter start(root);
  if (Executor::Current() == &executor) {
    start();
  } else {
    executor.Post(std::move(start));
  }
}

}  // namespace dohle::env
