// The Client for etcd. It uses etcd's lock service, one channel and one lease.
#include <grpcpp/create_channel.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/impl/codegen/proto_utils.h>
#include <grpcpp/security/credentials.h>
#include <unistd.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <ranges>
#include <string>
#include <vector>

#include "bench/load/client.h"
#include "bench/load/etcd.pb.h"

namespace tenure::bench {
namespace {

class EtcdClient final : public Client {
 public:
  explicit EtcdClient(const std::string& address)
      : stub_(::grpc::CreateChannel(address, ::grpc::InsecureChannelCredentials())) {
    etcd::LeaseGrantRequest request;
    request.set_ttl_seconds(86'400);  // outlasts the run, so the client need not renew it
    lease_ = Call<etcd::LeaseGrantResponse>("/etcdserverpb.Lease/LeaseGrant", request).id();
  }

  // etcd tells waiters apart by their leases, so only one thread of a process may use `name`.
  Cycle OwnLock(const std::string& name) override {
    etcd::LockRequest lock;
    lock.set_name(name);
    lock.set_lease(lease_);
    return [this, lock] {
      etcd::UnlockRequest unlock;
      unlock.set_key(Call<etcd::LockResponse>("/v3lockpb.Lock/Lock", lock).key());
      Call<etcd::UnlockResponse>("/v3lockpb.Lock/Unlock", unlock);
    };
  }

  // The outcome stays as long as the lease. A lease for each key would cost etcd a third command.
  void Execute(const std::string& key) override {
    if (!Commit(Claiming(key))) Fail("etcd already had " + key);
    etcd::TxnRequest store = IfOwner(key);
    AddPut(key, kOutcome, store);
    if (!Commit(store)) Fail("etcd no longer had " + key);
  }

  // Two plain transactions are quicker than the lock service, and have no queue.
  void RunChains(const std::vector<std::string>& names, const Again& again) override {
    ::grpc::CompletionQueue queue;
    std::vector<Chain> chains(names.size());
    for (const auto& [chain, name] : std::views::zip(chains, names)) {
      chain.claim = Claiming(name);
      chain.release = IfOwner(name);
      chain.release.add_success()->mutable_delete_range()->set_key(name);
      Send(chain, queue);
    }
    for (std::size_t running = chains.size(); running > 0;) {
      Chain& chain = *static_cast<Chain*>(AwaitTag(queue));
      if (!chain.status.ok()) Fail("etcd: " + chain.status.error_message());
      if (!chain.response.succeeded()) Fail("etcd refused a lock that only one chain wants");
      chain.holds = !chain.holds;
      if (chain.holds || again(static_cast<std::size_t>(&chain - chains.data()))) {
        Send(chain, queue);
      } else {
        --running;
      }
    }
  }

 private:
  using Message = google::protobuf::MessageLite;
  static constexpr char kTxnMethod[] = "/etcdserverpb.KV/Txn";

  struct Chain {
    etcd::TxnRequest claim;
    etcd::TxnRequest release;
    bool holds = false;
    // Of the call in flight.
    std::optional<::grpc::ClientContext> context;
    etcd::TxnResponse response;
    ::grpc::Status status;
  };

  void Send(Chain& chain, ::grpc::CompletionQueue& queue) {
    const auto call = stub_.PrepareUnaryCall(&chain.context.emplace(), kTxnMethod,
                                             chain.holds ? chain.release : chain.claim, &queue);
    call->StartCall();
    call->Finish(&chain.response, &chain.status, &chain);
  }

  static void* AwaitTag(::grpc::CompletionQueue& queue) {
    void* tag = nullptr;
    bool ok = false;
    if (!queue.Next(&tag, &ok)) Fail("gRPC has shut its queue down");
    return tag;
  }

  // Creates the key with this process as its owner, unless it exists.
  etcd::TxnRequest Claiming(const std::string& key) const {
    etcd::TxnRequest request;
    etcd::TxnRequest::Compare& compare = *request.add_compare();
    compare.set_key(key);
    compare.set_version(0);
    AddPut(key, owner_, request);
    return request;
  }

  etcd::TxnRequest IfOwner(const std::string& key) const {
    etcd::TxnRequest request;
    etcd::TxnRequest::Compare& compare = *request.add_compare();
    compare.set_key(key);
    compare.set_target(etcd::TxnRequest::Compare::VALUE);
    compare.set_value(owner_);
    return request;
  }

  void AddPut(const std::string& key, const std::string& value, etcd::TxnRequest& request) const {
    etcd::TxnRequest::Put& put = *request.add_success()->mutable_put();
    put.set_key(key);
    put.set_value(value);
    put.set_lease(lease_);
  }

  bool Commit(const etcd::TxnRequest& request) {
    return Call<etcd::TxnResponse>(kTxnMethod, request).succeeded();
  }

  template <typename Response>
  Response Call(const std::string& method, const Message& request) {
    Response response;
    Call(method, request, &response);
    return response;
  }

  // The calling thread polls for the answer itself, as in a generated blocking stub.
  void Call(const std::string& method, const Message& request, Message* response) {
    thread_local ::grpc::CompletionQueue queue;
    ::grpc::ClientContext context;
    ::grpc::Status status;
    const auto call = stub_.PrepareUnaryCall(&context, method, request, &queue);
    call->StartCall();
    call->Finish(response, &status, &context);
    AwaitTag(queue);
    if (!status.ok()) Fail("etcd: " + status.error_message());
  }

  ::grpc::TemplatedGenericStub<Message, Message> stub_;
  const std::string owner_ = std::to_string(getpid());
  std::int64_t lease_ = 0;
};

}  // namespace

std::unique_ptr<Client> NewEtcdClient(const std::string& address) {
  return std::make_unique<EtcdClient>(address);
}

}  // namespace tenure::bench
