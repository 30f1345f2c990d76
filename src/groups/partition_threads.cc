#include "groups/partition_threads.h"

#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/require.h"
#include "groups/ownership.h"

namespace tenure::groups_internal {

absl::Status PartitionThreads::Run(Start start, WorkOptions options) {
  const std::stop_callback on_cancel(options.cancel, [this] { leave_.request_stop(); });
  options.cancel = leave_.get_token();
  start(
      std::move(options),
      [this](Partition partition) {
        Send([&](Mail& mail) { mail.granted.push_back(std::move(partition)); });
      },
      [this](absl::Status status) { Send([&](Mail& mail) { mail.left = std::move(status); }); });

  absl::Status result;
  std::exception_ptr thrown;
  for (bool left = false; !left || !threads_.empty();) {
    Mail mail;
    const bool arrived = monitor_.Await([&] {
      if (!mail_.has_value()) return false;
      mail = *std::exchange(mail_, std::nullopt);
      return true;
    });
    if (!arrived) return absl::CancelledError("this process was killed: destroy its objects");
    Require(!left || mail.granted.empty(), "a member that has left gets no partition");
    for (const Threads::iterator thread : mail.ended) {
      thread->Join();
      threads_.erase(thread);
    }
    for (Partition& partition : mail.granted) StartWork(std::move(partition));
    if (thrown == nullptr) thrown = mail.thrown;
    if (thrown != nullptr) leave_.request_stop();
    if (mail.left.has_value()) result = *mail.left;
    left |= mail.left.has_value();
  }
  if (thrown != nullptr) std::rethrow_exception(thrown);
  return result;
}

void PartitionThreads::Send(absl::FunctionRef<void(Mail&)> write) {
  monitor_.Change([&] { write(mail_.has_value() ? *mail_ : mail_.emplace()); });
}

void PartitionThreads::StartWork(Partition partition) {
  const auto place = threads_.emplace(threads_.end());
  const auto shared = std::make_shared<Partition>(std::move(partition));
  const absl::Status started = place->Start(loop_, [this, place, shared] {
    Ownership::BindWorkToThisThread(*shared);
    std::exception_ptr thrown;
    try {
      work_(*shared);
    } catch (...) {
      thrown = std::current_exception();
    }
    *shared = Partition();
    Send([&](Mail& mail) {
      mail.ended.push_back(place);
      if (mail.thrown == nullptr) mail.thrown = std::move(thrown);
    });
  });
  if (started.ok()) return;
  threads_.erase(place);
  shared->Fail(absl::ResourceExhaustedError(
      absl::StrCat(started.message(), "; or use the callback form of Run")));
}

}  // namespace tenure::groups_internal
