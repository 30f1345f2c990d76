#include "backends/etcd/backend/call.h"

#include <utility>
#include <variant>

#include "backends/etcd/rules/decision.h"

namespace tenure::etcd {

void OpenCalls::Await(bool and_releases, absl::AnyInvocable<void() &&> then) {
  struct Last {
    ~Last() { std::exchange(then, nullptr)(); }
    absl::AnyInvocable<void() &&> then;
  };
  const auto last = std::make_shared<Last>();
  last->then = std::move(then);
  for (Call* call : calls_) {
    const Operation& operation = call->command_.operation;
    const bool frees = IsReserved(operation) && !std::holds_alternative<RenewSession>(operation);
    if (call->settles_ || (and_releases && frees)) call->awaited_by_.push_back(last);
  }
}

void OpenCalls::CancelAll() {
  while (!calls_.empty()) calls_.front()->Answer(absl::CancelledError("the backend was shut down"));
}

Call::Call(Context& context, OpenCalls& open, Command command, CallOptions options,
           Instant deadline, Backend::Done done)
    : context_(context),
      open_(open),
      place_(open.calls_.insert(open.calls_.end(), this)),
      command_(std::move(command)),
      // An expired pointer is not an empty one.
      has_owner_(options.wanted.owner_before(std::weak_ptr<const void>()) ||
                 std::weak_ptr<const void>().owner_before(options.wanted)),
      owner_(std::move(options.wanted)),
      settles_(options.settles),
      from_leader_(options.from_leader),
      done_(std::move(done)) {
  retry_.wanted = [this] { return !answered() && (!has_owner_ || !owner_.expired()); };
  if (deadline == Instant::InfiniteFuture()) return;
  timer_ = context.loop.At(deadline, [this] {
    const absl::Status& trouble = context_.client.trouble();
    const absl::string_view why = trouble.ok() ? "etcd did not answer in time" : trouble.message();
    Answer(MayHaveTakenEffect() ? absl::DeadlineExceededError(why) : absl::UnavailableError(why));
  });
}

Call::~Call() {
  if (answered()) return;
  // The session's watch can report the end before the answer to the close arrives.
  if (std::holds_alternative<CloseSession>(command_.operation) && retry_.unresolved > 0) {
    Answer(Reply{.result = SessionClosed{}});
  } else {
    Answer(Refusal(ReplyCode::kSessionEnded, "session ", command_.session, " has ended"));
  }
}

// What a renewal writes is not the caller's concern.
bool Call::MayHaveTakenEffect() const {
  return retry_.unresolved > 0 && !std::holds_alternative<RenewSession>(command_.operation);
}

void Call::Answer(absl::StatusOr<Reply> answer) {
  if (answered()) return;
  if (absl::IsOutOfRange(answer.status()) || absl::IsNotFound(answer.status()))
    answer = absl::UnavailableError(answer.status().message());
  if (MayHaveTakenEffect() && !absl::IsDeadlineExceeded(answer.status())) {
    // The grant of an ended session is void, but its other changes stay.
    const bool waits =
        std::visit([](const auto& one) { return requires { one.wait_ns; }; }, command_.operation);
    if (!answer.ok()) {
      answer = absl::UnknownError(answer.status().message());
    } else if (answer->code == ReplyCode::kSessionEnded && command_.sequence != 0 && !waits) {
      answer = absl::UnknownError(answer->message);
    }
  }
  timer_.Cancel();
  open_.calls_.erase(place_);
  std::exchange(done_, nullptr)(std::move(answer));
  awaited_by_.clear();
}

}  // namespace tenure::etcd
