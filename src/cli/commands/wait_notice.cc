#include "cli/commands/wait_notice.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/escape.h"
#include "cli/commands/connection.h"
#include "tenure/backend.h"

namespace tenure::cli {

WaitNotice::WaitNotice(Coordinator coordinator, const char* subcommand, std::string what,
                       absl::Duration limit)
    : coordinator_(std::move(coordinator)) {
  constexpr absl::Duration kNoticeAfter = absl::Milliseconds(4500);  // a cause takes 4 s
  constexpr absl::Duration kShortLimit = absl::Seconds(10);
  if (limit <= kShortLimit) return;
  const auto has_said = std::make_shared<bool>(false);
  const auto say = [subcommand, what = std::move(what), waits = waits_,
                    has_said](const Condition* cause) {
    if (!*waits) return;
    *has_said = true;
    Complain(subcommand, Escaped(absl::StrCat("waits for ", what,
                                              cause == nullptr ? "" : ": " + cause->message)));
  };
  causes_ = client_internal::WaitWatch::Of(*client_internal::SessionsOf(coordinator_),
                                           coordinator_.backend())
                ->Subscribe(say);
  Loop& loop = coordinator_.backend()->loop();
  timer_ = loop.At(loop.Now() + kNoticeAfter, [say, has_said] {
    if (!*has_said) say(nullptr);
  });
}

}  // namespace tenure::cli
