#include "c/call.h"

#include <utility>

#include "c/arguments.h"
#include "c/boundary.h"

namespace c = tenure::c;

absl::AnyInvocable<void(absl::Status) &&> c::WithoutResult(Done done) {
  return [done = std::move(done)](const absl::Status& status) mutable {
    status.ok() ? std::move(done)(Result()) : std::move(done)(status);
  };
}

absl::Status tenure_call::Start(tenure_call** call, tenure::Coordinator coordinator,
                                std::stop_token cancel, Begin begin) {
  auto made = std::make_unique<tenure_call>();
  made->coordinator_ = std::move(coordinator);
  made->forwards_cancel_ =
      tenure::client_internal::StopHook::Forward(std::move(cancel), made->cancel_);
  begin(made->cancel_.get_token(),
        [weak = std::weak_ptr(made->answer_)](absl::StatusOr<c::Result> result) {
          std::shared_ptr<Answer> answer = weak.lock();
          if (answer == nullptr) return;
          std::stop_source done = answer->done;
          {
            const std::lock_guard lock(answer->mutex);
            answer->result = std::move(result);
          }
          answer.reset();  // so that a free after the signal releases the result at once
          done.request_stop();
        });
  *call = made.release();
  return absl::OkStatus();
}

tenure_call::~tenure_call() {
  done_.EndCallback();  // first, because it may use the call
  cancel_.request_stop();
}

absl::Status tenure_call::status() const {
  const std::lock_guard lock(answer_->mutex);
  return answer_->result.status();
}

const tenure_signal* tenure_call_done(const tenure_call* call) {
  return call == nullptr ? nullptr : &call->done();
}

tenure_code tenure_call_check(const tenure_call* call, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(call, "call");
    return arguments.ok() ? call->status() : arguments.status();
  });
}

tenure_guard* tenure_call_take_guard(tenure_call* call) {
  return call == nullptr ? nullptr : call->Take([](c::Result& of) { return of.guard.release(); });
}
tenure_holders* tenure_call_take_holders(tenure_call* call) {
  return call == nullptr ? nullptr : call->Take([](c::Result& of) { return of.holders.release(); });
}
tenure_leader* tenure_call_take_leader(tenure_call* call) {
  return call == nullptr ? nullptr : call->Take([](c::Result& of) { return of.TakeLeader(); });
}
tenure_bytes* tenure_call_take_response(tenure_call* call) {
  return call == nullptr ? nullptr
                         : call->Take([](c::Result& of) { return of.response.release(); });
}
tenure_value* tenure_call_take_value(tenure_call* call) {
  return call == nullptr ? nullptr : call->Take([](c::Result& of) { return of.TakeValue(); });
}

void tenure_call_free(tenure_call* call) { delete call; }
