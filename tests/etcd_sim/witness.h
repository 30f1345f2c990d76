// Checks that an Observer reports each change once and in order, or else a gap.
#ifndef TENURE_TESTS_ETCD_SIM_WITNESS_H_
#define TENURE_TESTS_ETCD_SIM_WITNESS_H_

#include <cstddef>
#include <set>

#include "backends/etcd/rpc/task.h"
#include "tenure/coordinator.h"
#include "tests/etcd_sim/auditor.h"

namespace tenure::etcd {

class Witness {
 public:
  Witness(Auditor& auditor, Loop& loop, const Coordinator& coordinator, Name name, bool by_prefix);

  // Never ends.
  Task<> Run();
  // Call it when nothing has changed for a while.
  void CheckComplete();

 private:
  void Hear(const News& news);
  void CheckHeardBefore(Revision revision);
  bool Concerns(const Name& name) const;

  Auditor& auditor_;
  Loop& loop_;
  const Name name_;
  const bool by_prefix_;
  Observer observer_;
  Revision since_ = 0;           // of the first result, or the last gap
  std::size_t next_ = 0;         // the auditor's history is checked up to here
  std::set<std::size_t> heard_;  // indexes into that history
};

}  // namespace tenure::etcd

#endif  // TENURE_TESTS_ETCD_SIM_WITNESS_H_
