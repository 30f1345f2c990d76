#include "groups/partition_threads.h"

#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/require.h"

namespace tenure::groups_internal {

absl::Status PartitionThreads::Run(WorkGroup group, WorkOptions options) {
  const std::stop_callback on_cancel(options.cancel, [this] { leave_.request_stop(); });
  options.cancel = leave_.get_token();
  group.Run(
      std::move(options),
      [this](Partition partition) {
        Send([&](Mail& mail) { mail.granted.push_back(std::move(partition)); });
      },
      [this](absl::Status status) { Send([&](Mail& mail) { mail.left = std::move(status); }); });

  absl::Status result;
  std::exception_ptr thrown;
  for (bool left = false; !left || !threads_.empty();) {
    Mail mail = Receive();
    Require(!left || mail.granted.empty(), "a member that has left gets no partition");
    for (const Threads::iterator thread : mail.ended) {
      thread->join();
      threads_.erase(thread);
    }
    for (Partition& partition : mail.granted) result.Update(StartThread(std::move(partition)));
    if (thrown == nullptr) thrown = mail.thrown;
    if (thrown != nullptr || !result.ok()) leave_.request_stop();
    if (mail.left.has_value()) result.Update(*mail.left);
    left |= mail.left.has_value();
  }
  if (thrown != nullptr) std::rethrow_exception(thrown);
  return result;
}

// Notifies under the mutex, because the receiver may destroy this object after the last mail.
void PartitionThreads::Send(absl::FunctionRef<void(Mail&)> write) {
  const std::lock_guard<std::mutex> lock(mutex_);
  write(mail_.has_value() ? *mail_ : mail_.emplace());
  arrived_.notify_one();
}

PartitionThreads::Mail PartitionThreads::Receive() {
  std::unique_lock<std::mutex> lock(mutex_);
  arrived_.wait(lock, [this] { return mail_.has_value(); });
  return *std::exchange(mail_, std::nullopt);
}

absl::Status PartitionThreads::StartThread(Partition partition) {
  const auto place = threads_.emplace(threads_.end());
  try {
    *place = std::thread([this, place, partition = std::move(partition)]() mutable {
      std::exception_ptr thrown;
      try {
        work_(partition);
      } catch (...) {
        thrown = std::current_exception();
      }
      partition = Partition();
      Send([&](Mail& mail) {
        mail.ended.push_back(place);
        if (mail.thrown == nullptr) mail.thrown = std::move(thrown);
      });
    });
  } catch (const std::system_error& error) {
    threads_.erase(place);
    return absl::ResourceExhaustedError(
        absl::StrCat("cannot start a thread for a partition (", error.what(),
                     "): raise the limit of threads, or use the callback form of Run"));
  }
  return absl::OkStatus();
}

}  // namespace tenure::groups_internal
