// The clients of the relay: the fastest known ways to send requests over one stream.
//
// Both clients end the process with a line on standard error when the stream breaks, because a
// partial run is useless.
#ifndef TENURE_BENCH_FLOOR_CLIENT_H_
#define TENURE_BENCH_FLOOR_CLIENT_H_

#include <grpcpp/alarm.h>
#include <grpcpp/generic/generic_stub.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "bench/floor/duplex.h"
#include "bench/floor/floor.pb.h"
#include "bench/floor/loop.h"

namespace tenure::bench::floor {

// A stream to the relay's leader, with its own completion queue.
class Connection {
 public:
  using Rpc = grpc::GenericClientAsyncReaderWriter;

  // Returns when the stream is open.
  Connection(const std::string& address, std::chrono::microseconds spin,
             std::function<void(grpc::ByteBuffer*)> on_frame);
  ~Connection();

  Loop& loop() { return loop_; }
  grpc::CompletionQueue* queue() { return &queue_; }
  Duplex<Rpc>& duplex() { return *duplex_; }

 private:
  grpc::GenericStub stub_;
  grpc::ClientContext context_;
  grpc::CompletionQueue queue_;
  Loop loop_;
  std::unique_ptr<Rpc> rpc_;
  std::optional<Duplex<Rpc>> duplex_;
};

// A client with one operation at a time. The calling thread polls the completion queue itself.
class DirectClient {
 public:
  DirectClient(const std::string& address, std::chrono::microseconds spin);

  void Call(std::string_view payload);

 private:
  void OnFrame(grpc::ByteBuffer* buffer);

  Frame frame_;
  ReplyFrame replies_;
  bool answered_ = false;
  Connection connection_;  // last, so that it is destroyed before the fields that its events use
};

// A client with many operations at a time. Its own thread does all input and output. One frame is
// in flight, and operations that arrive meanwhile join the next frame.
class SharedClient {
 public:
  class Callback {
   public:
    virtual ~Callback() = default;
    // Runs on the client's thread, and may call Submit. `arrived` is when the reply's frame
    // arrived, so it is the same for all replies of that frame.
    virtual void OnReply(const std::string& payload,
                         std::chrono::steady_clock::time_point arrived) = 0;
  };

  SharedClient(const std::string& address, std::chrono::microseconds spin);
  ~SharedClient();

  // Blocks until the reply arrives. Any number of threads may call it.
  void Call(std::string_view payload);

  void Submit(std::string_view payload, Callback* callback);

 private:
  // The operations of one frame. All blocking callers wait on the futex `done`, so one wake-up is
  // enough. `readers` counts the callers that still need the replies.
  struct Batch {
    uint64_t first_id = 0;
    Frame frame;
    std::vector<Callback*> callbacks;  // one for each operation; null: a blocking caller
    ReplyFrame replies;
    std::atomic<uint32_t> readers{0};
    std::atomic<uint32_t> done{0};
  };

  void Run();
  void OnFrame(grpc::ByteBuffer* buffer);
  void WriteNext();
  // Adds an operation to the next batch; the caller holds mutex_. True if the caller must then call
  // Wake(), because the client's thread sleeps.
  bool AddLocked(std::string_view payload, Callback* callback);
  void Wake();
  Batch* FreeBatch();

  std::mutex mutex_;
  Batch* next_ = nullptr;  // guarded by mutex_
  // Guarded by mutex_: the client's thread has nothing in flight and nothing to write, so a new
  // operation must wake it.
  bool asleep_ = false;
  bool alarm_pending_ = false;  // guarded by mutex_
  bool stopping_ = false;       // guarded by mutex_
  uint64_t next_id_ = 1;        // guarded by mutex_
  Batch* in_flight_ = nullptr;
  std::deque<std::unique_ptr<Batch>> batches_;
  grpc::Alarm alarm_;
  Tag woken_;
  Connection connection_;
  std::thread thread_;
};

}  // namespace tenure::bench::floor

#endif  // TENURE_BENCH_FLOOR_CLIENT_H_
