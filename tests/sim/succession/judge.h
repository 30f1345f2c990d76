// Demands one holder, one leadership(), and rising tokens and terms, across all clusters.
#ifndef TENURE_TESTS_SIM_SUCCESSION_JUDGE_H_
#define TENURE_TESTS_SIM_SUCCESSION_JUDGE_H_

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/succession/excuses.h"
#include "tests/sim/succession/scene.h"

namespace tenure::sim::succession {

inline std::string NameOf(const ClusterId& cluster) {
  return absl::StrFormat("%04x-%04x", cluster.high & 0xffff, cluster.low & 0xffff);
}

class Judge {
 public:
  struct Grant {
    std::string name;  // of the lock, election or partition
    std::string client;
    Revision token = 0;
    absl::Duration asked;  // the cluster granted it after this time
    std::function<bool()> valid;
    absl::Duration arrived = {};
  };
  struct Lead {
    std::string member;
    ClusterId cluster;
    Term term = 0;
  };

  explicit Judge(Scene& scene) : scene_(scene) {}

  // A guard never becomes valid again, so two holders always meet at the later one's grant.
  void Granted(Grant grant);
  // The members whose leadership().IsLeader() is true now.
  void Leading(const std::vector<Lead>& leads);
  // The revision of a leader. It tells which cluster gave a token.
  void Reached(const ClusterId& cluster, Revision revision) { revisions_[revision] = cluster; }
  // Judges the grants that conflict. Call it when all clusters so far have reported a revision.
  void Decide();

  // The token of the valid guard of `name`, or 0.
  Revision Holder(const std::string& name) const;
  bool AnyHolder() const;
  absl::Duration last_led() const { return last_led_; }

  Excuses excuses;

 private:
  struct Conflict {
    bool both_valid = false;  // otherwise the token fell
    std::size_t earlier = 0, later = 0;
    bool is_order_certain = true;  // otherwise it follows only from there being one holder
  };

  ClusterId ClusterOf(Revision token) const;
  void Report(const char* check, const char* excuse, const std::string& text, absl::Duration at);

  Scene& scene_;
  std::vector<Grant> grants_;
  std::vector<std::size_t> held_;  // the grants that may be valid
  Revision highest_ = 0;
  std::vector<Conflict> conflicts_;
  std::map<Revision, ClusterId> revisions_;
  std::map<ClusterId, Lead> latest_;
  absl::Duration last_led_;
  std::set<std::string> excused_;
};

}  // namespace tenure::sim::succession

#endif  // TENURE_TESTS_SIM_SUCCESSION_JUDGE_H_
