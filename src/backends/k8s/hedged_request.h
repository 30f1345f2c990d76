// A request that is sent again on a new connection while it has no answer. Silence does not tell a
// dead connection from a slow server, so the earlier copies stay open.
#ifndef TENURE_BACKENDS_K8S_HEDGED_REQUEST_H_
#define TENURE_BACKENDS_K8S_HEDGED_REQUEST_H_

#include <functional>
#include <utility>
#include <vector>

#include "backends/k8s/context.h"
#include "backends/k8s/time_budget.h"

namespace tenure::k8s {

// At most one copy of a write takes effect, because all name the same version (rule 1).
class HedgedRequest {
 public:
  // Gets the answer to each copy, and how long that copy took. It may destroy the request.
  using OnAnswer = std::function<void(const HttpAnswer& answer, absl::Duration took)>;

  // `usual`: as in TimeBudget::NextCopyAt.
  HedgedRequest(Context& context, HttpRequest request, TimeBudget budget, absl::Duration usual,
                OnAnswer on_answer)
      : context_(context),
        request_(std::move(request)),
        budget_(budget),
        usual_(usual),
        on_answer_(std::move(on_answer)) {
    SendCopy(absl::ZeroDuration());
  }
  HedgedRequest(const HedgedRequest&) = delete;
  HedgedRequest& operator=(const HedgedRequest&) = delete;

  // The first answer also does this.
  void StopCopying() { next_copy_.Cancel(); }
  bool has_open_copies() const { return open_ > 0; }

 private:
  void SendCopy(absl::Duration age) {
    const Instant now = context_.loop.Now();
    HttpRequest copy = request_;
    copy.timeout = budget_.limit();
    copy.new_connection |= !copies_.empty();
    copy.on_end = [this, now, on_answer = on_answer_](const HttpAnswer& answer) {
      --open_;
      StopCopying();
      on_answer(answer, context_.loop.Now().HolderElapsed(now));
    };
    ++open_;
    copies_.push_back(context_.options.http->Send(std::move(copy)));
    const absl::Duration next = budget_.NextCopyAt(age, usual_, /*write=*/!request_.body.empty());
    next_copy_ = context_.loop.At(now + (next - age), [this, next] { SendCopy(next); });
  }

  Context& context_;
  const HttpRequest request_;
  const TimeBudget budget_;
  const absl::Duration usual_;
  const OnAnswer on_answer_;
  std::vector<TimerHandle> copies_;
  int open_ = 0;
  TimerHandle next_copy_;
};

}  // namespace tenure::k8s

#endif  // TENURE_BACKENDS_K8S_HEDGED_REQUEST_H_
