// Follows one observer as a front end would, and demands that each piece of news fits the last.
#ifndef TENURE_TESTS_SIM_SUCCESSION_WATCHER_H_
#define TENURE_TESTS_SIM_SUCCESSION_WATCHER_H_

#include <map>
#include <string>
#include <utility>

#include "tenure/observer.h"
#include "tests/sim/succession/judge.h"

namespace tenure::sim::succession {

class Watcher {
 public:
  // `name` is that of a lock or an election. It is empty for a prefix.
  Watcher(Scene& scene, std::string who, std::string name, Observer observer)
      : scene_(scene),
        who_(std::move(who)),
        name_(std::move(name)),
        observer_(std::move(observer)) {}

  // Asks for news, unless a call is pending.
  void Ask() {
    if (std::exchange(asking_, true)) return;
    observer_.Next(absl::InfiniteDuration(), [this](const absl::StatusOr<News>& news) {
      asking_ = false;
      if (!news.ok()) return;
      Apply(*news);
      Ask();
    });
  }

  // Empty if the observer shows the valid holders. After a gap, an observer of a prefix shows
  // nothing about a lock until that lock changes.
  std::string Mistake(const Judge& judge) const {
    if (revision_ == 0) return who_ + " has no first result";
    for (const auto& [name, token] : shown_) {
      if (token == judge.Holder(name)) continue;
      return absl::StrCat(who_, " shows token ", token, " for ", name, ", but its holder has ",
                          judge.Holder(name));
    }
    return "";
  }

 private:
  void Apply(const News& news) {
    const Change& change = news.change;
    const std::string& name = name_.empty() ? change.lock : name_;
    if (news.gap) scene_.Mark("gap", who_);
    if (news.gap || (news.initial && revision_ == 0)) {
      shown_.clear();
    } else {
      const bool granted = change.kind == ChangeKind::kGranted;
      const auto shown = shown_.find(name);
      const bool fits = shown == shown_.end() || shown->second == (granted ? 0 : change.token);
      if (!fits || news.initial || change.revision < revision_ ||
          news.holder.token != (granted ? change.token : 0)) {
        scene_.Violate(
            "observers",
            absl::StrCat(who_, " showed token ", shown == shown_.end() ? 0 : shown->second, " for ",
                         name, " at revision ", revision_, ", and hears without a gap of the ",
                         granted ? "grant" : "end", " of token ", change.token),
            scene_.now());
      }
    }
    revision_ = change.revision;
    if (!name.empty()) shown_[name] = news.holder.token;
  }

  Scene& scene_;
  const std::string who_, name_;
  bool asking_ = false;
  Revision revision_ = 0;
  std::map<std::string, Revision> shown_;  // the holder's token by name; 0: free
  Observer observer_;
};

}  // namespace tenure::sim::succession

#endif  // TENURE_TESTS_SIM_SUCCESSION_WATCHER_H_
