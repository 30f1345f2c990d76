// A client for the tests of the status page. Unlike `tenure lock`, it takes many locks, and names
// with any bytes.
//
//   hold_locks ENDPOINTS LABEL TTL_SECONDS CA_FILE TOKEN_FILE [PARTITIONS]
//
// Reads one name a line from standard input, in hexadecimal. Prints "held" when it has all those
// locks, and keeps them until it is killed.
//
// With PARTITIONS, each name is a work group that it joins as the only member. Unlike `tenure
// work`, it starts no process. It gives up each partition whose number ends with 7.
#include <unistd.h>

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <iostream>
#include <mutex>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "tenure/http2/connect.h"
#include "tenure/work_group.h"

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
  std::uint32_t partitions = 0;
  if (argc < 6 || argc > 7 || !absl::SimpleAtoi(argv[3], &ttl_seconds) ||
      (argc == 7 && !absl::SimpleAtoi(argv[6], &partitions))) {
    ExitUnlessOk(absl::InvalidArgumentError(
        "give ENDPOINTS LABEL TTL_SECONDS CA_FILE TOKEN_FILE [PARTITIONS]"));
  }
  const tenure::SessionOptions session{.ttl = absl::Seconds(ttl_seconds), .label = argv[2]};
  absl::StatusOr<tenure::Coordinator> coordinator = tenure::http2::Connect(
      absl::StrSplit(argv[1], ','),
      {.coordinator = {.session = session}, .tls_ca = argv[4], .bearer_token_file = argv[5]});
  ExitUnlessOk(coordinator.status());

  std::mutex mutex;
  std::deque<tenure::LockGuard> guards;
  std::deque<tenure::Partition> kept;
  std::condition_variable granted;
  std::size_t asked = 0, got = 0;
  const auto await_open_at_most = [&](std::size_t requests) {
    std::unique_lock lock(mutex);
    granted.wait(lock, [&] { return asked - got <= requests; });
  };
  for (std::string line; std::getline(std::cin, line);) {
    await_open_at_most(kRequestsAtOnce);
    if (partitions != 0) {
      asked += partitions;
      const std::string name = absl::HexStringToBytes(line);
      const auto work = [&, name](tenure::Partition partition) {
        // The member does not take a broken partition again while its work goes on.
        if (partition.number() % 10 == 7) {
          coordinator->BreakLock(absl::StrCat(tenure::kGroupPrefix, name, ":", partition.number()),
                                 partition.token(), "", absl::Minutes(1), ExitUnlessOk);
        }
        const std::lock_guard lock(mutex);
        kept.push_back(std::move(partition));
        ++got;
        granted.notify_one();
      };
      tenure::WorkGroup(*coordinator, name)
          .Run({.partitions = partitions,
                .session = session,
                .drain_timeout = absl::InfiniteDuration()},
               work, ExitUnlessOk);
      continue;
    }
    ++asked;
    coordinator->mutex(absl::HexStringToBytes(line))
        .Lock({}, [&](absl::StatusOr<tenure::LockGuard> guard) {
          ExitUnlessOk(guard.status());
          const std::lock_guard lock(mutex);
          guards.push_back(*std::move(guard));
          ++got;
          granted.notify_one();
        });
  }
  await_open_at_most(0);
  std::cout << "held" << std::endl;
  while (true) pause();
}
