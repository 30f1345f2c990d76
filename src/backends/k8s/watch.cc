#include "backends/k8s/watch.h"

#include "absl/strings/str_cat.h"

namespace tenure::k8s {

// It names no version, so it begins with the present one. That of an idle Lease would be too old
// (https://kubernetes.io/docs/reference/using-api/api-concepts/#semantics-for-watch).
void Watch::Start(TimeBudget budget) {
  constexpr int kWatchS = 3600;
  state_ = State::kOpening;
  version_.reset();
  timer_ = context_.loop.At(context_.loop.Now() + budget.limit(),
                            [this] { End(absl::DeadlineExceededError("")); });
  stream_ = context_.options.http->Send(
      {.path = absl::StrCat(context_.LeasesPath(), "?watch=1&fieldSelector=metadata.name%3D",
                            lease_, "&timeoutSeconds=", kWatchS),
       .timeout = absl::Seconds(kWatchS + 10),
       .on_line = [this](const std::string& line) { OnLine(line); },
       .on_end = [this](const HttpAnswer& answer) { End(answer); },
       .new_connection = true});
}

void Watch::Stop() {
  state_ = State::kStopped;
  stream_.Cancel();
  timer_.Cancel();
}

void Watch::OnLine(const std::string& line) {
  state_ = State::kOpen;
  timer_.Cancel();
  failures_.OnSucceeded(Verb::kWatch);
  if (line.empty()) {
    timer_ = context_.loop.At(context_.loop.Now() + absl::Milliseconds(500), [this] {
      owner_.OnWatchEmpty();
      owner_.OnNews();
    });
  } else {
    absl::StatusOr<WatchEvent> event = WatchEvent::Parse(line);
    if (!event.ok()) return End(HttpResponse{200});
    const std::optional<std::uint64_t> previous = std::exchange(version_, event->lease.version);
    owner_.OnEvent(std::move(event->lease), previous);
  }
  owner_.OnNews();
}

void Watch::End(const HttpAnswer& answer) {
  stream_.Cancel();
  state_ = State::kPaused;
  absl::Duration pause = TimeBudget::kBackoffMax;
  if (!answer.ok() || answer->code != 200) {
    const Failure failure = failures_.OnFailed(Verb::kWatch, answer);
    pause = failure.pause;
    owner_.OnFailure(failure);
  }
  timer_ = context_.loop.At(context_.loop.Now() + pause, [this] {
    state_ = State::kStopped;
    owner_.OnWatchOver();
    owner_.OnNews();
  });
  owner_.OnNews();
}

}  // namespace tenure::k8s
