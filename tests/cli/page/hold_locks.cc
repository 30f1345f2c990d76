// A client for the tests of the status page. Unlike `tenure lock`, it takes many locks, and names
// with any bytes.
//
//   hold_locks ENDPOINTS LABEL TTL_SECONDS CA_FILE TOKEN_FILE
//
// Reads one name a line from standard input, in hexadecimal. Prints "held" when it has all those
// locks, and keeps them until it is killed.
#include <unistd.h>

#include <condition_variable>
#include <cstddef>
#include <cstdlib>
#include <deque>
#include <iostream>
#include <mutex>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "tenure/http2/connect.h"

namespace {

constexpr std::size_t kRequestsAtOnce = 2000;

void ExitUnlessOk(const absl::Status& status) {
  if (status.ok()) return;
  std::cerr << "hold_locks: " << status << std::endl;
  std::_Exit(1);
}

}  // namespace

int main(int argc, char** argv) {
  int ttl_seconds = 0;
  if (argc != 6 || !absl::SimpleAtoi(argv[3], &ttl_seconds))
    ExitUnlessOk(absl::InvalidArgumentError("give ENDPOINTS LABEL TTL_SECONDS CA_FILE TOKEN_FILE"));
  const absl::StatusOr<tenure::Coordinator> coordinator = tenure::http2::Connect(
      absl::StrSplit(argv[1], ','),
      {.coordinator = {.session = {.ttl = absl::Seconds(ttl_seconds), .label = argv[2]}},
       .tls_ca = argv[4],
       .bearer_token_file = argv[5]});
  ExitUnlessOk(coordinator.status());

  std::mutex mutex;
  std::deque<tenure::LockGuard> guards;
  std::condition_variable granted;
  std::size_t asked = 0;
  const auto await_open_at_most = [&](std::size_t requests) {
    std::unique_lock lock(mutex);
    granted.wait(lock, [&] { return asked - guards.size() <= requests; });
  };
  for (std::string line; std::getline(std::cin, line); ++asked) {
    await_open_at_most(kRequestsAtOnce);
    coordinator->mutex(absl::HexStringToBytes(line))
        .Lock({}, [&](absl::StatusOr<tenure::LockGuard> guard) {
          ExitUnlessOk(guard.status());
          const std::lock_guard lock(mutex);
          guards.push_back(*std::move(guard));
          granted.notify_one();
        });
  }
  await_open_at_most(0);
  std::cout << "held" << std::endl;
  while (true) pause();
}
