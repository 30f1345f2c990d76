// Numbers a session's events, and keeps them until the client acknowledges them.
#ifndef TENURE_BACKENDS_ETCD_BACKEND_EVENT_OUTBOX_H_
#define TENURE_BACKENDS_ETCD_BACKEND_EVENT_OUTBOX_H_

#include <algorithm>
#include <deque>
#include <memory>
#include <utility>

#include "tenure/backend.h"
#include "tenure/reply.h"

namespace tenure::etcd {

class EventOutbox {
 public:
  explicit EventOutbox(SessionId session) : session_(session) {}

  // The client drops events whose revisions do not rise, and causes can come in any order.
  void Emit(Revision cause, EventBody body) {
    last_ = std::max(last_ + 1, cause);
    kept_.push_back({session_, last_, std::move(body)});
    if (const std::shared_ptr<EventSink> sink = sink_) sink->OnEvent(kept_.back());
  }
  void Acknowledge(Revision through) {
    while (!kept_.empty() && kept_.front().revision <= through) kept_.pop_front();
  }

  void Listen(Revision after, const std::shared_ptr<EventSink>& sink) {
    sink_ = sink;
    for (const SessionEvent& event : kept_) {
      if (event.revision > after && sink_ == sink) sink->OnEvent(event);
    }
  }
  std::shared_ptr<EventSink> Unlisten() { return std::exchange(sink_, nullptr); }

 private:
  const SessionId session_;
  Revision last_ = 0;
  std::deque<SessionEvent> kept_;
  std::shared_ptr<EventSink> sink_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_BACKEND_EVENT_OUTBOX_H_
