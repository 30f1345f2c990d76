// The C functions of queues of signals.
#include <sys/eventfd.h>

#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <utility>

#include "base/descriptor.h"
#include "c/arguments.h"
#include "c/boundary.h"
#include "c/signal.h"
#include "client/errors/fork_check.h"

namespace tenure::c {

// Thread-safe. In a forked child it stays empty.
class TagQueue {
 public:
  explicit TagQueue(std::shared_ptr<Descriptor> event) : event_(std::move(event)) {}

  bool InForkedChild() const { return fork_check_.InChild(); }

  void Push(std::uint64_t tag) {
    if (InForkedChild()) return;
    const std::lock_guard lock(mutex_);
    tags_.push_back(tag);
    if (tags_.size() == 1) eventfd_write(event_->get(), 1);
  }

  std::uint64_t Pop() {
    if (InForkedChild()) return 0;
    const std::lock_guard lock(mutex_);
    if (tags_.empty()) return 0;
    const std::uint64_t tag = tags_.front();
    tags_.pop_front();
    eventfd_t count = 0;
    if (tags_.empty()) eventfd_read(event_->get(), &count);
    return tag;
  }

 private:
  const client_internal::ForkCheck fork_check_;
  const std::shared_ptr<Descriptor> event_;  // readable while there are tags
  std::mutex mutex_;
  std::deque<std::uint64_t> tags_;
};

}  // namespace tenure::c

namespace c = tenure::c;

struct tenure_signal_queue {
  const std::shared_ptr<c::TagQueue> tags;
};

tenure_code tenure_signal_queue_new(int* fd, tenure_signal_queue** queue, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(fd, "fd");
    arguments.Output(queue, "queue");
    if (fd != nullptr) *fd = -1;
    if (!arguments.ok()) return arguments.status();
    const absl::StatusOr<std::shared_ptr<tenure::Descriptor>> event = c::OpenEvent();
    if (!event.ok()) return event.status();
    *queue =
        new tenure_signal_queue{tenure::client_internal::MakeForThisProcess<c::TagQueue>(*event)};
    *fd = (*event)->get();
    return absl::OkStatus();
  });
}

tenure_code tenure_signal_queue_watch(tenure_signal_queue* queue, const tenure_signal* signal,
                                      uint64_t tag, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(queue, "queue");
    arguments.Given(signal, "signal");
    if (tag == 0) arguments.Refuse("tag", "must not be 0");
    if (!arguments.ok()) return arguments.status();
    if (queue->tags->InForkedChild())
      return absl::FailedPreconditionError("the queue is the parent's: make another after fork()");
    return signal->OnFire([weak = std::weak_ptr(queue->tags), tag] {
      if (const std::shared_ptr<c::TagQueue> tags = weak.lock()) tags->Push(tag);
    });
  });
}

uint64_t tenure_signal_queue_pop(tenure_signal_queue* queue) {
  return queue == nullptr ? 0 : queue->tags->Pop();
}

void tenure_signal_queue_free(tenure_signal_queue* queue) { delete queue; }
