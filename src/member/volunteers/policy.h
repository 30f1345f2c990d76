// Chooses the voters among replicas that come and go (README.md, The policy). Pure. A wrong choice
// can stop the cluster or lose its state, but cannot give a lock two holders.
#ifndef TENURE_MEMBER_VOLUNTEERS_POLICY_H_
#define TENURE_MEMBER_VOLUNTEERS_POLICY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"

namespace tenure::member::policy {

// For a silent member, and for a successor to appear.
inline constexpr absl::Duration kPatience = absl::Seconds(3);
// A new leader has heard each replica after this time.
inline constexpr absl::Duration kListening = absl::Milliseconds(1500);
// A voter that must stop within this time waits for no successor.
inline constexpr absl::Duration kLastCall = absl::Seconds(5);
// A replica that has run this long is unlikely to be a build that crashes at once.
inline constexpr absl::Duration kProven = absl::Seconds(10);

struct Shutdown {
  absl::Duration spent = {};
  absl::Duration left = {};
};

// All incarnations of one name.
struct Member {
  enum class Role : std::uint8_t { kInvited, kLearner, kVoter };

  std::string name;
  Role role = Role::kVoter;
  std::string place = {};  // empty: unknown
  bool leads = false;
  // A learner has caught up, or a voter could take leadership over.
  bool is_ready = true;
  absl::Duration silent_for = {};
  std::optional<Shutdown> shutdown = {};

  bool votes() const { return role == Role::kVoter; }
  bool is_gone() const { return silent_for >= kPatience; }
  bool stays() const { return !is_gone() && !shutdown.has_value(); }
};

// A running replica that is no member, and could become one.
struct Volunteer {
  std::string name;
  std::string place = {};
  absl::Duration uptime = {};
  int failures = 0;  // this leader's invitations that came to nothing
};

struct Facts {
  std::vector<Member> members;  // one of them leads
  std::vector<Volunteer> volunteers = {};
  int voters_wanted = 3;
  absl::Duration led_for = absl::InfiniteDuration();
  bool may_transfer = true;  // an election would succeed now
};

// At most one of `transfer_to`, `invite` and the two lists is set. The lists are one joint change.
struct Change {
  std::vector<std::string> promote = {};
  std::vector<std::string> remove = {};  // never the leader
  std::string transfer_to = {};
  std::string invite = {};

  friend bool operator==(const Change&, const Change&) = default;
};

Change NextChange(const Facts& facts);

}  // namespace tenure::member::policy

#endif  // TENURE_MEMBER_VOLUNTEERS_POLICY_H_
