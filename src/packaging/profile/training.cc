// tenure_training: the load from which GCC learns which code is hot. train.sh runs it.
//
//   tenure_training DIRECTORY      keeps its files in this empty directory
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <latch>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tenure/replica.h"
#include "tenure/shared_value.h"
#include "tenure/tenure.h"

namespace tenure {
namespace {

using Clients = std::vector<Coordinator>;

// Instrumented code is slow, and so may the machine be.
constexpr absl::Duration kPatience = absl::Minutes(1);

void Check(const absl::Status& status) {
  if (status.ok()) return;
  std::fprintf(stderr, "tenure_training: %s\n", status.ToString().c_str());
  std::_Exit(1);
}

// ---- The loads

// Calls `work` with a name of its own, `times` times on each of `threads` threads of each client.
void Repeat(const Clients& clients, int threads, int times,
            absl::FunctionRef<void(const Coordinator&, const std::string& name, int time)> work) {
  std::vector<std::jthread> running;
  for (const Coordinator& client : clients) {
    for (int i = 0; i < threads; ++i) {
      running.emplace_back([&, name = absl::StrCat("training/", threads, "/", running.size())] {
        for (int time = 0; time < times; ++time) work(client, name, time);
      });
    }
  }
}

void CycleOwnLock(const Coordinator& client, const std::string& name, int time) {
  absl::StatusOr<LockGuard> guard = client.mutex(name).Lock({.wait = kPatience});
  Check(guard.status());
  if (time % 2 == 0) Check(guard->Unlock(kPatience));
}

void CycleContendedLock(const Coordinator& client, const std::string& /*name*/, int time) {
  CycleOwnLock(client, "contended", time);
  Check(client.mutex("contended").Inspect(kPatience).status());
}

// Each key runs once, and is replayed once.
void ExecuteKey(const Coordinator& client, const std::string& name, int time) {
  const auto operation = [time](Attempt&) -> absl::StatusOr<std::string> {
    return std::string(time % 400, 'x');
  };
  Check(client.idempotency("training")
            .Execute(absl::StrCat(name, "/", time / 2), "request", operation,
                     {.retention = absl::Seconds(1)})
            .status());
}

void SetAndGetValue(const Coordinator& client, const std::string& name, int time) {
  const SharedValue value = client.shared_value(name);
  Check(value.Set(std::string(time % 400, 'x'), {.timeout = kPatience}).status());
  Check(value.Get(kPatience).status());
}

// Cycles one lock with callbacks.
struct Chain {
  void Next() {
    if (cycles_left-- == 0) return running.count_down();
    mutex.Lock({.wait = kPatience}, [this](absl::StatusOr<LockGuard> granted) {
      Check(granted.status());
      guard = *std::move(granted);
      guard.Unlock(kPatience, [this](const absl::Status& released) {
        Check(released);
        Next();
      });
    });
  }

  Mutex mutex;
  int cycles_left;
  std::latch& running;
  LockGuard guard = {};
};

void RunChains(const Clients& clients, int in_flight, int cycles) {
  std::latch running(std::ssize(clients) * in_flight);
  std::vector<Chain> chains;
  for (const Coordinator& client : clients) {
    for (int i = 0; i < in_flight; ++i)
      chains.push_back({client.mutex(absl::StrCat("chain/", chains.size())), cycles, running});
  }
  for (Chain& chain : chains) chain.Next();
  running.wait();
}

void RunAllLoads(const Clients& clients) {
  Repeat({clients.back()}, 1, 500, CycleOwnLock);
  Repeat(clients, 8, 100, CycleOwnLock);
  Repeat(clients, 3, 100, CycleContendedLock);
  Repeat(clients, 8, 100, ExecuteKey);
  Repeat(clients, 4, 100, SetAndGetValue);
  RunChains(clients, 10, 100);
  RunChains(clients, 500, 8);
}

// ---- The deployments

// Returns addresses that were free a moment ago.
std::vector<std::string> FreeAddresses(int count) {
  std::vector<std::string> addresses;
  std::vector<int> sockets;
  for (int i = 0; i < count; ++i) {
    sockaddr_in address{.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    auto* const generic = reinterpret_cast<sockaddr*>(&address);
    socklen_t size = sizeof address;
    const int bound = sockets.emplace_back(socket(AF_INET, SOCK_STREAM, 0));
    if (bind(bound, generic, size) != 0 || getsockname(bound, generic, &size) != 0)
      Check(absl::UnavailableError("found no free port on 127.0.0.1"));
    addresses.push_back(absl::StrCat("127.0.0.1:", ntohs(address.sin_port)));
  }
  for (const int bound : sockets) close(bound);
  return addresses;
}

std::string WriteSecret(const std::filesystem::path& path) {
  std::random_device random;
  std::string secret;
  for (int i = 0; i < 8; ++i) absl::StrAppend(&secret, absl::Hex(random(), absl::kZeroPad8));
  std::ofstream(path) << secret;
  std::filesystem::permissions(path, std::filesystem::perms::owner_read);
  return path;
}

// A member warns when its cluster ends, which is no news here.
void DropLine(absl::string_view /*line*/) {}

// Runs three replicas in this process. Each appends its name to `common.data`.
void TrainCluster(const MemberOptions& common) {
  std::vector<std::string> members;
  for (const std::string& address : FreeAddresses(3))
    members.push_back(absl::StrCat("n", members.size(), "=", address));
  std::vector<Replica> replicas;
  Clients clients;
  for (const std::string& member : members) {
    ReplicaOptions options{.member = common, .read_environment = false};
    options.member.id = member.substr(0, member.find('='));
    options.member.cluster = absl::StrJoin(members, ",");
    options.member.assert_new = true;
    options.member.log = DropLine;
    if (!common.data.empty()) options.member.data += options.member.id;
    absl::StatusOr<Replica> replica = StartReplica(std::move(options));
    Check(replica.status());
    clients.push_back(replicas.emplace_back(*std::move(replica)).coordinator());
  }
  RunAllLoads(clients);
  // Together, because a replica that stops alone first waits for the others.
  std::vector<std::jthread> stopping;
  for (Replica& replica : replicas)
    stopping.emplace_back([&replica] { replica.Shutdown(absl::Seconds(1)).IgnoreError(); });
}

void Train(const std::filesystem::path& directory) {
  const absl::StatusOr<Coordinator> local = Open("memory:");
  Check(local.status());
  RunAllLoads({*local, *local, *local});
  const std::string secret = WriteSecret(directory / "secret");
  TrainCluster({});
  TrainCluster({.transport = TransportKind::kHttp2});
  TrainCluster({.data = directory / "default", .secret_file = secret});
  TrainCluster(
      {.data = directory / "http2", .transport = TransportKind::kHttp2, .secret_file = secret});
}

}  // namespace
}  // namespace tenure

int main(int argc, char** argv) {
  if (argc != 2) {
    std::fputs("usage: tenure_training DIRECTORY\n", stderr);
    return 64;
  }
  tenure::Train(argv[1]);
  return 0;
}
