// Checks FileStorage: against the contract, for bounded growth, and under a member that restarts.
//
//   check_file_storage DIRECTORY        a new directory, which this program creates
#include <filesystem>
#include <future>
#include <iostream>
#include <memory>
#include <string>
#include <vector>

#include "file_storage.h"
#include "tenure/member.h"
#include "tenure/testing/storage_contract.h"

namespace {

absl::Status CheckContract() {
  const auto create = [](const std::string& directory) {
    return std::make_unique<FileStorage>(directory);
  };
  const auto results = tenure::testing::CheckStorage({.create = create});
  for (const auto& result : results) std::cout << result.rule << " " << result.status << "\n";
  return tenure::testing::Summary(results);
}

// Writes 6 MiB to a log that is trimmed all the time.
absl::Status CheckGrowth(const std::string& directory) {
  FileStorage storage(directory);
  absl::Status status = storage.Open({"n1", 1}).status();
  const auto payload = std::make_shared<const std::string>(128 << 10, 'x');
  for (tenure::Index index = 1; index <= 48 && status.ok(); ++index) {
    std::promise<absl::Status> promise;
    std::future<absl::Status> written = promise.get_future();
    tenure::raft::WriteBatch batch;
    batch.entries = {{.index = index, .term = 1, .payload = payload, .configuration = nullptr}};
    batch.trim_through = index - 1;
    storage.Write(std::move(batch), [promise = std::move(promise)](absl::Status result) mutable {
      promise.set_value(std::move(result));
    });
    status = written.get();
    if (std::filesystem::file_size(directory + "/records") > 2 << 20) {
      return absl::InternalError("the file is not compacted");
    }
  }
  return status;
}

absl::StatusOr<std::unique_ptr<tenure::Member>> Start(tenure::InProcessNetwork& network,
                                                      const std::string& directory, bool first) {
  return tenure::Member::Start({.id = "n1", .cluster = "n1=a:1", .assert_new = first},
                               network.NewTransport(), std::make_unique<FileStorage>(directory));
}

// A member stops while a lock is held. After the restart, the lock has the same holder.
absl::Status CheckRestart(const std::string& directory) {
  const auto network = tenure::NewInProcessNetwork();
  tenure::Revision token = 0;
  {
    const auto member = Start(*network, directory, /*first=*/true);
    if (!member.ok()) return member.status();
    tenure::Coordinator coordinator = (*member)->coordinator();
    const auto guard = coordinator.mutex("printer").Lock({.wait = absl::Seconds(60)});
    if (!guard.ok()) return guard.status();
    token = guard->token();
    (*member)->Stop();
  }
  const auto member = Start(*network, directory, /*first=*/false);
  if (!member.ok()) return member.status();
  const auto lock = (*member)->coordinator().mutex("printer").Inspect(absl::Seconds(60));
  if (!lock.ok()) return lock.status();
  return lock->holder.token == token ? absl::OkStatus() : absl::DataLossError("the lock is lost");
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2) {
    std::cerr << "usage: check_file_storage DIRECTORY\n";
    return 64;
  }
  const std::string directory = argv[1];
  std::filesystem::create_directories(directory + "/growth");
  std::filesystem::create_directories(directory + "/member");
  absl::Status status = CheckContract();  // first, while this process has no other thread
  if (status.ok()) status = CheckGrowth(directory + "/growth");
  if (status.ok()) status = CheckRestart(directory + "/member");
  std::cout << status << "\n";
  return status.ok() ? 0 : 1;
}
