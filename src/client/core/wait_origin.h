// The context of a caller's request for a lock or an attempt: the coordinator and the cancel token.
// With this context, the client can repeat the request after a refusal that the caller could not
// have avoided.
#ifndef TENURE_CLIENT_CORE_WAIT_ORIGIN_H_
#define TENURE_CLIENT_CORE_WAIT_ORIGIN_H_

#include <cstdint>
#include <memory>
#include <stop_token>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "client/core/coordinator_core.h"
#include "client/session/call.h"

namespace tenure::client_internal {

class HandleCore;

class WaitOrigin {
 public:
  // `coordinator` is null for an explicit session.
  WaitOrigin(const std::shared_ptr<CoordinatorCore>& coordinator, std::stop_token cancel)
      : coordinator_(coordinator),
        cancel_(std::move(cancel)),
        holders_lost_(coordinator == nullptr ? 0 : coordinator->sessions()->holders_lost()) {}

  const std::stop_token& cancel() const { return cancel_; }

  // Implements Call::AsksAgain: repeats the request of `failed` if the error `why` allows that.
  // Returns true if `notifier` was moved into a new call, and the new call was started.
  // `notifier.origin` is the request's WaitOrigin.
  template <typename Notifier>
  static bool AskAgain(Notifier& notifier, const SessionPtr& session, const Call& failed,
                       const absl::Status& why) {
    return WaitOrigin(notifier.origin).AskAgain(session, failed, why, [&](Operation&& operation) {
      return NewCall(std::move(operation), failed.timeout, std::move(notifier));
    });
  }
  // True if `why` says that the call `failed` was refused because another caller in the same
  // session held the requested lock in shared mode.
  static bool MetOthersShare(SessionCore& session, const Call& failed, const absl::Status& why);
  // The handle for a repeated request. It uses the coordinator's present implicit session, or
  // `session` if the caller has used an explicit one.
  HandleCore Handle(const SessionPtr& session) const;
  void Start(const CallPtr& call, const SessionPtr& session) const;

 private:
  using Remake = absl::FunctionRef<CallPtr(Operation&&)>;

  bool AskAgain(const SessionPtr& session, const Call& failed, const absl::Status& why,
                Remake remake) const;
  bool AskInNextSession(const Call& failed, Remake remake) const;
  bool AskAsAnotherOwner(const SessionPtr& session, const Call& failed, Remake remake) const;

  std::weak_ptr<CoordinatorCore> coordinator_;  // weak, so that a wait does not keep it alive
  std::stop_token cancel_;
  std::uint32_t holders_lost_;  // SessionGroup::holders_lost() when the caller asked
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_CORE_WAIT_ORIGIN_H_
