// Tracks the attempts at idempotency keys that were running when a member began to stop. If that
// stop ends the quorum before they have stored their outcomes, their operations run a second time.
#ifndef TENURE_MEMBER_RUNNING_ATTEMPTS_H_
#define TENURE_MEMBER_RUNNING_ATTEMPTS_H_

#include <atomic>
#include <limits>
#include <memory>
#include <utility>
#include <variant>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "protocol/shortcut.h"
#include "tenure/backend.h"
#include "tenure/command.h"

namespace tenure::member {

// It leaves out the attempts of this process, whose own shutdown has already waited for them. Not
// thread-safe.
class RunningAttempts {
 public:
  // Reads the cluster's revision through `backend`, in the background, and so costs a member
  // nothing if it may stop at once. `own` lists the sessions of this process.
  RunningAttempts(std::shared_ptr<Backend> backend, std::shared_ptr<Shortcut> own,
                  absl::Duration timeout)
      : backend_(std::move(backend)), own_(std::move(own)) {
    const Operation read = ListAttempts{.limit = 1};
    backend_->Call({.machine_version = VersionFor(read), .operation = read}, {.timeout = timeout},
                   [last_token = last_token_](const absl::StatusOr<Reply>& reply) {
                     if (reply.ok() && reply->code == ReplyCode::kOk) *last_token = reply->revision;
                   });
  }

  // Whether one of the attempts is still running. `ask` carries out a read, and blocks.
  // False without an answer, because no outcome can be stored then.
  bool AnyIsLeft(absl::FunctionRef<absl::StatusOr<Reply>(const ListAttempts&)> ask) {
    while (true) {
      const absl::StatusOr<Reply> reply = ask(unfinished_);
      const auto* const page = reply.ok() ? std::get_if<OperationList>(&reply->result) : nullptr;
      if (page == nullptr) return false;
      for (const OperationDescription& key : page->operations) {
        if (Counts(key.holder)) return true;
        unfinished_.after_scope = key.scope;
        unfinished_.after_key = key.key;
      }
      if (!page->more) return false;
    }
  }

 private:
  bool Counts(const LockHolder& attempt) const {
    return attempt.session != 0 && attempt.token <= *last_token_ && !own_->Lists(attempt.session);
  }

  const std::shared_ptr<Backend> backend_;
  const std::shared_ptr<Shortcut> own_;
  // An attempt with a higher token began after the stop. All attempts count while it is unknown.
  const std::shared_ptr<std::atomic<Revision>> last_token_ =
      std::make_shared<std::atomic<Revision>>(std::numeric_limits<Revision>::max());
  ListAttempts unfinished_;  // skips the keys that are known to have none of these attempts
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_RUNNING_ATTEMPTS_H_
