#include "tests/sim/succession/judge.h"

#include <algorithm>
#include <utility>

namespace tenure::sim::succession {

void Judge::Granted(Grant grant) {
  scene_.marks.Visit("grant");
  grant.arrived = scene_.now();
  const bool valid = grant.valid();
  const std::size_t later = grants_.size();
  std::erase_if(held_, [this](std::size_t held) { return !grants_[held].valid(); });
  for (const std::size_t held : held_) {
    if (valid && grants_[held].name == grant.name) conflicts_.push_back({true, held, later});
  }
  // Two answers can overtake each other. So only these grants are certainly earlier.
  for (std::size_t i = 0; grant.token <= highest_ && i < later; ++i) {
    const Grant& other = grants_[i];
    if (other.token < grant.token) continue;
    const bool is_order_certain = other.arrived < grant.asked;
    if (is_order_certain || (valid && other.name == grant.name))
      conflicts_.push_back({false, i, later, is_order_certain});
  }
  highest_ = std::max(highest_, grant.token);
  held_.push_back(later);
  grants_.push_back(std::move(grant));
}

void Judge::Leading(const std::vector<Lead>& leads) {
  const auto report = [this](const char* check, const char* excuse, const Lead& a, const char* verb,
                             const Lead& b) {
    Report(check, excuse,
           absl::StrFormat("%s leads %s in term %d, %s %s in %s with term %d", a.member,
                           NameOf(a.cluster), a.term, verb, b.member, NameOf(b.cluster), b.term),
           scene_.now());
  };
  for (const Lead& lead : leads) {
    last_led_ = scene_.now();
    excuses.Leads(lead.cluster);
    if (const Lead& last = latest_[lead.cluster];
        last.term == lead.term && last.member == lead.member)
      continue;
    scene_.Say(absl::StrCat(lead.member, " leads ", NameOf(lead.cluster), " in term ", lead.term));
    for (const auto& [cluster, earlier] : latest_) {
      if (earlier.term >= lead.term)
        report("terms", excuses.ForOrder(cluster, lead.cluster), lead, "after", earlier);
    }
    latest_[lead.cluster] = lead;
  }
  for (std::size_t i = 0; i < leads.size(); ++i) {
    for (std::size_t j = 0; j < i; ++j) {
      report("leaders", excuses.ForClusters(leads[i].cluster, leads[j].cluster), leads[i], "beside",
             leads[j]);
    }
  }
}

void Judge::Decide() {
  for (const Conflict& conflict : std::exchange(conflicts_, {})) {
    const Grant& earlier = grants_[conflict.earlier];
    const Grant& later = grants_[conflict.later];
    const ClusterId a = ClusterOf(earlier.token), b = ClusterOf(later.token);
    // A paused client can get a grant that its cluster made before the next cluster began. Such a
    // grant only seems later, and what it really shows is two holders.
    const bool shows_two_holders =
        conflict.both_valid || (!conflict.is_order_certain && excuses.ForClusters(a, b) == nullptr);
    Report(conflict.both_valid ? "holders" : "tokens",
           shows_two_holders ? excuses.ForHolders(a, b) : excuses.ForOrder(a, b),
           absl::StrFormat("%s gets %s from %s with token %d, %s %s %s from %s with token %d",
                           later.client, later.name, NameOf(b), later.token,
                           conflict.both_valid ? "while" : "after",
                           earlier.client + (conflict.both_valid ? " holds" : " got"), earlier.name,
                           NameOf(a), earlier.token),
           later.arrived);
  }
}

Revision Judge::Holder(const std::string& name) const {
  for (const std::size_t held : held_) {
    if (grants_[held].name == name && grants_[held].valid()) return grants_[held].token;
  }
  return 0;
}

bool Judge::AnyHolder() const {
  return std::any_of(held_.begin(), held_.end(),
                     [this](std::size_t held) { return grants_[held].valid(); });
}

// Clusters begin 500,000 revisions apart for each second, and make a few thousand changes.
ClusterId Judge::ClusterOf(Revision token) const {
  const auto distance = [token](const auto& entry) {
    return std::max(entry.first, token) - std::min(entry.first, token);
  };
  return std::min_element(revisions_.begin(), revisions_.end(),
                          [&](const auto& a, const auto& b) { return distance(a) < distance(b); })
      ->second;
}

void Judge::Report(const char* check, const char* excuse, const std::string& text,
                   absl::Duration at) {
  if (excuse == nullptr) return scene_.Violate(check, text, at);
  if (excused_.empty()) scene_.marks.Visit("seed with an excuse");
  const std::string path = absl::StrCat("excused ", check, " (", excuse, ")");
  if (excused_.insert(path).second) scene_.Mark(path, text);
}

}  // namespace tenure::sim::succession
