#include "testing/transport_contract/check.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <exception>
#include <future>
#include <memory>
#include <system_error>
#include <thread>

#include "absl/strings/str_cat.h"
#include "base/on_loop.h"
#include "base/threadless_loop.h"
#include "base/threads/start_thread.h"

namespace tenure::for_testing::transport_contract {

absl::Status Check::Run(const TransportContractOptions& options, void (*rule)(Check&)) {
  const auto check = std::make_shared<Check>(options);
  check->Step("the start of the check");
  std::thread thread;
  absl::Status started = StartThread("check", &thread, [check, rule] {
    try {
      rule(*check);
    } catch (const std::exception& error) {
      check->Fail(absl::StrCat("a call threw an exception: ", error.what()));
    }
    check->Locked([&] { check->ended_ = true; });
  });
  if (!started.ok()) return started;
  // The first missed deadline fails the check, which frees stuck receivers. That often ends a
  // blocked call, so the thread gets a second chance to clean up.
  bool ended = check->AwaitEnd();
  if (!ended) ended = check->AwaitEnd();
  ended ? thread.join() : thread.detach();
  const std::lock_guard lock(check->mutex_);
  return check->result_;
}

// False if a step misses its deadline. The check has then failed, and the step has a new deadline.
bool Check::AwaitEnd() {
  std::unique_lock lock(mutex_);
  while (!ended_) {
    const Instant now = ReadMonotonicClocks();
    if (now.Reached(step_deadline_)) {
      if (result_.ok() || absl::IsUnimplemented(result_)) {
        result_ = absl::DeadlineExceededError(
            absl::StrCat(step_, " did not return within ", absl::FormatDuration(options_.timeout)));
      }
      step_deadline_ = now + options_.timeout;
      changed_.notify_all();
      return false;
    }
    const absl::Duration left = step_deadline_.LeaderElapsed(now);
    changed_.wait_for(lock, left);
  }
  return true;
}

Check::~Check() {
  for (const int socket : reserved_sockets_) close(socket);
}

bool Check::ok() {
  const std::lock_guard lock(mutex_);
  return result_.ok();
}

void Check::SetResult(absl::Status result) {
  Locked([&] { result_.Update(std::move(result)); });
}
void Check::Fail(absl::string_view how) { SetResult(absl::FailedPreconditionError(how)); }
void Check::Skip(absl::string_view why) { SetResult(absl::UnimplementedError(why)); }

void Check::Locked(absl::FunctionRef<void()> access) {
  const std::lock_guard lock(mutex_);
  access();
  changed_.notify_all();
}

void Check::Block(absl::FunctionRef<bool()> done, absl::Duration limit) {
  const auto over = [&] { return !result_.ok() || done(); };
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, limit, over);
}

void Check::Step(absl::string_view what, absl::Duration extra) {
  Locked([&] {
    step_ = std::string(what);
    step_deadline_ = ReadMonotonicClocks() + (options_.timeout + extra);
  });
}

void Check::On(Loop& loop, absl::string_view what, absl::FunctionRef<void()> work) {
  Step(what);
  bool ran = false;
  RunOn(loop, [&](std::promise<void> /*end*/) {
    work();
    ran = true;
  });
  if (!ran) Fail(absl::StrCat("the Loop dropped the work that calls ", what));
}

Instant Check::Now() { return in_virtual_time() ? virtual_loop_->Now() : ReadMonotonicClocks(); }

void Check::Wait(absl::FunctionRef<bool()> done, absl::Duration limit) {
  Step("a wait of the suite", limit);
  if (!in_virtual_time()) return Block(done, limit);
  bool over = false;
  const TimerHandle timer = virtual_loop_->At(Now() + limit, [&] { over = true; });
  virtual_loop_->Drive([] {},
                       [&] {
                         const std::lock_guard lock(mutex_);
                         return over || !result_.ok() || done();
                       });
}

bool Check::Await(absl::string_view otherwise, absl::FunctionRef<bool()> done,
                  absl::FunctionRef<void()> attempt) {
  const Instant deadline = Now() + options_.timeout;
  absl::Duration pause = absl::Milliseconds(10);
  while (ok()) {
    attempt();
    Wait(done, pause);
    bool happened = false;
    Locked([&] { happened = done(); });
    if (happened) break;
    if (Now().Reached(deadline))
      Fail(absl::StrCat(otherwise, " within ", absl::FormatDuration(options_.timeout)));
    pause = std::min(2 * pause, absl::Milliseconds(250));
  }
  return ok();
}

void Check::Watch() {
  Wait([] { return false; }, options_.quiet_time);
}

void Check::Adopt(Loop& loop) {
  if (const absl::Status runs = loop.status(); !runs.ok())
    Fail(absl::StrCat("a Loop does not run: ", runs.ToString()));
  if (!HasThread(loop)) virtual_loop_ = &loop;
}

// The socket stays bound until the check ends, so the kernel gives its port to no other process.
// The transport can still bind the port, because this socket does not listen (socket(7),
// SO_REUSEADDR).
std::string Check::NewAddress() {
  if (!ok()) return "";
  Step("new_address");
  if (options_.new_address != nullptr) return options_.new_address();
  const int reserved = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (reserved >= 0) reserved_sockets_.push_back(reserved);
  sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  socklen_t size = sizeof(address);
  const int on = 1;
  if (reserved < 0 || setsockopt(reserved, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) != 0 ||
      bind(reserved, generic, size) != 0 || getsockname(reserved, generic, &size) != 0) {
    SetResult(absl::UnavailableError(absl::StrCat(
        "the suite cannot reserve a port of 127.0.0.1: ", std::generic_category().message(errno),
        "; set new_address")));
  }
  return absl::StrCat("127.0.0.1:", ntohs(address.sin_port));
}

}  // namespace tenure::for_testing::transport_contract
