// The Client for Tenure. bench/against.sh also compiles this file with the headers of an earlier
// commit.
#include <chrono>
#include <cstddef>
#include <latch>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "bench/load/client.h"
#include "tenure/grpc/process.h"
#include "tenure/kept_locks.h"
#include "tenure/replica.h"
#include "tenure/tenure.h"

namespace tenure::bench {
namespace {

void RequireOk(const absl::Status& status) {
  if (!status.ok()) Fail(status.ToString());
}

// Keeps one lock cycle in flight. A coordinator runs one callback at a time.
struct Chain {
  void Lock() {
    mutex.Lock({}, [this](absl::StatusOr<LockGuard> granted) {
      RequireOk(granted.status());
      guard = *std::move(granted);
      guard.Unlock(absl::Seconds(5), [this](const absl::Status& status) {
        RequireOk(status);
        again(index) ? Lock() : running.count_down();
      });
    });
  }

  Mutex mutex;
  std::size_t index;
  const Client::Again& again;
  std::latch& running;
  LockGuard guard = {};
};

class TenureClient final : public Client {
 public:
  explicit TenureClient(Coordinator coordinator) : coordinator_(std::move(coordinator)) {}

  TenureClient(std::unique_ptr<Member> member, bool leads)
      : member_(std::move(member)), coordinator_(member_->coordinator()) {
    // Waits for a leader. The priority moves leadership to a member that must lead.
    while (true) {
      const absl::StatusOr<ClusterStatus> status = coordinator_.Status();
      if (leads) term_ = member_->leadership().term();
      if (status.ok() && !status->leader.name.empty() && (!leads || term_ != 0)) return;
      std::this_thread::sleep_for(std::chrono::milliseconds(20));
    }
  }

  Cycle OwnLock(const std::string& name) override {
    return [mutex = coordinator_.mutex(name)]() mutable {
      absl::StatusOr<LockGuard> guard = mutex.Lock();
      RequireOk(guard.status());
      RequireOk(guard->Unlock());
    };
  }

  Cycle DroppedLock(const std::string& name) override {
    return [mutex = coordinator_.mutex(name)]() mutable { RequireOk(mutex.Lock().status()); };
  }

  NamedCycle AnyLock(std::chrono::milliseconds keep) override {
    if (keep.count() == 0)
      return
          [this](const std::string& name) { RequireOk(coordinator_.mutex(name).Lock().status()); };
    const KeptLocks locks(coordinator_, {.keep = absl::FromChrono(keep)});
    return [locks](const std::string& name) {
      absl::StatusOr<LockGuard> guard = locks.Lock(name);
      RequireOk(guard.status());
      locks.Keep(*std::move(guard));
    };
  }

  void Execute(const std::string& key) override {
    bool ran = false;
    const auto operation = [&ran](Attempt&) -> absl::StatusOr<std::string> {
      ran = true;
      return kOutcome;
    };
    RequireOk(
        store_.Execute(key, "request", operation, {.retention = absl::Milliseconds(kRetentionMs)})
            .status());
    if (!ran) Fail("Tenure already had " + key);
  }

  void RunChains(const std::vector<std::string>& names, const Again& again) override {
    std::latch running(std::ssize(names));
    std::vector<Chain> chains;
    for (const std::string& name : names)
      chains.push_back({coordinator_.mutex(name), chains.size(), again, running});
    for (Chain& chain : chains) chain.Lock();
    running.wait();
  }

  void CheckUnchanged() override {
    if (term_ != 0 && member_->leadership().term() != term_)
      Fail("the member did not lead during the whole measurement");
  }

 private:
  const std::unique_ptr<Member> member_;
  Coordinator coordinator_;
  IdempotencyStore store_ = coordinator_.idempotency("bench");
  Term term_ = 0;  // the term in which the member must lead; 0: it need not lead
};

}  // namespace

std::unique_ptr<Client> NewTenureClient(const std::string& uri) {
  grpc::SilenceGrpc();
  absl::StatusOr<Coordinator> coordinator = Open(uri);
  RequireOk(coordinator.status());
  return std::make_unique<TenureClient>(*std::move(coordinator));
}

std::unique_ptr<Client> NewTenureClient(const EmbeddedMember& member) {
  grpc::SilenceGrpc();
  MemberOptions options{.id = member.id,
                        .cluster = member.cluster,
                        .data = member.data,
                        .assert_new = true,
                        .priority = member.leads ? 1u : 0u};
  options.listen = member.listen;
  options.secret_file = member.secret_file;
  if (!member.certificates.empty()) {
    options.tls_cert = member.certificates + "/" + member.id + ".pem";
    options.tls_key = member.certificates + "/" + member.id + ".key";
    options.tls_ca = member.certificates + "/ca.pem";
    options.require_tls = true;
  }
  if (member.transport == "grpc") options.transport = TransportKind::kGrpc;
  if (member.transport == "http2") options.transport = TransportKind::kHttp2;
  if (member.replica) {
    static const absl::StatusOr<Replica> replica =
        StartReplica({.member = std::move(options), .read_environment = false});
    RequireOk(replica.status());
    return std::make_unique<TenureClient>(replica->coordinator());
  }
  absl::StatusOr<std::unique_ptr<Member>> started = StartMember(std::move(options));
  RequireOk(started.status());
  return std::make_unique<TenureClient>(*std::move(started), member.leads);
}

}  // namespace tenure::bench
