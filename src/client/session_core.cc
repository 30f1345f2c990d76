// SessionCore: opening, closing and accessors.
#include "client/session_core.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/describe.h"
#include "tenure/errors.h"

namespace tenure::client_internal {
namespace {

std::string DefaultLabel() {
  char host[256] = {};
  if (gethostname(host, sizeof(host) - 1) != 0) host[0] = '\0';
  return absl::StrCat(host[0] == '\0' ? "host" : host, ":", getpid());
}

SessionOptions WithDefaults(SessionOptions options) {
  if (options.label.empty()) options.label = DefaultLabel();
  // A drift above 0.5 would leave almost no lease. Such a clock is unusable.
  options.clock_drift_max = std::clamp(options.clock_drift_max, 0.0, 0.5);
  return options;
}

// Passes the backend's events to the session, without keeping the session alive.
class Sink final : public EventSink {
 public:
  Sink(std::weak_ptr<SessionCore> core, InstanceKey key) : core_(std::move(core)), key_(key) {}
  void OnEvent(SessionEvent event) override {
    if (const SessionPtr core = core_.lock()) core->OnEvent(std::move(event));
  }
  InstanceKey key() const override { return key_; }

 private:
  const std::weak_ptr<SessionCore> core_;
  const InstanceKey key_;
};

}  // namespace

SessionCore::SessionCore(std::shared_ptr<Backend> backend, std::shared_ptr<SessionGroup> group,
                         SessionOptions options, InstanceKey key)
    : backend_(std::move(backend)),
      group_(std::move(group)),
      options_(WithDefaults(std::move(options))),
      key_(key),
      lease_(options_.clock_drift_max) {}

SessionCore::~SessionCore() {
  if (open_done_) std::move(open_done_)(absl::CancelledError("closed while it was being opened"));
  if (id() == 0 || !usable()) return;
  const absl::Status over = absl::FailedPreconditionError("the session was closed");
  const bool lost = LeavesDelay();
  SetState(SessionState::kClosed);
  backend_->Unlisten(id());
  // No mutex is needed: no other reference exists, so no new call can start.
  const std::vector<Ended> calls = TakeCalls();
  if (!lost) {
    SendClose(*backend_, id(), key_, absl::Nanoseconds(lease_.ttl_ns()),
              [](absl::StatusOr<Reply>) {});
  }
  for (const auto& [call, told] : calls) call->End(nullptr, call->Over(over), told);
}

// ---- Opening

void SessionCore::Open(OpenDone done) {
  if (options_.ttl <= absl::ZeroDuration() || options_.ttl == absl::InfiniteDuration()) {
    return std::move(done)(absl::InvalidArgumentError(absl::StrCat(
        "a session's TTL must be positive and finite, not ", absl::FormatDuration(options_.ttl))));
  }
  const absl::Duration timeout = std::max(options_.open_timeout, absl::Milliseconds(1));
  {
    const std::lock_guard lock(mutex_);
    open_done_ = std::move(done);
    // The lease counts from now, even if the backend has to resend the command.
    open_sent_ = loop().Now();
    open_deadline_ = open_sent_ + timeout;
  }
  Command command;
  command.key = key_;
  command.operation = OpenSession{absl::ToInt64Nanoseconds(options_.ttl), options_.label};
  backend_->Call(
      std::move(command), {.timeout = timeout, .insist = true, .wanted = weak_from_this()},
      [weak = weak_from_this(), backend = std::weak_ptr<Backend>(backend_),
       key = key_](absl::StatusOr<Reply> answer) {
        if (const SessionPtr self = weak.lock()) {
          return self->OnOpenAnswer(std::move(answer));
        }
        // The SessionCore is gone. Close the session if the cluster opened it.
        const SessionOpened* opened =
            answer.ok() ? std::get_if<SessionOpened>(&answer->result) : nullptr;
        const std::shared_ptr<Backend> alive = opened != nullptr ? backend.lock() : nullptr;
        if (alive != nullptr) {
          SendClose(*alive, opened->session, key, absl::Nanoseconds(opened->ttl_ns),
                    [](absl::StatusOr<Reply>) {});
        }
      });
}

void SessionCore::OnOpenAnswer(absl::StatusOr<Reply> answer) {
  if (answer.ok()) {
    const SessionOpened* opened = std::get_if<SessionOpened>(&answer->result);
    return opened != nullptr ? OnOpened(*opened) : FinishOpening(RefusalStatus(*answer));
  }
  const absl::Status& why = answer.status();
  if (KindOf(why) == ErrorKind::kRefused) return FinishOpening(why);
  const std::string message =
      absl::StrCat("no session was opened within ", absl::FormatDuration(options_.open_timeout),
                   " (", why.message(), ")");
  if (!absl::IsResourceExhausted(why)) return FinishOpening(absl::UnavailableError(message));
  FinishOpening(WithRetryAfter(absl::ResourceExhaustedError(message), RetryAfter(why)));
}

void SessionCore::OnOpened(const SessionOpened& opened) {
  std::unique_lock<AdaptiveMutex> lock(mutex_);
  if (id() != 0) return;
  lease_.Begin(open_sent_, opened.ttl_ns);
  answer_ns_.store(loop().Now().HolderElapsedNs(open_sent_), std::memory_order_relaxed);
  id_.store(opened.session, std::memory_order_release);
  lock.unlock();
  backend_->Listen(opened.session, 0, std::make_shared<Sink>(weak_from_this(), key_));
  lock.lock();
  const Instant now = loop().Now();
  if (!now.Reached(lease_.next_attempt())) {
    lock.unlock();
    return FinishOpening(absl::OkStatus());
  }
  // Opening took so long that a renewal is already due. No caller has the session yet, so it holds
  // nothing, and a renewal may safely restart even an expired lease.
  SendRenewal(std::move(lock));
}

void SessionCore::FinishOpening(absl::Status status) {
  OpenDone done;
  {
    const std::lock_guard lock(mutex_);
    done = std::exchange(open_done_, nullptr);
    if (status.ok()) ArmTimer();  // the timer now also watches the lease's deadline
  }
  if (!done) return;
  if (status.ok()) return std::move(done)(shared_from_this());
  std::move(done)(std::move(status));
}

// ---- Closing

void SessionCore::SendClose(Backend& backend, SessionId id, InstanceKey key, absl::Duration timeout,
                            Backend::Done done) {
  Command command;
  command.session = id;
  command.key = key;
  command.operation = CloseSession{};
  backend.Call(std::move(command), {.timeout = timeout, .retry = true}, std::move(done));
}

void SessionCore::Close(absl::Duration timeout, StatusDone done) {
  const SessionPtr alive = shared_from_this();  // a callback that ends here may own the last handle
  if (Locked([this] { return LeavesDelay(); })) {  // the expiry timer may not have fired yet
    End(SessionState::kExpired, status(), /*told=*/false);
  }
  // Pending releases stay alive until the close is answered. After a reconnect the backend then
  // resends them before the close, so observers see a release and not a loss.
  std::vector<CallPtr> giving_back;
  Locked([&] {
    calls_.ForEach([&](const CallPtr& call) {
      if (call->frees_) giving_back.push_back(call);
    });
  });
  if (!End(SessionState::kClosed, absl::FailedPreconditionError("the session was closed"),
           /*told=*/false)) {
    if (state_.load() == SessionState::kClosed) return std::move(done)(absl::OkStatus());
    return std::move(done)(absl::NotFoundError("the session was lost before it was closed"));
  }
  SendClose(*backend_, id(), key_, timeout,
            [done = std::move(done), weak = weak_from_this(),
             giving_back = std::move(giving_back)](absl::StatusOr<Reply> answer) mutable {
              if (answer.ok()) {
                if (std::holds_alternative<SessionClosed>(answer->result)) {
                  return std::move(done)(absl::OkStatus());
                }
                return std::move(done)(absl::NotFoundError(
                    absl::StrCat("the session had ended before it was closed: ", answer->message)));
              }
              // Retry once in the background. If that fails too, the session expires.
              const SessionPtr self = weak.lock();
              if (self != nullptr && KindOf(answer.status()) != ErrorKind::kRefused) {
                SendClose(*self->backend_, self->id(), self->key_,
                          absl::Nanoseconds(self->lease_.ttl_ns()), [](absl::StatusOr<Reply>) {});
              }
              std::move(done)(answer.status());
            });
}

// ---- Accessors

SessionState SessionCore::state() const {
  const SessionState state = state_.load(std::memory_order_acquire);
  if (state > SessionState::kJeopardy || Valid()) return state;
  return SessionState::kExpired;
}

// Valid() and OnRenewalAnswer() both read the clocks under the mutex. So once a caller has seen the
// lease expired, every later renewal answer sees that too. Valid() never becomes true again.
bool SessionCore::Valid() const {
  return usable() && Locked([this] { return !lease_.Over(loop().Now()); });
}

absl::Status SessionCore::status() const {
  return InForkedChild() ? ForkedStatus() : Locked([this] { return WhyOver(); });
}

absl::Duration SessionCore::remaining() const {
  if (!usable()) return absl::ZeroDuration();
  return Locked([this] { return absl::Nanoseconds(lease_.RemainingNs(loop().Now())); });
}

absl::Duration SessionCore::ttl() const {
  return Locked([this] { return absl::Nanoseconds(lease_.ttl_ns()); });
}

void SessionCore::Watch(Watcher watcher) {
  Locked([&] { watchers_.push_back(std::make_shared<Watcher>(std::move(watcher))); });
}

}  // namespace tenure::client_internal
