#include "tenure/shared_value.h"

#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "client/core/handle_core.h"
#include "client/core/observer_core.h"
#include "tenure/errors.h"

namespace tenure {
namespace {

using client_internal::HandleCore;
using RevisionDone = absl::AnyInvocable<void(absl::StatusOr<Revision>) &&>;

void StartWrite(const HandleCore& core, WriteValue write, WriteOptions options, RevisionDone done) {
  if (core.RefusesValues(done)) return;
  // An empty hold must not pass for a write without that condition.
  if (options.if_held.has_value() && options.if_held->token == 0) {
    return core.callbacks().Refuse(std::move(done),
                                   WithOwnershipLost(absl::FailedPreconditionError(absl::StrCat(
                                       "nothing was written to '", core.name(),
                                       "', because the guard of `if_held` is empty or released"))));
  }
  write.name = core.name();
  write.compares_revision = options.if_revision.has_value();
  write.if_revision = options.if_revision.value_or(0);
  write.if_held = std::move(options.if_held).value_or(Hold());
  auto notify = [reopens = !core.HasOwnSession(), done = std::move(done)](
                    const client_internal::SessionPtr& /*session*/,
                    const client_internal::Call& call,
                    const absl::StatusOr<Reply>& answer) mutable {
    if (call.record != nullptr) call.record->EndBefore(done);
    // The implicit session's loss says nothing about `if_held`, and a retry gets a new session.
    if (reopens && IsOwnershipLost(answer.status()) && call.SessionIsOver())
      return std::move(done)(absl::UnavailableError(answer.status().message()));
    if (!answer.ok()) return std::move(done)(answer.status());
    const auto* const written = std::get_if<ValueWritten>(&answer->result);
    if (written == nullptr) return std::move(done)(client_internal::RefusalStatus(*answer));
    std::move(done)(written->revision);
  };
  core.Start(client_internal::NewCall(std::move(write), options.timeout, std::move(notify)));
}

using ListDone = absl::AnyInvocable<void(absl::StatusOr<ValueList>) &&>;

// A read could overtake the session's unanswered write of its value. It would then show the old
// value, although the write is about to take effect.
void ReadAfterWrite(client_internal::SessionCore& session, Operation read, absl::Duration timeout,
                    std::shared_ptr<client_internal::CallRecord> record, ListDone done) {
  auto notify = [weak_backend = std::weak_ptr(session.shared_backend()),
                 weak_group = session.group()->weak_from_this(),
                 done = std::move(done)](const client_internal::SessionPtr& /*session*/,
                                         const client_internal::Call& call,
                                         const absl::StatusOr<Reply>& answer) mutable {
    // After the session's end, no answer to the write will come.
    if (!answer.ok() && !call.SessionIsOver()) return std::move(done)(answer.status());
    const std::shared_ptr<Backend> backend = weak_backend.lock();
    const auto group = weak_group.lock();
    if (backend == nullptr || group == nullptr)
      return std::move(done)(client_internal::ShutDownStatus());
    if (call.record != nullptr) call.record->MoveTo(client_internal::Place::kWay);
    client_internal::Read(*backend, *group, call.operation(),
                          call.TimeUntilDeadline(backend->loop().Now()), std::move(done));
  };
  const auto call = client_internal::NewCall(std::move(read), timeout, std::move(notify));
  call->record = std::move(record);
  session.Start(call);
}

}  // namespace

SharedValue::SharedValue(std::shared_ptr<HandleCore> core) : core_(std::move(core)) {}

const std::string& SharedValue::name() const { return HandleCore::Of(core_)->name(); }

absl::StatusOr<StoredValue> SharedValue::Get(DurationArg timeout) const {
  return client_internal::Await<StoredValue>(core_,
                                             [&](auto done) { Get(timeout, std::move(done)); });
}
void SharedValue::Get(DurationArg timeout,
                      absl::AnyInvocable<void(absl::StatusOr<StoredValue>) &&> done) const {
  if (HandleCore::Of(core_)->RefusesValues(done)) return;
  ListDone on_list = [name = name(),
                      done = std::move(done)](absl::StatusOr<ValueList> found) mutable {
    if (!found.ok()) return std::move(done)(found.status());
    if (found->values.empty()) return std::move(done)(StoredValue{.name = std::move(name)});
    std::move(done)(std::move(found->values.front()));
  };
  Operation read = ReadValues{name()};
  auto record = core_->WatchRead(read, on_list);
  if (const auto session = core_->SessionIfOpen(); session != nullptr && session->IsBlocked(read))
    return ReadAfterWrite(*session, std::move(read), timeout, std::move(record),
                          std::move(on_list));
  client_internal::Read(*core_, std::move(read), timeout, std::move(on_list));
}

absl::StatusOr<Revision> SharedValue::Set(TextArg bytes, WriteOptions options) const {
  return client_internal::Await<Revision>(
      core_, [&](auto done) { Set(bytes, std::move(options), std::move(done)); });
}
void SharedValue::Set(TextArg bytes, WriteOptions options, RevisionDone done) const {
  StartWrite(*HandleCore::Of(core_), {.bytes = std::string(bytes)}, std::move(options),
             std::move(done));
}

absl::Status SharedValue::Erase(WriteOptions options) const {
  return client_internal::Await<void>(
      core_, [&](auto done) { Erase(std::move(options), std::move(done)); });
}
void SharedValue::Erase(WriteOptions options, client_internal::StatusDone done) const {
  StartWrite(*HandleCore::Of(core_), {.erases = true}, std::move(options),
             [done = std::move(done)](const absl::StatusOr<Revision>& erased) mutable {
               std::move(done)(erased.status());
             });
}

Observer SharedValue::Observe(Revision after) const {
  return Observer(
      std::make_shared<client_internal::ObserverCore>(core_, ObjectKind::kValue, after));
}

}  // namespace tenure
