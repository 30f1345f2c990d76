// The violations that a run has found, and the successes that it has counted.
#ifndef TENURE_TESTS_STRESS_VERDICT_H_
#define TENURE_TESTS_STRESS_VERDICT_H_

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace tenure::stress {

// Collects the results of all checks. Thread-safe.
class Verdict {
 public:
  // Gets the first violation of each rule, on the thread that found it.
  using Report = std::function<void(const std::string& text)>;

  explicit Verdict(Report report) : report_(std::move(report)) {}

  void Violated(const std::string& rule, const std::string& detail) {
    std::unique_lock lock(mutex_);
    if (violations_[rule]++ > 0) return;
    lock.unlock();
    report_(rule + ": " + detail);
  }
  bool passed() const {
    const std::lock_guard lock(mutex_);
    return violations_.empty();
  }

  // Requires the action `what` to succeed `times` times. Until then, Missing lists it.
  void Demand(const std::string& what, std::uint64_t times) {
    const std::lock_guard lock(mutex_);
    demands_[what] = times;
  }
  void Succeeded(const std::string& what) {
    const std::lock_guard lock(mutex_);
    ++successes_[what];
  }
  // The demands that are not met yet.
  std::vector<std::string> Missing() const {
    const std::lock_guard lock(mutex_);
    std::vector<std::string> missing;
    for (const auto& [what, times] : demands_) {
      const auto found = successes_.find(what);
      if (found == successes_.end() || found->second < times) missing.push_back(what);
    }
    return missing;
  }
  std::map<std::string, std::uint64_t> successes() const {
    const std::lock_guard lock(mutex_);
    return successes_;
  }

 private:
  const Report report_;
  mutable std::mutex mutex_;
  std::map<std::string, std::uint64_t> violations_;
  std::map<std::string, std::uint64_t> demands_;
  std::map<std::string, std::uint64_t> successes_;
};

}  // namespace tenure::stress

#endif  // TENURE_TESTS_STRESS_VERDICT_H_
