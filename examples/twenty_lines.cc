// A short tour of the API: prints a page under a lock, leads an election, and charges an order
// once.
//
//   TENURE_CLUSTER=memory: twenty_lines
//   TENURE_CLUSTER=tenure://127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403 twenty_lines
#include <cstdio>

#include "tenure/replica.h"

namespace {

tenure::FencingGate gate;  // belongs to the printer; refuses tokens below the highest seen

absl::Status PrintPage(tenure::Revision token) {
  absl::Status admitted = gate.Admit(token);
  if (admitted.ok()) std::printf("printed a page\n");
  return admitted;
}

bool ScheduleOneRound(tenure::Revision /*term*/) {
  static int round = 0;
  std::printf("scheduled round %d of 3\n", ++round);
  return round == 3;
}

// This runs again if the process dies before the outcome is stored. So real code passes `key` to
// the payment provider as its idempotency key (docs/use/idempotency.md).
absl::StatusOr<std::string> Charge(const std::string& order, const std::string& key) {
  std::printf("charged %s with the key %s\n", order.c_str(), key.c_str());
  return "receipt for " + order;
}

absl::Status Work(const std::string& order) {
  absl::StatusOr<tenure::Replica> replica = tenure::StartReplica();
  if (!replica.ok()) return replica.status();
  tenure::Coordinator coordinator = replica->coordinator();

  // A lock. The printer refuses a client with an outdated token.
  absl::StatusOr<tenure::LockGuard> guard =
      coordinator.mutex("printer/3").Lock({.wait = absl::Seconds(5)});
  if (!guard.ok()) return guard.status();  // "... printer/3 was held by host-3:71 ..."
  if (absl::Status s = PrintPage(guard->token()); !s.ok()) return s;

  // An election. Valid() asks this machine's clocks, not the network.
  absl::StatusOr<tenure::Leadership> lead =
      coordinator.election("scheduler").Campaign({.value = "host-7:9000"});
  if (!lead.ok()) return lead.status();
  while (lead->Valid() && !ScheduleOneRound(lead->term())) continue;

  // An operation with one outcome: every retry gets the same answer.
  absl::StatusOr<std::string> receipt = coordinator.idempotency("orders").Execute(
      order, tenure::Fingerprint("10 EUR"),
      [&](tenure::Attempt& attempt) { return Charge(attempt.key(), attempt.unique_key()); });
  if (!receipt.ok()) return receipt.status();
  std::printf("%s\n", receipt->c_str());
  return replica->Shutdown();  // releases the lock and the leadership
}

}  // namespace

int main() {
  const absl::Status status = Work("order 4711");
  if (!status.ok()) std::fprintf(stderr, "%s\n", status.ToString().c_str());
  return status.ok() ? 0 : 1;
}
