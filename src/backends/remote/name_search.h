// Finds the cluster behind a name that resolves to many replicas, as in dns://shop-peers:7400
// (README.md, A name with many addresses).
#ifndef TENURE_BACKENDS_REMOTE_NAME_SEARCH_H_
#define TENURE_BACKENDS_REMOTE_NAME_SEARCH_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backends/remote/member_connection.h"
#include "backends/remote/remote_backend.h"
#include "tenure/condition.h"
#include "tenure/link.h"
#include "tenure/loop.h"

namespace tenure::backends {

// What each address has answered to a greeting.
using Greetings = std::map<std::string, absl::StatusOr<ClusterView>>;

struct NameVerdict {
  std::optional<ClusterView> chosen = {};  // of the only cluster that has a leader
  Condition why_not = {};
  ClusterId seen = {};        // a cluster that has answered, but was not chosen
  absl::Status refusal = {};  // set if each address refuses this client
};

// Pure. `greetings` is not empty.
NameVerdict JudgeGreetings(const std::string& name, const Greetings& greetings);

// Use it only on its Loop.
class NameSearch final : private MemberConnection::Owner {
 public:
  // `on_verdict` runs from a timer, after each round.
  NameSearch(Loop* loop, const LinkFactory* links, std::string name, NameOptions::LookUp look_up,
             std::uint64_t seed, absl::AnyInvocable<void(NameVerdict)> on_verdict);

  const std::string& name() const { return name_; }
  // Begins a round that greets all addresses, unless one is under way or has just ended. After such
  // a pause, `retry` runs.
  void BeginRound(absl::AnyInvocable<void() &&> retry);
  // The rounds also greet this address.
  void Include(const std::string& address) { included_ = address; }
  void EndRound();
  // Another one of the name's addresses at each call. The name itself while none is known.
  std::string NextAddress();
  void Stop();

 private:
  void OnGreeted(MemberConnection& connection) override;
  void OnMessage(MemberConnection&, ServerMessage, const MemberConnection::Signals&) override {}
  void OnClosed(MemberConnection& connection, absl::Status why) override;

  void LookUp();
  void OnAddresses(absl::StatusOr<std::vector<std::string>> addresses);
  void Greet(const std::string& address);
  void Record(std::string address, absl::StatusOr<ClusterView> answer);
  void Conclude();

  Loop& loop_;
  const LinkFactory& links_;
  const std::string name_;
  NameOptions::LookUp look_up_;
  absl::AnyInvocable<void(NameVerdict)> on_verdict_;

  std::vector<std::string> addresses_;  // sorted
  absl::Status lookup_error_;
  bool looks_up_ = false;
  std::uint64_t turn_;
  std::string included_;

  enum class Round : std::uint8_t { kNone, kAwaitsAddresses, kGreets } round_ = Round::kNone;
  std::map<std::string, std::unique_ptr<MemberConnection>> unanswered_;  // by address
  Greetings greetings_;
  Instant last_dial_;
  Instant next_round_at_;
  TimerHandle timer_;
};

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_NAME_SEARCH_H_
