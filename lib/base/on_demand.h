// OnDemand<T> holds a value that is allocated when it is first modified. Until then, it has the size of a pointer
// and reads as T(). It suits the state that every replica can have, but that few replicas need.
//
// A copy has its own value. The class is as thread-safe as a standard container.
#pragma once

#include <memory>

namespace dohle {

template <typename T>
class OnDemand {
 public:
  OnDemand() = default;
  OnDemand(const OnDemand& other) : value_(other.value_ ? std::make_unique<T>(*other.value_) : nullptr) {}
  OnDemand(OnDemand&&) noexcept = default;
  OnDemand& operator=(const OnDemand& other) { return *this = OnDemand(other); }
  OnDemand& operator=(OnDemand&&) noexcept = default;

  // These operators return the value for reading. The first call of Mutable() invalidates their results.
  const T& operator*() const { return value_ ? *value_ : Default(); }
  const T* operator->() const { return &**this; }
  // Returns the value for writing. The reference is valid until Reset() or an assignment.
  T& Mutable() {
    if (value_ == nullptr) value_ = std::make_unique<T>();
    return *value_;
  }
  // Frees the value, so that it reads as T() again.
  void Reset() { value_.reset(); }

 private:
  static const T& Default() {
    static const T* const kValue = new T();
    return *kValue;
  }

  std::unique_ptr<T> value_;
};

}  // namespace dohle
