// The latest changes of a Lease's holder, for observers.
#ifndef TENURE_BACKENDS_K8S_CHANGE_LOG_H_
#define TENURE_BACKENDS_K8S_CHANGE_LOG_H_

#include <cstddef>
#include <deque>
#include <string>
#include <utility>

#include "backends/k8s/context.h"

namespace tenure::k8s {

class ChangeLog {
 public:
  explicit ChangeLog(Context& context) : context_(context), known_from_(context.NextRevision()) {}

  // Changes may have been missed.
  void MarkGap() {
    changes_.clear();
    known_from_ = context_.NextRevision();
  }

  void Record(ChangeKind kind, const LockHolder& holder, std::string value = "") {
    changes_.push_back({.revision = context_.NextRevision(),
                        .kind = kind,
                        .token = holder.token,
                        .session = holder.session,
                        .label = holder.label,
                        .value = std::move(value)});
    if (changes_.size() <= kChangesKept) return;
    known_from_ = changes_.front().revision;
    changes_.pop_front();
  }

  Observed After(Revision after, LockHolder present) const {
    Observed observed{.holder = std::move(present), .gap = after != 0 && after < known_from_};
    for (const Change& change : changes_) {
      if (after != 0 && change.revision > after) observed.changes.push_back(change);
    }
    return observed;
  }

 private:
  static constexpr std::size_t kChangesKept = 32;

  Context& context_;
  std::deque<Change> changes_;
  Revision known_from_;  // no later change is missing
};

}  // namespace tenure::k8s

#endif  // TENURE_BACKENDS_K8S_CHANGE_LOG_H_
