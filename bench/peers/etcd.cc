// The benchmark's Locker for etcd, which uses etcd's own lock service. Each thread has its own
// lease and connection. The threads are spread over the members round-robin.
#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>

#include <chrono>
#include <utility>
#include <vector>

#include "bench/peers/etcd_lease.grpc.pb.h"
#include "bench/peers/etcd_lock.grpc.pb.h"
#include "bench/peers/locker.h"

namespace tenure::bench {
namespace {

void Require(const ::grpc::Status& status) {
  if (!status.ok()) Fail("etcd: " + status.error_message());
}

class EtcdLocker final : public Locker {
 public:
  EtcdLocker(const std::string& address, const std::string& name) {
    // Gives this channel a TCP connection of its own, which gRPC would otherwise share among
    // threads.
    ::grpc::ChannelArguments arguments;
    arguments.SetInt("grpc.use_local_subchannel_pool", 1);
    const auto channel =
        ::grpc::CreateCustomChannel(address, ::grpc::InsecureChannelCredentials(), arguments);
    locks_ = v3lockpb::Lock::NewStub(channel);
    etcdserverpb::LeaseGrantRequest asked;
    asked.set_ttl(600);
    etcdserverpb::LeaseGrantResponse lease;
    ::grpc::ClientContext context;
    context.set_wait_for_ready(true);  // the server may have just been started
    context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(30));
    Require(etcdserverpb::Lease::NewStub(channel)->LeaseGrant(&context, asked, &lease));
    lock_.set_name(name);
    lock_.set_lease(lease.id());
  }
  void Lock() override {
    ::grpc::ClientContext context;
    v3lockpb::LockResponse granted;
    Require(locks_->Lock(&context, lock_, &granted));
    held_.set_key(std::move(*granted.mutable_key()));
  }
  void Unlock() override {
    ::grpc::ClientContext context;
    v3lockpb::UnlockResponse done;
    Require(locks_->Unlock(&context, held_, &done));
  }

 private:
  std::unique_ptr<v3lockpb::Lock::Stub> locks_;
  v3lockpb::LockRequest lock_;
  v3lockpb::UnlockRequest held_;
};

}  // namespace

LockerFactory EtcdLocks(const std::string& addresses) {
  std::vector<std::string> members;
  for (std::size_t at = 0; at != std::string::npos;) {
    const std::size_t comma = addresses.find(',', at);
    members.push_back(addresses.substr(at, comma - at));
    at = comma == std::string::npos ? comma : comma + 1;
  }
  return [members](int i, const std::string& name) {
    return std::make_unique<EtcdLocker>(members[static_cast<std::size_t>(i) % members.size()],
                                        name);
  };
}

}  // namespace tenure::bench
