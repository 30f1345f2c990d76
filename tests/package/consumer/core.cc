// What a program can do with tenure::tenure alone: locks within one process, and members that reach
// each other in it.
#include <cstdio>
#include <memory>
#include <utility>

#include "tenure/backend.h"
#include "tenure/fencing.h"
#include "tenure/local.h"
#include "tenure/member.h"

namespace {

bool Failed(const char* what, const absl::Status& status) {
  if (!status.ok()) std::fprintf(stderr, "%s: %s\n", what, status.ToString().c_str());
  return !status.ok();
}

bool LocksExclude(tenure::Coordinator& coordinator) {
  absl::StatusOr<tenure::LockGuard> guard =
      coordinator.mutex("invoices/42").Lock({.wait = absl::Seconds(60)});
  if (Failed("Lock", guard.status())) return false;
  tenure::FencingGate gate;
  if (!guard->Valid() || Failed("Admit", gate.Admit(guard->token()))) return false;
  // Held: another session is refused.
  absl::StatusOr<tenure::Session> other = coordinator.OpenSession();
  if (Failed("OpenSession", other.status())) return false;
  if (other->mutex("invoices/42").TryLock().status().ok()) {
    std::fprintf(stderr, "the lock excludes nobody\n");
    return false;
  }
  return !Failed("Unlock", guard->Unlock());
}

// A user's own Backend and Loop. They have no type information if this file is compiled with
// -fno-rtti.
class Forwarding final : public tenure::Backend, private tenure::Loop {
 public:
  explicit Forwarding(std::shared_ptr<tenure::Backend> to) : to_(std::move(to)) {}

  void Call(tenure::Command command, tenure::CallOptions options, Done done) override {
    to_->Call(std::move(command), std::move(options), std::move(done));
  }
  void Listen(tenure::SessionId session, tenure::Revision after,
              std::shared_ptr<tenure::EventSink> sink) override {
    to_->Listen(session, after, std::move(sink));
  }
  void Unlisten(tenure::SessionId session) override { to_->Unlisten(session); }
  tenure::Loop& loop() override { return *this; }
  void Shutdown() override {}

 private:
  using Work = absl::AnyInvocable<void() &&>;

  tenure::Instant Now() override { return to_->loop().Now(); }
  tenure::TimerHandle At(tenure::Instant when, Work wake) override {
    return to_->loop().At(when, std::move(wake));
  }
  void Post(Work work) override { to_->loop().Post(std::move(work)); }
  void Defer(Work work) override { to_->loop().Defer(std::move(work)); }
  bool OnLoop() const override { return to_->loop().OnLoop(); }

  const std::shared_ptr<tenure::Backend> to_;
};

}  // namespace

int main() {
  absl::StatusOr<tenure::Coordinator> local = tenure::OpenLocal();
  if (Failed("OpenLocal", local.status()) || !LocksExclude(*local)) return 1;
  tenure::Coordinator forwarding(std::make_shared<Forwarding>(local->backend()));
  if (!LocksExclude(forwarding)) return 1;

  const std::unique_ptr<tenure::InProcessNetwork> network = tenure::NewInProcessNetwork();
  absl::StatusOr<std::unique_ptr<tenure::Member>> member =
      tenure::Member::Start({.id = "n1", .cluster = "n1=a:1", .assert_new = true},
                            network->NewTransport(), tenure::NewMemoryStorage());
  if (Failed("Member::Start", member.status())) return 1;
  tenure::Coordinator replicated = (*member)->coordinator();
  return LocksExclude(replicated) ? 0 : 1;
}
