// A call of the backend, until it is answered or its deadline has passed.
#ifndef TENURE_BACKENDS_K8S_CALL_H_
#define TENURE_BACKENDS_K8S_CALL_H_

#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "backends/k8s/context.h"

namespace tenure::k8s {

class Call {
 public:
  Call(Context& context, Instant deadline, Backend::Done done)
      : context_(context), done_(std::move(done)) {
    if (deadline == Instant::InfiniteFuture()) return;
    timer_ = context.loop.At(deadline, [this] {
      const absl::string_view why =
          context_.trouble.ok() ? "the API server did not answer" : context_.trouble.message();
      Fail(changes ? absl::DeadlineExceededError(why) : absl::UnavailableError(why));
    });
  }
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;
  ~Call() { Fail(absl::CancelledError("the backend was shut down")); }

  bool answered() const { return done_ == nullptr; }
  // Only the first answer counts.
  void Answer(ReplyResult result) {
    End(Reply{.revision = context_.revision, .result = std::move(result)});
  }
  void Refuse(ReplyCode code, const auto&... message) {
    End(Reply{.code = code, .message = absl::StrCat(message...), .revision = context_.revision});
  }
  void Fail(absl::Status status) { End(std::move(status)); }

  bool changes = false;                           // it may take effect after its deadline
  std::vector<std::shared_ptr<void>> awaited_by;  // are released with the answer

 private:
  void End(absl::StatusOr<Reply> answer) {
    if (answered()) return;
    timer_.Cancel();
    std::exchange(done_, nullptr)(std::move(answer));
    awaited_by.clear();
  }

  Context& context_;
  Backend::Done done_;
  TimerHandle timer_;
};
using CallPtr = std::shared_ptr<Call>;

// Answers a call when all that it waits for have let go of this object.
struct Ending {
  Ending(CallPtr waiting, ReplyResult then) : call(std::move(waiting)), result(std::move(then)) {}
  ~Ending() { call->Answer(std::move(result)); }

  const CallPtr call;
  ReplyResult result;
};

}  // namespace tenure::k8s

#endif  // TENURE_BACKENDS_K8S_CALL_H_
