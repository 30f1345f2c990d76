// tenure watch: prints each change of a lock, an election, a prefix or a value as a JSON object.
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "cli/commands/commands.h"
#include "cli/commands/connection.h"
#include "cli/commands/wait_notice.h"
#include "cli/flags/exit_status.h"
#include "cli/io/print.h"
#include "cli/io/signals.h"
#include "cli/output/json.h"
#include "cli/supervisor/outcome.h"
#include "client/core/wait_watch.h"
#include "tenure/coordinator.h"
#include "tenure/election.h"
#include "tenure/mutex.h"
#include "tenure/observer.h"
#include "tenure/session.h"
#include "tenure/types.h"

namespace tenure::cli {
namespace {

// How long closing the session may take.
constexpr absl::Duration kCloseTimeout = absl::Seconds(2);

// Runs `tenure watch`. Opens its own session instead of using the coordinator's default one, so
// that it can close the session on exit.
class WatchRun {
 public:
  explicit WatchRun(const WatchFlags& flags)
      : flags_(flags), after_(flags.after), timeout_(flags.timeout) {}

  int Run() {
    absl::StatusOr<Coordinator> coordinator = ConnectTo(flags_.endpoints);
    if (!coordinator.ok()) return Fail(coordinator.status());
    coordinator_ = *std::move(coordinator);
    absl::Status status;
    do {
      status = WatchUnderOneSession();
    } while (!status.ok() && lost_ && status.code() != absl::StatusCode::kCancelled);
    Close();
    return status.ok() ? ExitStatusFor(printed_) : Fail(status);
  }

 private:
  using What = WatchFlags::What;

  // Returns OK when the program should exit. Sets lost_ if the session was lost. Run then continues
  // with a new session.
  absl::Status WatchUnderOneSession() {
    lost_ = false;
    Outcome<absl::StatusOr<Session>> opened;
    coordinator_.OpenSession({.open_timeout = timeout_}, opened.callback());
    if (const WaitNotice notice(coordinator_, "watch", "a session", timeout_); !Await(opened))
      return absl::OkStatus();
    absl::StatusOr<Session> session = *opened.Pop(0);
    if (!session.ok()) return session.status();
    session_ = *std::move(session);
    Observer observer = NewObserver();
    const auto watch = client_internal::WaitWatch::Of(*client_internal::SessionsOf(coordinator_),
                                                      coordinator_.backend());
    const auto causes = watch->Subscribe([](const Condition* cause) {
      if (cause != nullptr && cause->kind == ConditionKind::kRequestsFail)
        Complain("watch", absl::StrCat("keeps trying: ", cause->message));
    });
    while (true) {
      Outcome<absl::StatusOr<News>> next;
      // Only the initial read of the current state has a timeout. After a known revision, the next
      // line is a change, which may take arbitrarily long.
      observer.Next(after_ == 0 ? timeout_ : absl::InfiniteDuration(), next.callback());
      if (!Await(next)) return absl::OkStatus();
      const absl::StatusOr<News> news = *next.Pop(0);
      if (!news.ok()) {
        lost_ = !session_.Valid();
        return news.status();
      }
      printed_ = Print("watch", LinesOf(*news), &signals_);
      if (printed_ != Printed::kAll) return absl::OkStatus();
      // Only the first answer has a timeout. After that, the watch waits out any outage.
      after_ = observer.revision();
      timeout_ = absl::InfiniteDuration();
    }
  }

  Observer NewObserver() const {
    if (flags_.what == What::kElection) return session_.election(flags_.name).Observe(after_);
    if (flags_.what == What::kPrefix) return session_.ObservePrefix(flags_.name, after_);
    if (flags_.what == What::kValue) return session_.shared_value(flags_.name).Observe(after_);
    return session_.mutex(flags_.name).Observe(after_);
  }

  std::string LinesOf(const News& news) const {
    if (flags_.what == What::kElection) return NewsJson("election", flags_.name, news);
    if (flags_.what == What::kPrefix) return NewsJson("prefix", flags_.name, news);
    if (flags_.what == What::kValue) return ValueNewsJson(flags_.name, news);
    return NewsJson("lock", flags_.name, news);
  }

  void Close() {
    if (session_.id() == 0) return;
    Outcome<absl::Status> closed;
    session_.Close(kCloseTimeout, closed.callback());
    closed.Pop(static_cast<int>(absl::ToInt64Milliseconds(kCloseTimeout)));
  }

  // Waits until `next` has its result. Returns false if a signal arrives first, or if standard
  // output no longer has a reader.
  template <typename T>
  bool Await(Outcome<T>& next) {
    while (!next.ready()) {
      // poll reports an error for a pipe without a reader, whatever events are requested.
      pollfd ready[] = {{next.descriptor(), POLLIN, 0},
                        {signals_.descriptor(), POLLIN, 0},
                        {STDOUT_FILENO, 0, 0}};
      poll(ready, 3, -1);
      if (ready[1].revents != 0 || (ready[2].revents & (POLLERR | POLLNVAL)) != 0) return false;
    }
    return true;
  }

  static int Fail(const absl::Status& status) {
    Complain("watch", status.message());
    return ExitStatusFor(status);
  }

  const WatchFlags& flags_;
  Revision after_;
  absl::Duration timeout_;
  bool lost_ = false;
  Printed printed_ = Printed::kAll;
  Coordinator coordinator_;
  Session session_;
  Signals signals_{SIGINT, SIGTERM, SIGHUP, SIGPIPE};
};

}  // namespace

int RunWatch(const WatchFlags& flags) { return WatchRun(flags).Run(); }

}  // namespace tenure::cli
