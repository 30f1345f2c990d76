#include "transport/tls/tls_watch.h"

#include <mutex>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/threads/start_thread.h"
#include "base/threads/steady_condition.h"

namespace tenure::net {

class TlsWatch::State {
 public:
  explicit State(std::shared_ptr<Tls> tls) : tls_(std::move(tls)) { CheckFiles(/*starting=*/true); }

  void Run() {
    std::unique_lock lock(mutex_);
    while (!changed_.wait_for(lock, absl::Milliseconds(500), [this] { return stopping_; })) {
      lock.unlock();
      tls_->Refresh();
      CheckFiles(/*starting=*/false);
      lock.lock();
    }
    stopped_ = true;
    changed_.notify_all();
  }

  // Asks Run to return, and waits for that. False if Run has not returned within a second.
  bool Stop() {
    std::unique_lock lock(mutex_);
    stopping_ = true;
    changed_.notify_all();
    return changed_.wait_for(lock, absl::Seconds(1), [this] { return stopped_; });
  }

  std::vector<LogRecord> DrainNotices() {
    const std::lock_guard lock(mutex_);
    return std::exchange(notices_, {});
  }

  std::string Warning() const {
    const std::lock_guard lock(mutex_);
    if (fault_.ok()) return warning_;
    return absl::StrCat(warning_, warning_.empty() ? "" : "; ", "cannot use ", fault_.message());
  }

 private:
  using Level = LogRecord::Level;

  static constexpr std::size_t kNoticesMax = 64;

  void CheckFiles(bool starting) {
    const absl::Status fault = tls_->fault();
    const std::string warning = tls_->Warning();
    const std::lock_guard lock(mutex_);
    if (fault != fault_) {
      Note(fault.ok() ? Level::kInfo : Level::kWarning,
           fault.ok()
               ? "can use its TLS files again"
               : absl::StrCat(fault.message(), starting ? "; the rest is in force"
                                                        : "; the earlier content stays in force"),
           {{"event", fault.ok() ? "tls_usable" : "tls_unusable"}});
    }
    for (const std::string& option : tls_->DrainReplaced())
      Note(Level::kInfo, "uses a new " + option, {{"event", "tls_renewed"}, {"option", option}});
    if (tls_->DrainReplacedAllSecrets()) {
      Note(Level::kWarning,
           "the new secret_file shares no line with the earlier one, so each process that lacks it "
           "loses its connection: keep the old line until all have the new one "
           "(docs/operate/security.md, Change the secret)",
           {{"event", "secret_replaced"}});
    }
    if (warning != warning_ && !warning.empty())
      Note(Level::kWarning, warning, {{"event", "tls_warning"}});
    fault_ = fault;
    warning_ = warning;
  }

  void Note(Level level, std::string line, std::vector<LogRecord::Field> fields) {
    if (notices_.size() == kNoticesMax) notices_.erase(notices_.begin());
    notices_.push_back({.level = level, .message = std::move(line), .fields = std::move(fields)});
  }

  const std::shared_ptr<Tls> tls_;
  mutable std::mutex mutex_;
  SteadyCondition changed_;
  bool stopping_ = false;
  bool stopped_ = false;
  absl::Status fault_;
  std::string warning_;
  std::vector<LogRecord> notices_;
};

TlsWatch::TlsWatch(std::shared_ptr<Tls> tls) : state_(std::make_shared<State>(std::move(tls))) {}

absl::StatusOr<std::unique_ptr<TlsWatch>> TlsWatch::Start(std::shared_ptr<Tls> tls) {
  std::unique_ptr<TlsWatch> watch(new TlsWatch(std::move(tls)));
  const absl::Status started =
      StartThread("tls", &watch->thread_, [state = watch->state_] { state->Run(); });
  if (!started.ok()) return started;
  return watch;
}

TlsWatch::~TlsWatch() {
  if (!thread_.joinable()) return;
  if (state_->Stop()) {
    thread_.join();
  } else {
    thread_.detach();
  }
}

std::vector<LogRecord> TlsWatch::DrainNotices() { return state_->DrainNotices(); }

std::string TlsWatch::Warning() const { return state_->Warning(); }

}  // namespace tenure::net
