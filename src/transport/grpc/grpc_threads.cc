#include "transport/grpc/grpc_threads.h"

#include <grpc/support/cpu.h>
#include <grpcpp/create_channel.h>

#include <algorithm>
#include <memory>
#include <mutex>

#include "base/threads/start_thread.h"

namespace tenure::net {

absl::Status StartGrpcThreads() {
  // The threads that gRPC starts besides its pool: two executors, two for timers, and two for the
  // event engine's timers. Two more are a safety margin.
  constexpr int kThreadsBesidesPool = 8;
  static std::mutex mutex;
  static const std::shared_ptr<::grpc::Channel>* kept = nullptr;
  const std::lock_guard lock(mutex);
  if (kept != nullptr) return absl::OkStatus();
  const int pool = std::clamp(static_cast<int>(gpr_cpu_num_cores()), 2, 32);
  if (absl::Status room = CheckRoomForThreads(pool + kThreadsBesidesPool); !room.ok()) return room;
  // A channel that is never destroyed keeps gRPC's threads running. Without credentials it is a
  // "lame" channel, which never connects.
  kept = new std::shared_ptr<::grpc::Channel>(::grpc::CreateChannel("", nullptr));
  return absl::OkStatus();
}

}  // namespace tenure::net
