// The delays between the hosts of a run. They show which clients have a way to the leader.
#ifndef TENURE_TESTS_SIM_LINKS_TOPOLOGY_H_
#define TENURE_TESTS_SIM_LINKS_TOPOLOGY_H_

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "tenure/testing/network.h"

namespace tenure::sim::links {

// Each host has a client. The first hosts have a member too.
using Host = std::size_t;

inline std::string NameOf(Host host) { return absl::StrCat("h", host); }
inline std::string MemberAddressOf(Host host) { return NameOf(host) + ":1"; }

class Topology {
 public:
  Topology(std::size_t members, std::size_t hosts)
      : members_(members), delays_(hosts, std::vector<absl::Duration>(hosts)) {}

  // Slows one direction down. An infinite delay breaks it.
  void Delay(Host from, Host to, absl::Duration delay) {
    if (from != to) delays_[from][to] += delay;
  }

  absl::Duration RoundTrip(Host a, Host b) const { return delays_[a][b] + delays_[b][a]; }

  bool HasFastQuorum(Host leader) const {
    std::size_t fast = 0;
    for (Host member = 0; member < members_; ++member) {
      if (RoundTrip(leader, member) == absl::ZeroDuration()) ++fast;
    }
    return 2 * fast > members_;
  }

  // The shortest round trip from `client` to `leader`, through at most one member.
  absl::Duration BestWay(Host client, Host leader) const {
    absl::Duration best = absl::InfiniteDuration();
    for (Host member = 0; member < members_; ++member) {
      best = std::min(best, RoundTrip(client, member) + RoundTrip(member, leader));
    }
    return best;
  }

  void ApplyTo(for_testing::VirtualNetwork& network) const {
    for (Host from = 0; from < delays_.size(); ++from) {
      for (Host to = 0; to < delays_.size(); ++to) {
        Apply(network, MemberAddressOf(from), MemberAddressOf(to), delays_[from][to]);
        Apply(network, NameOf(from), MemberAddressOf(to), delays_[from][to]);
        Apply(network, MemberAddressOf(from), NameOf(to), delays_[from][to]);
      }
    }
  }

 private:
  static void Apply(for_testing::VirtualNetwork& network, const std::string& from,
                    const std::string& to, absl::Duration delay) {
    const bool up = delay != absl::InfiniteDuration();
    network.SetLink(from, to, up);
    if (!up) return;
    for_testing::LinkOptions options;
    options.latency_min += delay;
    options.latency_max += delay;
    network.SetLinkOptions(from, to, options);
  }

  std::size_t members_;
  std::vector<std::vector<absl::Duration>> delays_;  // by sender, then by receiver
};

}  // namespace tenure::sim::links

#endif  // TENURE_TESTS_SIM_LINKS_TOPOLOGY_H_
