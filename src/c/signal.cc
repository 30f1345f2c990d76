#include "c/signal.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include "base/threads/steady_condition.h"
#include "c/arguments.h"
#include "c/boundary.h"

namespace c = tenure::c;

absl::StatusOr<std::shared_ptr<tenure::Descriptor>> c::OpenEvent() {
  Descriptor event(AboveStandardStreams(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)));
  if (!event.open()) {
    return absl::ResourceExhaustedError(
        "cannot open a descriptor for the signal: raise the limit of open files (ulimit -n)");
  }
  // A daemon closes all inherited descriptors. So in a child, the number may be the host's.
  const auto close_in_owner = [pid = getpid()](Descriptor* last) {
    if (pid != getpid()) static_cast<void>(last->Release());
    delete last;
  };
  return std::shared_ptr<Descriptor>(new Descriptor(std::move(event)), close_in_owner);
}

struct tenure_signal::Listener {
  std::recursive_mutex mutex;  // held during the callback, which may free the signal
  bool freed = false;
  tenure::client_internal::StopHook hook;
};

void tenure_signal::EndCallback() const {
  if (listener_ == nullptr) return;
  const std::lock_guard lock(listener_->mutex);
  listener_->freed = true;
}

bool tenure_signal::Wait(absl::Duration timeout) const {
  if (token_.stop_requested() || timeout <= absl::ZeroDuration()) return token_.stop_requested();
  return tenure::AwaitStop(token_, timeout);
}

absl::Status tenure_signal::GetDescriptor(int* fd) const {
  const std::lock_guard lock(mutex_);
  // A forked child shares the descriptors of its parent, but not the signals.
  if (event_ == nullptr || event_pid_ != getpid()) {
    absl::StatusOr<std::shared_ptr<tenure::Descriptor>> opened = c::OpenEvent();
    if (!opened.ok()) return opened.status();
    event_ = *std::move(opened);
    event_pid_ = getpid();
    writes_event_ = {token_, [event = event_, pid = event_pid_] {
                       if (pid == getpid()) eventfd_write(event->get(), 1);
                     }};
  }
  *fd = event_->get();
  return absl::OkStatus();
}

absl::Status tenure_signal::OnFire(std::function<void()> callback) const {
  const auto listener = std::make_shared<Listener>();
  {
    const std::lock_guard lock(mutex_);
    if (listener_ != nullptr) {
      return absl::FailedPreconditionError(
          "the signal has a callback already: give the next one to a copy (tenure_signal_copy)");
    }
    listener_ = listener;
  }
  // From here on, the callback may have freed this signal.
  listener->hook = {token_, [weak = std::weak_ptr(listener), callback = std::move(callback)] {
                      const std::shared_ptr<Listener> alive = weak.lock();
                      if (alive == nullptr) return;
                      const std::lock_guard lock(alive->mutex);
                      if (!alive->freed) c::RunUsers(&c::kSignalOwner, callback);
                    }};
  return absl::OkStatus();
}

tenure_code tenure_signal_new(tenure_signal** signal, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Output(signal, "signal");
    if (arguments.ok()) *signal = new tenure_signal();
    return arguments.status();
  });
}

tenure_code tenure_signal_copy(const tenure_signal* signal, tenure_signal** copy,
                               tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(signal, "signal");
    arguments.Output(copy, "copy");
    if (arguments.ok()) *copy = new tenure_signal(tenure_signal::TokenOf(signal));
    return arguments.status();
  });
}

void tenure_signal_fire(tenure_signal* signal) {
  if (signal != nullptr) signal->Fire();
}

bool tenure_signal_wait(const tenure_signal* signal, int64_t timeout_ms) {
  bool fired = false;
  c::Run(nullptr, [&] {
    fired = signal != nullptr && signal->Wait(c::DurationOf(timeout_ms));
    return absl::OkStatus();
  });
  return fired;
}

tenure_code tenure_signal_fd(const tenure_signal* signal, int* fd, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(signal, "signal");
    arguments.Given(fd, "fd");
    if (fd != nullptr) *fd = -1;
    return arguments.ok() ? signal->GetDescriptor(fd) : arguments.status();
  });
}

tenure_code tenure_signal_on_fire(const tenure_signal* signal, void (*callback)(void* context),
                                  void* context, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(signal, "signal");
    if (callback == nullptr) arguments.Refuse("callback", "must not be NULL");
    return arguments.ok() ? signal->OnFire([=] { callback(context); }) : arguments.status();
  });
}

void tenure_signal_free(tenure_signal* signal) { delete signal; }
