// Turns the events of a watch into the changes that observers get. Each grant and each end writes a
// ticket, or another etcd client's key. So an event says when to look, and reads at that revision
// and the one before say what happened.
#ifndef TENURE_BACKENDS_ETCD_RULES_CHANGES_H_
#define TENURE_BACKENDS_ETCD_RULES_CHANGES_H_

#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "backends/etcd/rules/decision.h"
#include "backends/etcd/schema/api.h"
#include "backends/etcd/schema/key_space.h"
#include "backends/etcd/schema/values.h"
#include "tenure/reply.h"

namespace tenure::etcd {

// What an observer asks for.
struct Subject {
  Name name;
  bool by_prefix = false;

  friend bool operator<(const Subject& a, const Subject& b) {
    return a.by_prefix != b.by_prefix ? b.by_prefix : a.name < b.name;
  }
};

// The keys to watch for `subject`.
KeyRange WatchedKeys(const KeySpace& keys, const Subject& subject);

// Another etcd client's key is as old as its request, so it can be older than a grant that came
// before its own. This class gives such a holder the revision of its grant as its token.
class ForeignTerms {
 public:
  // Call it for each change of one name, in their order.
  void Correct(Change& change);

 private:
  SessionId session_ = 0;  // of the last such holder
  Revision token_ = 0;
};

class ChangeFinder {
 public:
  ChangeFinder(const KeySpace& keys, const Subject& subject, const std::vector<Event>& events);

  // What to read. Each names its revision, so they need not be in one Txn.
  const std::vector<Op>& reads() const { return reads_; }
  // The changes in their order. `results` has one element for each of reads().
  std::vector<Change> Find(const std::vector<OpResponse>& results, const Scales& scales) const;

 private:
  // One name at one revision. The reads are indexes into `reads_`.
  struct Look {
    NameKeys keys;
    EtcdRevision revision = 0;
    std::set<ClaimId> changed = {};  // whose tickets were written
    std::vector<std::size_t> before = {};
    std::vector<std::size_t> after = {};
    std::vector<std::size_t> sessions = {};  // of the holders that are gone, with their notices
    std::set<std::string> instances = {};    // of those sessions
  };

  std::size_t Add(Op read);
  void Compare(Look& look, Range read);

  const KeySpace& keys_;
  const bool by_prefix_;
  std::vector<Look> looks_;
  std::vector<Event> writes_;  // of a shared value; they need no reads
  std::vector<Op> reads_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RULES_CHANGES_H_
