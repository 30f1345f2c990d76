#include "tenure/admin.h"

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/core/coordinator_core.h"
#include "client/core/handle_core.h"
#include "client/errors/describe.h"
#include "client/waiting/user_code.h"

namespace tenure {

using client_internal::CoordinatorCore;
using client_internal::HandleCore;

namespace {

template <typename T>
using ReadDone = absl::AnyInvocable<void(absl::StatusOr<T>) &&>;

template <typename T>
void Read(const std::shared_ptr<CoordinatorCore>& core, Operation operation, absl::Duration timeout,
          ReadDone<T> done) {
  client_internal::Read(HandleCore("", core), std::move(operation), timeout, std::move(done));
}

template <typename T>
absl::StatusOr<T> BlockingRead(const std::shared_ptr<CoordinatorCore>& core, Operation operation,
                               absl::Duration timeout) {
  return client_internal::Await<T>(HandleCore("", core), [&](auto done) {
    Read<T>(core, std::move(operation), timeout, std::move(done));
  });
}

// Converts `reply` to a status. Returns an error if the cluster has refused the command, or if the
// reply is a ClusterStatus that says that the cluster is not ready.
absl::Status VerdictOf(const Reply& reply) {
  if (reply.code != ReplyCode::kOk) return client_internal::RefusalStatus(reply);
  const auto* const status = std::get_if<ClusterStatus>(&reply.result);
  const std::string why = status == nullptr ? "" : WhyNotReady(*status);
  return why.empty() ? absl::OkStatus() : absl::UnavailableError(why);
}

void AskLeaderForStatus(Backend& backend, absl::Duration timeout, Backend::Done done) {
  backend.Call({.operation = GetStatus{}},
               {.timeout = timeout, .insist = true, .from_leader = true}, std::move(done));
}

Backend::Done ToVerdict(client_internal::StatusDone done) {
  return [done = std::move(done)](absl::StatusOr<Reply> answer) mutable noexcept {
    client_internal::RunCallback(done, answer.ok() ? VerdictOf(*answer) : answer.status());
  };
}

// The second step of InitCluster(), after the leader's `answer` has named the cluster.
void SendInit(const std::shared_ptr<Backend>& backend, absl::StatusOr<Reply> answer,
              absl::Duration timeout, Instant start, client_internal::StatusDone done) {
  const auto* const status = answer.ok() ? std::get_if<ClusterStatus>(&answer->result) : nullptr;
  if (status == nullptr) return ToVerdict(std::move(done))(std::move(answer));
  if (backend == nullptr)
    return std::move(done)(absl::CancelledError("the coordinator is closed; open another"));
  Command command{.operation = tenure::InitCluster{status->cluster}};
  command.machine_version = VersionFor(command.operation);
  // A cluster with an older state machine version lacks the InitCluster command. Such a cluster
  // does not need the command if it already grants locks.
  if (status->machine_version < command.machine_version && status->machine_version != 0) {
    if (status->held_back_ns == 0) return std::move(done)(absl::OkStatus());
    return std::move(done)(absl::UnimplementedError(absl::StrCat(
        "a member runs an older program, so the wait can only end by itself: ", status->message)));
  }
  const absl::Duration passed = backend->loop().Now().HolderElapsed(start);
  backend->Call(std::move(command), {.timeout = timeout - passed, .insist = true},
                ToVerdict(std::move(done)));
}

ChangeMembers ChangeOf(MemberAction action, absl::string_view name, absl::string_view address = "",
                       absl::string_view replaced = "") {
  return {.action = action,
          .name = std::string(name),
          .address = std::string(address),
          .replaced = std::string(replaced)};
}

// Builds the command for RecoverMember(). Moves options.lost into it.
ChangeMembers Recovery(absl::string_view name, RecoverOptions& options) {
  ChangeMembers change = ChangeOf(MemberAction::kRecover, name);
  change.lost = std::move(options.lost);
  change.assert_new = options.assert_new;
  return change;
}

BreakLock BreakOf(ObjectKind kind, absl::string_view scope, absl::string_view name, Revision token,
                  absl::string_view reason) {
  return {kind, std::string(scope), std::string(name), token, std::string(reason)};
}

void Break(const std::shared_ptr<CoordinatorCore>& core, BreakLock broken, absl::Duration timeout,
           client_internal::StatusDone done) {
  HandleCore("", core).Start(
      client_internal::NewChange(std::move(broken), timeout, std::move(done)));
}

absl::Status Break(const std::shared_ptr<CoordinatorCore>& core, BreakLock broken,
                   absl::Duration timeout) {
  return client_internal::Await<void>(HandleCore("", core), [&](auto done) {
    Break(core, std::move(broken), timeout, std::move(done));
  });
}

SetHistory CommandFor(HistoryChange change) {
  return {.settings = {std::move(change.record), change.bytes_max.value_or(0)},
          .keeps_prefixes = true,
          .removed = std::move(change.stop_recording),
          .keeps_bytes = !change.bytes_max.has_value()};
}

}  // namespace

const std::shared_ptr<CoordinatorCore>& client_internal::CoreOf(const Admin& handle) {
  return handle.core_;
}

std::shared_ptr<client_internal::SessionGroup> client_internal::SessionsOf(const Admin& handle) {
  return CoreOf(handle) == nullptr ? nullptr : CoreOf(handle)->sessions();
}

absl::StatusOr<ClusterStatus> Admin::Status(DurationArg timeout) const {
  return BlockingRead<ClusterStatus>(core_, GetStatus{}, timeout);
}
void Admin::Status(DurationArg timeout, StatusCallback done) const {
  Read<ClusterStatus>(core_, GetStatus{}, timeout, std::move(done));
}

absl::StatusOr<ClusterStatus> Admin::AddMember(TextArg name, TextArg address,
                                               DurationArg timeout) const {
  return BlockingRead<ClusterStatus>(core_, ChangeOf(MemberAction::kAdd, name, address), timeout);
}
void Admin::AddMember(TextArg name, TextArg address, DurationArg timeout,
                      StatusCallback done) const {
  Read<ClusterStatus>(core_, ChangeOf(MemberAction::kAdd, name, address), timeout, std::move(done));
}

absl::StatusOr<ClusterStatus> Admin::ReplaceMember(TextArg replaced, TextArg name, TextArg address,
                                                   DurationArg timeout) const {
  return BlockingRead<ClusterStatus>(core_, ChangeOf(MemberAction::kAdd, name, address, replaced),
                                     timeout);
}
void Admin::ReplaceMember(TextArg replaced, TextArg name, TextArg address, DurationArg timeout,
                          StatusCallback done) const {
  Read<ClusterStatus>(core_, ChangeOf(MemberAction::kAdd, name, address, replaced), timeout,
                      std::move(done));
}

absl::StatusOr<ClusterStatus> Admin::RemoveMember(TextArg name, DurationArg timeout) const {
  return BlockingRead<ClusterStatus>(core_, ChangeOf(MemberAction::kRemove, name), timeout);
}
void Admin::RemoveMember(TextArg name, DurationArg timeout, StatusCallback done) const {
  Read<ClusterStatus>(core_, ChangeOf(MemberAction::kRemove, name), timeout, std::move(done));
}

absl::StatusOr<ClusterStatus> Admin::PromoteMember(TextArg name, DurationArg timeout) const {
  return BlockingRead<ClusterStatus>(core_, ChangeOf(MemberAction::kPromote, name), timeout);
}
void Admin::PromoteMember(TextArg name, DurationArg timeout, StatusCallback done) const {
  Read<ClusterStatus>(core_, ChangeOf(MemberAction::kPromote, name), timeout, std::move(done));
}

absl::StatusOr<ClusterStatus> Admin::TransferLeadership(TextArg name, DurationArg timeout) const {
  return client_internal::Await<ClusterStatus>(HandleCore("", core_), [&](auto done) {
    TransferLeadership(name, timeout, std::move(done));
  });
}
void Admin::TransferLeadership(TextArg name, DurationArg timeout, StatusCallback done) const {
  if (!absl::string_view(name).empty()) {
    return Read<ClusterStatus>(core_, ChangeOf(MemberAction::kTransfer, name), timeout,
                               std::move(done));
  }
  const HandleCore handle("", core_);
  if (handle.Refuses(done)) return;
  const Instant start = handle.loop().Now();
  // The request names the leader that must step down. So a resent request cannot also depose that
  // leader's successor.
  Status(timeout, [core = std::weak_ptr(core_), start, timeout = absl::Duration(timeout),
                   done = std::move(done)](absl::StatusOr<ClusterStatus> status) mutable noexcept {
    const auto held = core.lock();
    if (!status.ok()) return client_internal::RunCallback(done, std::move(status));
    if (held == nullptr)
      return client_internal::RunCallback(done,
                                          absl::CancelledError("the coordinator was destroyed"));
    const std::int64_t passed_ns = held->backend().loop().Now().HolderElapsedNs(start);
    Read<ClusterStatus>(held, ChangeOf(MemberAction::kTransfer, "", "", status->leader.name),
                        timeout - absl::Nanoseconds(passed_ns), std::move(done));
  });
}

absl::StatusOr<ClusterStatus> Admin::RecoverMember(TextArg name, RecoverOptions options) const {
  return BlockingRead<ClusterStatus>(core_, Recovery(name, options), options.timeout);
}
void Admin::RecoverMember(TextArg name, RecoverOptions options, StatusCallback done) const {
  Read<ClusterStatus>(core_, Recovery(name, options), options.timeout, std::move(done));
}

absl::Status Admin::CheckReady(DurationArg timeout) const {
  return client_internal::Await<void>(HandleCore("", core_),
                                      [&](auto done) { CheckReady(timeout, std::move(done)); });
}
void Admin::CheckReady(DurationArg timeout, client_internal::StatusDone done) const {
  const HandleCore handle("", core_);
  if (!handle.Refuses(done))
    AskLeaderForStatus(handle.backend(), timeout, ToVerdict(std::move(done)));
}

absl::Status Admin::InitCluster(DurationArg timeout) const {
  return client_internal::Await<void>(HandleCore("", core_),
                                      [&](auto done) { InitCluster(timeout, std::move(done)); });
}
void Admin::InitCluster(DurationArg timeout, client_internal::StatusDone done) const {
  const HandleCore handle("", core_);
  if (handle.Refuses(done)) return;
  AskLeaderForStatus(handle.backend(), timeout,
                     [backend = std::weak_ptr(handle.shared_backend()),
                      limit = absl::Duration(timeout), start = handle.loop().Now(),
                      done = std::move(done)](absl::StatusOr<Reply> answer) mutable noexcept {
                       SendInit(backend.lock(), std::move(answer), limit, start, std::move(done));
                     });
}

absl::Status Admin::BreakLock(TextArg name, Revision token, TextArg reason,
                              DurationArg timeout) const {
  return Break(core_, BreakOf(ObjectKind::kLock, "", name, token, reason), timeout);
}
void Admin::BreakLock(TextArg name, Revision token, TextArg reason, DurationArg timeout,
                      absl::AnyInvocable<void(absl::Status) &&> done) const {
  Break(core_, BreakOf(ObjectKind::kLock, "", name, token, reason), timeout, std::move(done));
}

absl::Status Admin::BreakLeadership(TextArg name, Revision term, TextArg reason,
                                    DurationArg timeout) const {
  return Break(core_, BreakOf(ObjectKind::kElection, "", name, term, reason), timeout);
}
void Admin::BreakLeadership(TextArg name, Revision term, TextArg reason, DurationArg timeout,
                            absl::AnyInvocable<void(absl::Status) &&> done) const {
  Break(core_, BreakOf(ObjectKind::kElection, "", name, term, reason), timeout, std::move(done));
}

absl::Status Admin::BreakAttempt(TextArg scope, TextArg key, Revision token, TextArg reason,
                                 DurationArg timeout) const {
  return Break(core_, BreakOf(ObjectKind::kOperation, scope, key, token, reason), timeout);
}
void Admin::BreakAttempt(TextArg scope, TextArg key, Revision token, TextArg reason,
                         DurationArg timeout,
                         absl::AnyInvocable<void(absl::Status) &&> done) const {
  Break(core_, BreakOf(ObjectKind::kOperation, scope, key, token, reason), timeout,
        std::move(done));
}

absl::Status Admin::SetQuota(Quota quota, DurationArg timeout) const {
  return client_internal::Await<void>(HandleCore("", core_), [&](auto done) {
    SetQuota(std::move(quota), timeout, std::move(done));
  });
}
void Admin::SetQuota(Quota quota, DurationArg timeout, client_internal::StatusDone done) const {
  HandleCore("", core_).Start(
      client_internal::NewChange(tenure::SetQuota{std::move(quota)}, timeout, std::move(done)));
}

absl::StatusOr<QuotaList> Admin::ListQuotas(DurationArg timeout) const {
  return BlockingRead<QuotaList>(core_, tenure::ListQuotas{}, timeout);
}
void Admin::ListQuotas(DurationArg timeout, ReadDone<QuotaList> done) const {
  Read<QuotaList>(core_, tenure::ListQuotas{}, timeout, std::move(done));
}

absl::StatusOr<LimitList> Admin::SetLimits(ClusterLimits limits, DurationArg timeout) const {
  return BlockingRead<LimitList>(core_, tenure::SetLimits{limits}, timeout);
}
void Admin::SetLimits(ClusterLimits limits, DurationArg timeout, ReadDone<LimitList> done) const {
  Read<LimitList>(core_, tenure::SetLimits{limits}, timeout, std::move(done));
}

absl::StatusOr<LockList> Admin::ListLocks(TextArg after, std::uint32_t limit,
                                          DurationArg timeout) const {
  return BlockingRead<LockList>(core_, tenure::ListLocks{std::string(after), limit}, timeout);
}
void Admin::ListLocks(TextArg after, std::uint32_t limit, DurationArg timeout,
                      ReadDone<LockList> done) const {
  Read<LockList>(core_, tenure::ListLocks{std::string(after), limit}, timeout, std::move(done));
}

absl::StatusOr<HolderList> Admin::ListHolders(HolderQuery query, DurationArg timeout) const {
  return BlockingRead<HolderList>(core_, tenure::ListHolders{std::move(query)}, timeout);
}
void Admin::ListHolders(HolderQuery query, DurationArg timeout, ReadDone<HolderList> done) const {
  Read<HolderList>(core_, tenure::ListHolders{std::move(query)}, timeout, std::move(done));
}

absl::StatusOr<ElectionList> Admin::ListElections(TextArg after, std::uint32_t limit,
                                                  DurationArg timeout) const {
  return BlockingRead<ElectionList>(core_, tenure::ListElections{std::string(after), limit},
                                    timeout);
}
void Admin::ListElections(TextArg after, std::uint32_t limit, DurationArg timeout,
                          ReadDone<ElectionList> done) const {
  Read<ElectionList>(core_, tenure::ListElections{std::string(after), limit}, timeout,
                     std::move(done));
}

absl::StatusOr<SessionList> Admin::ListSessions(SessionId after, std::uint32_t limit,
                                                DurationArg timeout) const {
  return BlockingRead<SessionList>(core_, tenure::ListSessions{after, limit}, timeout);
}
void Admin::ListSessions(SessionId after, std::uint32_t limit, DurationArg timeout,
                         ReadDone<SessionList> done) const {
  Read<SessionList>(core_, tenure::ListSessions{after, limit}, timeout, std::move(done));
}

absl::StatusOr<HistoryPage> Admin::ReadHistory(HistoryQuery query, DurationArg timeout) const {
  return BlockingRead<HistoryPage>(core_, tenure::ReadHistory{std::move(query)}, timeout);
}
void Admin::ReadHistory(HistoryQuery query, DurationArg timeout, ReadDone<HistoryPage> done) const {
  Read<HistoryPage>(core_, tenure::ReadHistory{std::move(query)}, timeout, std::move(done));
}

absl::StatusOr<HistorySettings> Admin::SetHistory(HistorySettings settings,
                                                  DurationArg timeout) const {
  return BlockingRead<HistorySettings>(core_, tenure::SetHistory{std::move(settings)}, timeout);
}
void Admin::SetHistory(HistorySettings settings, DurationArg timeout,
                       ReadDone<HistorySettings> done) const {
  Read<HistorySettings>(core_, tenure::SetHistory{std::move(settings)}, timeout, std::move(done));
}

absl::StatusOr<HistorySettings> Admin::ChangeHistory(HistoryChange change,
                                                     DurationArg timeout) const {
  return BlockingRead<HistorySettings>(core_, CommandFor(std::move(change)), timeout);
}
void Admin::ChangeHistory(HistoryChange change, DurationArg timeout,
                          ReadDone<HistorySettings> done) const {
  Read<HistorySettings>(core_, CommandFor(std::move(change)), timeout, std::move(done));
}

}  // namespace tenure
