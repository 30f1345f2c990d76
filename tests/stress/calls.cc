#include "tests/stress/calls.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace tenure::stress {

Calls::Span::Span(Calls& calls, std::string what) : calls_(calls) {
  const std::lock_guard lock(calls_.mutex_);
  number_ = calls_.next_++;
  calls_.under_way_[number_] = {std::move(what), Clock::now()};
}

Calls::Span::~Span() {
  const std::lock_guard lock(calls_.mutex_);
  calls_.under_way_.erase(number_);
}

Calls::Call::Call(Calls& calls, std::string name, const std::string& detail, Codes documented)
    : verdict_(calls.verdict_),
      name_(std::move(name)),
      detail_(detail),
      documented_(documented | calls.everywhere_),
      span_(calls, absl::StrCat(name_, " ", detail)) {}

Calls::Call::~Call() {
  if (!answered_) verdict_.Violated(name_ + " dropped its callback without calling it", detail_);
}

void Calls::Call::Answer(const absl::Status& status) {
  if (answered_.exchange(true)) verdict_.Violated(name_ + " called its callback twice", detail_);
  if (status.ok()) return verdict_.Succeeded(name_);
  if (documented_.Has(status.code())) return;
  verdict_.Violated(absl::StrCat(name_, " returned ", absl::StatusCodeToString(status.code()),
                                 ", which its header does not name"),
                    absl::StrCat(status.message(), " ", detail_));
}

std::size_t Calls::under_way() const {
  const std::lock_guard lock(mutex_);
  return under_way_.size();
}

void Calls::CheckNoneBefore(Clock::time_point limit) const {
  std::string list = "under way are";
  {
    const std::lock_guard lock(mutex_);
    if (under_way_.empty() || under_way_.begin()->second.at >= limit) return;
    for (const auto& [number, begun] : under_way_) {
      const auto age = std::chrono::duration_cast<std::chrono::seconds>(Clock::now() - begun.at);
      absl::StrAppend(&list, "\n  for ", age.count(), " s: ", begun.what);
    }
  }
  verdict_.Violated("a call hangs", list);
}

}  // namespace tenure::stress
