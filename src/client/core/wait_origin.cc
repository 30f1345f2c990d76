#include "client/core/wait_origin.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/core/handle_core.h"
#include "client/errors/describe.h"
#include "protocol/refusals.h"
#include "tenure/errors.h"

namespace tenure::client_internal {
namespace {

constexpr absl::Duration kUpgradeWarnsAfter = absl::Seconds(5);

std::vector<Revision> SharesAgainst(SessionCore& session, const Operation& request,
                                    ThreadNumber thread = 0) {
  std::vector<Revision> tokens;
  session.WithGrants(
      [&](const GrantList& grants) { tokens = grants.SharesAgainst(request, thread); });
  return tokens;
}

// True if `failed` was refused because the thread that blocks on the call holds the same lock in
// shared mode. The session refuses such a waiting request without sending it. The cluster refuses a
// non-waiting request, and a waiting request that was made while the thread's lock was still being
// downgraded.
bool MetOwnShare(SessionCore& session, const Call& failed) {
  return failed.sequence() == 0 ||
         (failed.thread != 0 && !SharesAgainst(session, failed.operation(), failed.thread).empty());
}

void WarnOfUpgrade(SessionCore& session, const std::string& name) {
  session.group()->WarnOnce(
      "upgrade_waits",
      {.level = LogLevel::kWarning,
       .message = absl::StrCat("a call without a time limit has waited 5 s for ", name,
                               ", which its own session shares. If its caller holds that share, it "
                               "waits for ever: release the share first"),
       .fields = {{"event", "upgrade_waits"}, {"name", name}}});
}

}  // namespace

bool WaitOrigin::MetOthersShare(SessionCore& session, const Call& failed, const absl::Status& why) {
  return IsSessionsShare(why) && !MetOwnShare(session, failed);
}

HandleCore WaitOrigin::Handle(const SessionPtr& session) const {
  const std::shared_ptr<CoordinatorCore> coordinator = coordinator_.lock();
  return coordinator != nullptr ? HandleCore("", coordinator) : HandleCore("", session);
}

void WaitOrigin::Start(const CallPtr& call, const SessionPtr& session) const {
  Handle(session).Start(call, cancel_);
}

bool WaitOrigin::AskAgain(const SessionPtr& session, const Call& failed, const absl::Status& why,
                          Remake remake) const {
  if (IsOwnershipLost(why)) return AskInNextSession(failed, remake);
  return session != nullptr && IsTransientConflict(why) &&
         AskAsAnotherOwner(session, failed, remake);
}

// Repeats a waiting request in the next implicit session, after the request's session was lost. The
// request is not repeated if the coordinator held any grant during the wait, in any session: the
// caller may rely on that grant, and must learn of the loss.
bool WaitOrigin::AskInNextSession(const Call& failed, Remake remake) const {
  const Operation& request = failed.operation();
  if (std::holds_alternative<Campaign>(request) || std::holds_alternative<AwaitOperation>(request))
    return false;
  const std::shared_ptr<CoordinatorCore> coordinator = coordinator_.lock();
  if (coordinator == nullptr || failed.is_try() || failed.session_was_closed) return false;
  // Check HoldsAnything() before holders_lost(), because a session that ends increments
  // holders_lost() before it stops holding its grants.
  const SessionGroup& sessions = *coordinator->sessions();
  if (sessions.HoldsAnything() || sessions.holders_lost() != holders_lost_) return false;
  const CallPtr again = remake(Operation(request));
  again->Continue(failed, coordinator->backend().loop().Now());
  HandleCore("", coordinator).Start(again, cancel_);
  return true;
}

// Repeats a refused request for an exclusive lock, with a unique LockOptions::owner. The cluster
// treats all of a session's callers that set no owner as one owner. An owner may not wait for a
// lock that it holds in shared mode. Any other conflict recurs under the new owner, and is then
// returned to the caller.
bool WaitOrigin::AskAsAnotherOwner(const SessionPtr& session, const Call& failed,
                                   Remake remake) const {
  if (std::holds_alternative<Begin>(failed.operation()) ||
      OwnerlessExclusiveNames(failed.operation()).empty() || MetOwnShare(*session, failed)) {
    return false;
  }
  Operation request = failed.operation();
  std::string& owner = std::holds_alternative<AcquireLock>(request)
                           ? std::get<AcquireLock>(request).owner
                           : std::get<AcquireAll>(request).owner;
  owner = absl::StrCat("call ", failed.sequence(), " of session ", session->id());
  const CallPtr again = remake(std::move(request));
  again->Continue(failed, session->loop().Now());
  std::vector<Revision> shares = SharesAgainst(*session, failed.operation());
  session->Start(again, cancel_);
  if (shares.empty() || again->timeout != absl::InfiniteDuration()) return true;
  session->RemindOf(again, kUpgradeWarnsAfter,
                    [asked = failed.operation(), shares = std::move(shares)](SessionCore& later) {
                      const std::vector<Revision> held = SharesAgainst(later, asked);
                      if (std::ranges::find_first_of(held, shares) != held.end())
                        WarnOfUpgrade(later, NameOf(asked));
                    });
  return true;
}

}  // namespace tenure::client_internal
