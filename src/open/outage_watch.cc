#include "open/outage_watch.h"

#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "tenure/errors.h"

namespace tenure {
namespace {

constexpr absl::Duration kLookInterval = absl::Seconds(2);
constexpr absl::Duration kAnswerTimeout = absl::Seconds(3);  // longer than a change of leader

// Empty after a refusal, because the user's calls then fail with an error of their own.
std::string WhyCallsWait(const absl::StatusOr<Reply>& answer) {
  if (!answer.ok())
    return KindOf(answer.status()) == ErrorKind::kRefused ? ""
                                                          : std::string(answer.status().message());
  const auto* const status = std::get_if<ClusterStatus>(&answer->result);
  if (status == nullptr) return "";
  const bool is_new =
      status->held_back_ns > 0 && status->recovered_unix_ms == 0 && status->restored_unix_ms == 0;
  return absl::StrCat(WhyNotReady(*status), is_new
                                                ? ". At a first start, TENURE_NEW=true on every "
                                                  "member avoids it; remove that setting afterwards"
                                                : "");
}

}  // namespace

std::shared_ptr<OutageWatch> OutageWatch::Start(const Coordinator& coordinator, std::string role) {
  auto watch = std::make_shared<OutageWatch>();
  watch->backend_ = coordinator.backend();
  watch->sessions_ = coordinator.sessions();
  watch->role_ = std::move(role);
  watch->backend_->loop().Post([weak = std::weak_ptr(watch)] {
    if (const auto self = weak.lock()) self->LookLater();
  });
  return watch;
}

void OutageWatch::LookLater() {
  Loop& loop = backend_->loop();
  timer_ = loop.At(loop.Now() + kLookInterval, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->Look();
  });
}

void OutageWatch::Look() {
  if (sessions_->is_ending()) return;
  const ErrorKind trouble = KindOf(backend_->Trouble());
  if (!in_doubt_ && (trouble == ErrorKind::kNone || trouble == ErrorKind::kRefused))
    return LookLater();
  backend_->Call(
      {.operation = GetStatus{}},
      {.timeout = kAnswerTimeout, .insist = true, .wanted = weak_from_this(), .from_leader = true},
      [weak = weak_from_this()](const absl::StatusOr<Reply>& answer) {
        if (const auto self = weak.lock()) self->OnAnswer(answer);
      });
}

void OutageWatch::OnAnswer(const absl::StatusOr<Reply>& answer) {
  if (sessions_->is_ending()) return;
  LookLater();
  std::string why = WhyCallsWait(answer);
  // A store can be ready, and still fail each write.
  if (const absl::Status trouble = backend_->Trouble(); why.empty() && absl::IsUnavailable(trouble))
    why = std::string(trouble.message());
  in_doubt_ = !why.empty();
  // The words change with the time, and with the member that was asked.
  if (in_doubt_ && repeats_.Admit(answer.ok() ? "leader" : "no leader", backend_->loop().Now())) {
    warned_ = true;
    sessions_->log()({.level = LogRecord::Level::kWarning,
                      .message = absl::StrCat(role_, ", and its calls have to wait: ", why),
                      .fields = {{"event", "calls_wait"}}});
  } else if (!in_doubt_ && answer.ok() && std::exchange(warned_, false)) {
    repeats_ = {};
    sessions_->log()(
        {.message = "its calls no longer have to wait", .fields = {{"event", "calls_served"}}});
  }
}

}  // namespace tenure
