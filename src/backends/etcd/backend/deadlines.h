// Times a session's attempts. etcd has no timers, so the owner marks its own attempt as overdue.
#ifndef TENURE_BACKENDS_ETCD_BACKEND_DEADLINES_H_
#define TENURE_BACKENDS_ETCD_BACKEND_DEADLINES_H_

#include <cstdint>
#include <map>

#include "backends/etcd/backend/shared_session.h"
#include "backends/etcd/backend/transactor.h"
#include "backends/etcd/rpc/task.h"
#include "backends/etcd/rpc/tasks.h"
#include "tenure/loop.h"

namespace tenure::etcd {

class Deadlines {
 public:
  Deadlines(SharedSession& session, Transactor& transactor)
      : session_(session), transactor_(transactor) {}

  // Starts the deadline of the attempt at `operation` anew. Call it in that name's turn.
  void Set(const Name& operation, Revision token, std::int64_t deadline_ns);
  void Clear(Revision token) { deadlines_.erase(token); }

 private:
  struct Deadline {
    Instant at;
    TimerHandle timer;
  };
  Task<> Mark(Name operation, Revision token);

  SharedSession& session_;
  Transactor& transactor_;
  std::map<Revision, Deadline> deadlines_;
  Tasks tasks_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_BACKEND_DEADLINES_H_
