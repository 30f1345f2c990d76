// One copy of a service that keeps balances. A work group routes each account to one copy, and that
// copy keeps the account's lock. So most deposits need no message to the cluster.
//
//   routed_accounts tenure://127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403 NAME DIRECTORY
//
// Each line of the input is a request, such as "alice 250". The answer is the new balance, or the
// name of the copy to ask. All copies share DIRECTORY, which stands for a database.
//
// The routes only make the service fast. The locks make it right: while an account moves, two
// copies may both think that it is theirs.
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cinttypes>
#include <cstdint>
#include <cstdio>
#include <iostream>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "tenure/kept_locks.h"
#include "tenure/tenure.h"
#include "tenure/work_group.h"

namespace {

// Reads an account's file, and first sets the balance if one is given. Both raise the file's fence,
// and refuse a lower token (docs/use/fencing.md).
absl::StatusOr<std::int64_t> Access(const std::string& path, tenure::Revision token,
                                    std::optional<std::int64_t> new_balance = std::nullopt) {
  const int file = open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644);
  if (file < 0) return absl::UnavailableError("cannot open " + path);
  char text[64] = {};
  tenure::Revision fence = 0;
  std::int64_t balance = 0;
  const bool read = flock(file, LOCK_EX) == 0 && pread(file, text, sizeof text - 1, 0) >= 0;
  std::sscanf(text, "%" SCNu64 " %" SCNd64, &fence, &balance);
  absl::Status status = read ? tenure::FencingGate(fence).Admit(token)
                             : absl::UnavailableError("cannot read " + path);
  balance = new_balance.value_or(balance);
  const std::string line = absl::StrFormat("%20d %20d\n", token, balance);
  if (status.ok() && pwrite(file, line.data(), line.size(), 0) != std::ssize(line))
    status = absl::DataLossError("cannot write to " + path);
  close(file);
  return status.ok() ? absl::StatusOr<std::int64_t>(balance) : status;
}

absl::StatusOr<std::string> Deposit(const tenure::KeptLocks& locks, const std::string& directory,
                                    const std::string& account, int cents) {
  absl::StatusOr<tenure::LockGuard> guard =
      locks.Lock("accounts/" + account, {.wait = absl::Seconds(15)});
  if (!guard.ok()) return guard.status();
  const std::string path = directory + "/" + absl::BytesToHexString(account);
  const tenure::Revision token = guard->token();
  absl::StatusOr<std::int64_t> balance = Access(path, token);
  if (balance.ok()) balance = Access(path, token, *balance + cents);
  // After an error the guard releases the lock, so the next deposit gets a higher token.
  if (!balance.ok()) return balance.status();
  locks.Keep(*std::move(guard));
  return absl::StrCat("has ", *balance, ", token ", token);
}

// Makes this copy a member of the group, and follows which copy owns which account.
class Routes {
 public:
  Routes(const tenure::WorkGroup& group, const std::string& name)
      : member_([group, name](std::stop_token stop) {
          const absl::Status left =
              group.Run({.partitions = 64, .value = name, .id = name, .cancel = std::move(stop)},
                        [](const tenure::Partition& partition) { partition.AwaitStop(); });
          if (!left.ok()) std::cerr << left << "\n";
        }),
        follower_([this, observer = group.Observe()](const std::stop_token& stop) mutable {
          while (!stop.stop_requested()) {
            absl::StatusOr<tenure::GroupDescription> next =
                observer.Next(absl::InfiniteDuration(), stop);
            if (!next.ok() && tenure::KindOf(next.status()) == tenure::ErrorKind::kRefused) return;
            const std::lock_guard lock(mutex_);
            if (next.ok()) latest_ = *std::move(next);
          }
        }) {}

  // Empty if the account has no owner just now. Any copy may serve it then.
  std::string OwnerOf(const std::string& account) const {
    const std::lock_guard lock(mutex_);
    const tenure::PartitionOwner* const owner = latest_.OwnerOf(account);
    return owner == nullptr ? "" : owner->value;
  }

 private:
  mutable std::mutex mutex_;
  tenure::GroupDescription latest_;
  std::jthread member_;
  std::jthread follower_;
};

}  // namespace

int main(int argc, char** argv) {
  const absl::StatusOr<tenure::Coordinator> coordinator =
      argc == 4 ? tenure::Open(argv[1])
                : absl::InvalidArgumentError("usage: routed_accounts URI NAME DIRECTORY");
  if (!coordinator.ok()) {
    std::cerr << coordinator.status().message() << "\n";
    return 64;
  }
  const std::string name = argv[2];
  const Routes routes(tenure::WorkGroup(*coordinator, "accounts"), name);
  const tenure::KeptLocks locks(*coordinator);
  std::string account;
  for (int cents = 0; std::cin >> account >> cents;) {
    const std::string owner = routes.OwnerOf(account);
    const absl::StatusOr<std::string> answer =
        owner.empty() || owner == name ? Deposit(locks, argv[3], account, cents) : "is at " + owner;
    std::cout << account << " " << answer.value_or(answer.status().ToString()) << std::endl;
  }
  if (std::cin.eof()) return 0;
  std::cerr << "a request is an account and a number of cents\n";
  return 65;
}
