// What the classes of this folder share. They do no I/O and read no clock, except through their
// host.
#ifndef TENURE_MEMBER_BOOTSTRAP_BOOTSTRAP_CONTEXT_H_
#define TENURE_MEMBER_BOOTSTRAP_BOOTSTRAP_CONTEXT_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "base/require.h"
#include "member/life_cycle.h"
#include "member/log_sinks.h"
#include "raft/prng.h"
#include "tenure/raft_types.h"
#include "tenure/transport.h"
#include "tenure/types.h"

namespace tenure::member {

struct BootstrapOptions {
  MemberId self;
  std::vector<Peer> members;  // the static list, including this member, sorted by name
  std::uint64_t config_digest = 0;
  bool assert_new = false;
  bool existing_cluster = false;
  bool form_on_order = false;
  bool volunteers = false;                                       // as in MemberView
  Term floor_term = 0;                                           // for Hello
  raft::Server::Medium medium = raft::Server::Medium::kUnknown;  // of this member
  std::uint64_t seed = 0;
  std::uint64_t questions_from = 0;  // the numbers of questions count up from here
  // The unit of all retry delays and timeouts here. It should cover a few round trips.
  absl::Duration step = absl::Milliseconds(100);
  // The newest machine version of this program.
  std::uint32_t machine_version = 0;
  std::uint32_t machine_version_hold = 0;  // as in MemberOptions
  // Makes the payload of entry 1. `all_new`: every voter asserts (--new) that no lock holder of an
  // earlier cluster is alive. `machine_version`: the newest version that all voters support.
  absl::AnyInvocable<absl::StatusOr<std::string>(bool all_new, std::uint32_t machine_version) const>
      make_genesis;
  // Whether this member's state machine can start from that payload.
  absl::AnyInvocable<absl::Status(absl::string_view genesis) const> check_genesis;
};

// The lower of two machine versions, where 0 is no bound.
inline std::uint32_t LowerVersion(std::uint32_t a, std::uint32_t b) {
  return a == 0 || b == 0 ? std::max(a, b) : std::min(a, b);
}

// The last entry of a log. The greater of two is more up-to-date (Ongaro's dissertation, 3.6.1).
struct LogEnd {
  Term term = 0;
  Index index = 0;

  static LogEnd Of(const Hello& says) { return {says.last_term, says.last_index}; }
  static LogEnd Of(const HeardLog& heard) { return {heard.last_term, heard.last_index}; }
  friend auto operator<=>(const LogEnd&, const LogEnd&) = default;
};

// What a member tells others of itself, beside its options.
struct OwnState {
  LogEnd log_end = {};
  bool led = false;             // it knows a leader
  bool holds_commands = false;  // MemberView::HoldsCommands()
  bool abstains = false;
  bool recovers = false;  // an operator has asked to recover from its data
  bool restored_and_waiting = false;
  std::uint32_t required_version = 0;    // the lowest machine version with which another may join
  std::uint64_t permissions_digest = 0;  // 0: no rule file
  StorageStatus storage = {};
  std::vector<std::string> unlinked = {};  // as in Hello
};

class BootstrapHost {
 public:
  virtual Instant Now() const = 0;
  virtual const LifeCycle& life() const = 0;
  virtual OwnState DescribeSelf() const = 0;
  virtual std::optional<Condition> WhyRecoveryIsNeeded() const = 0;

  // Whether that incarnation is the leader that this member hears, or a follower that answers it.
  virtual bool IsInContactWith(const MemberId& id) const = 0;
  virtual void Log(LogLevel level, absl::string_view line,
                   std::vector<LogRecord::Field> fields) const = 0;
  virtual void SendToPeer(Envelope&& envelope) = 0;
  virtual void SendBack(const Envelope& /*envelope*/) {}  // as in Transport
  // PeerDirectory::introduced() has grown, so the transport needs the new address.
  virtual void OnIntroduced() = 0;
  // Whether this free member may follow an invitation of that cluster (rule 12).
  virtual bool MayJoin(const ClusterId& /*cluster*/) const { return true; }

 protected:
  ~BootstrapHost() = default;
};

class BootstrapContext {
 public:
  BootstrapContext(BootstrapHost* host, BootstrapOptions options)
      : host_(*host), options_(std::move(options)), prng_(options_.seed) {
    const auto own = std::ranges::find(options_.members, options_.self.name, &Peer::name);
    Require(own != options_.members.end(), "a member is in its own list");
    address_ = own->address;
  }

  BootstrapHost& host() const { return host_; }
  const BootstrapOptions& options() const { return options_; }
  const MemberId& self() const { return options_.self; }
  const std::string& address() const { return address_; }  // its own, in its static list
  const ClusterId& cluster() const { return host_.life().cluster(); }
  bool has_cluster() const { return host_.life().has_cluster(); }
  Instant Now() const { return host_.Now(); }

  // Incarnation 0 in `to` means any incarnation of that name.
  void Send(MemberId to, Handshake body) {
    host_.SendToPeer({cluster(), self(), std::move(to), std::move(body)});
  }

  std::int64_t StepsNs(int steps) const { return steps * absl::ToInt64Nanoseconds(options_.step); }
  // Whether a Hello, a question or an answer from `then` still counts.
  bool IsRecent(Instant then, Instant now) const {
    constexpr int kRecentSteps = 40;
    return now.HolderElapsedNs(then) <= StepsNs(kRecentSteps);
  }
  // A random time in this range from now.
  Instant After(int least_steps, int most_steps) {
    const auto spread_ns = static_cast<std::uint64_t>(StepsNs(most_steps - least_steps));
    return Now().PlusNs(StepsNs(least_steps) +
                        static_cast<std::int64_t>(prng_.Below(spread_ns + 1)));
  }
  ClusterId NewClusterId() {
    const std::uint64_t high = prng_.Next();
    return {high, prng_.Next() | 1};
  }

 private:
  BootstrapHost& host_;
  const BootstrapOptions options_;
  std::string address_;
  raft::Prng prng_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_BOOTSTRAP_BOOTSTRAP_CONTEXT_H_
