// Checks each revision of the fake etcd, and what the clients believe against it. It decodes the
// keys, but uses none of the backend's rules. Each violation fails the running test.
#ifndef TENURE_TESTS_ETCD_SIM_AUDITOR_H_
#define TENURE_TESTS_ETCD_SIM_AUDITOR_H_

#include <functional>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "backends/etcd/schema/key_space.h"
#include "backends/etcd/schema/values.h"
#include "tenure/reply.h"
#include "tenure/testing/world.h"
#include "tests/etcd_sim/fake_store.h"

namespace tenure::etcd {

class Auditor {
 public:
  // A hold that a client believes it has, while `valid` returns true.
  struct Belief {
    Name name;
    Revision token = 0;
    std::function<bool()> valid;
    bool exclusive = true;
  };
  // Checks a Belief at once, and at each revision while it exists.
  class Scope {
   public:
    Scope(Auditor& auditor, Belief belief);
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;
    ~Scope() { auditor_.beliefs_.erase(place_); }
    Belief& belief() { return *place_; }

   private:
    Auditor& auditor_;
    const std::list<Belief>::iterator place_;
  };

  // A grant, as etcd stored it.
  struct Granted {
    Claim hold;
    Record record = {};    // of an attempt
    bool revoked = false;  // broken or taken over, which its client hears of only later
  };
  // What an observer must hear of. A hand-over counts as a release.
  struct Happened {
    Revision revision = 0;
    Name name;
    Revision token = 0;
    std::optional<ChangeKind> kind;  // empty: released or lost, which the keys do not show
  };

  Auditor(for_testing::World& world, const FakeStore& store, const KeySpace& keys)
      : world_(world), store_(store), keys_(keys) {}

  void OnCommit(const Committed& committed);
  // Call it before an attempt stores `response`, which no other attempt does.
  void ExpectKept(const std::string& response, absl::Duration retention);
  template <typename... Parts>
  void Require(bool holds, const Parts&... parts) {
    if (!holds) Violate(absl::StrCat(parts...));
  }

  bool violated() const { return violated_; }
  Revision Now() const { return RevisionOf(store_.revision()); }
  // Null if there was no such grant.
  const Granted* FindGrant(const Name& name, Revision token) const;
  // True if `response` was the operation's outcome at `since` or later.
  bool WasOutcome(const Name& operation, const std::string& response, Revision since) const;
  const std::vector<Happened>& history() const { return history_; }

 private:
  struct State {
    std::map<std::string, Claim> holders;  // by key
    std::optional<Record> record;
    absl::Duration delayed_until;
    absl::Duration overdue_at;                 // of an attempt
    bool delay_waived = false;                 // the holder closes its session
    std::map<std::string, Revision> outcomes;  // until when each was stored; 0: it still is
  };

  void OnGrant(const Name& name, const Claim& hold, const Committed& committed);
  void OnChange(const Name& name, const Claim& former, const Claim& hold);
  void OnEnd(const Name& name, const Claim& hold, const Committed& committed);
  void OnRecord(const Name& name, const Event& event, const Committed& committed);
  void OnDelayDeleted(const Name& name, const Committed& committed);
  void CheckHolders(const Name& name);
  void Check(const Belief& belief);
  void Violate(const std::string& what);
  Revision RevisionOf(EtcdRevision revision) const {
    return base_ + static_cast<Revision>(revision);
  }

  for_testing::World& world_;
  const FakeStore& store_;
  const KeySpace& keys_;
  Revision base_ = 0;
  std::map<Name, State> states_;
  std::map<std::pair<Name, Revision>, Granted> grants_;
  std::set<std::string> granted_keys_;
  std::map<std::string, absl::Duration> kept_until_;
  std::vector<Happened> history_;
  std::list<Belief> beliefs_;
  bool violated_ = false;
};

}  // namespace tenure::etcd

#endif  // TENURE_TESTS_ETCD_SIM_AUDITOR_H_
