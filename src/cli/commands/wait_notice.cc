#include "cli/commands/wait_notice.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/escape.h"
#include "cli/commands/connection.h"
#include "client/core/trouble_watch.h"
#include "tenure/backend.h"

namespace tenure::cli {

WaitNotice::WaitNotice(Coordinator coordinator, const char* subcommand, std::string what,
                       absl::Duration limit)
    : coordinator_(std::move(coordinator)) {
  constexpr absl::Duration kNoticeAfter = absl::Seconds(4);
  constexpr absl::Duration kShortLimit = absl::Seconds(10);
  if (limit <= kShortLimit) return;
  auto say = [subcommand, what = std::move(what), waits = waits_](const absl::Status& ready) {
    if (!*waits) return;
    Complain(subcommand,
             Escaped(absl::StrCat("waits for ", what, ready.ok() ? "" : ": ", ready.message())));
  };
  auto say_and_watch = [say, weak_backend = std::weak_ptr(coordinator_.backend()),
                        weak_watch = std::weak_ptr(watch_)](const absl::Status& ready) {
    say(ready);
    const auto backend = weak_backend.lock();
    const auto watch = weak_watch.lock();
    if (backend == nullptr || watch == nullptr) return;
    *watch = client_internal::TroubleWatch::Start(backend, GetStatus{}, say,
                                                  ready.ok() ? ready : backend->Trouble());
  };
  Loop& loop = coordinator_.backend()->loop();
  timer_ =
      loop.At(loop.Now() + kNoticeAfter, [asked = coordinator_, say = std::move(say_and_watch)] {
        asked.CheckReady(absl::Seconds(1), say);
      });
}

}  // namespace tenure::cli
