// The watch streams of the fake etcd.
#ifndef TENURE_TESTS_ETCD_SIM_FAKE_WATCHES_H_
#define TENURE_TESTS_ETCD_SIM_FAKE_WATCHES_H_

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "backends/etcd/schema/api.h"
#include "tests/etcd_sim/fake_call.h"
#include "tests/etcd_sim/fake_store.h"

namespace tenure::etcd {

class FakeWatches {
 public:
  // Members for which `is_current` is false report nothing.
  FakeWatches(const FakeStore& store, std::function<bool(int member)> is_current)
      : store_(store), is_current_(std::move(is_current)) {}

  void OnRequest(const std::shared_ptr<FakeCall>& call, const std::string& client,
                 const WatchRequest& request);
  // Reports what is due.
  void CatchUp();
  // Ends the streams of `member`, or all if that is negative.
  void Break(int member = -1);
  // While stalled, watches fall behind.
  void SetStalled(bool stalled);

  // If this returns true, the watch leaves the event out. It is not asked for watches from a given
  // revision: observers rely on etcd to report each event.
  std::function<bool(const std::string& client, const Event& event)> drops;

 private:
  struct Cursor {
    WatchCreate asked;
    EtcdRevision next = 0;
  };
  struct Stream {
    std::shared_ptr<FakeCall> call;
    std::string client;
    std::map<std::int64_t, Cursor> cursors = {};
  };

  // False if the watch is over.
  bool Report(const Stream& stream, Cursor& cursor) const;

  const FakeStore& store_;
  const std::function<bool(int member)> is_current_;
  std::list<Stream> streams_;
  bool stalled_ = false;
};

}  // namespace tenure::etcd

#endif  // TENURE_TESTS_ETCD_SIM_FAKE_WATCHES_H_
