// Tests tenure::grpc::RunIdempotent in a gRPC server, with the blocking and the callback API.
#include <google/protobuf/wrappers.pb.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/impl/client_unary_call.h>
#include <grpcpp/impl/codegen/proto_utils.h>
#include <grpcpp/impl/codegen/server_callback_handlers.h>
#include <grpcpp/impl/rpc_service_method.h>
#include <grpcpp/impl/service_type.h>
#include <grpcpp/support/method_handler.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tenure/backend.h"
#include "tenure/grpc/idempotent_handler.h"
#include "tenure/local.h"
#include "tests/support/status.h"

namespace tenure::over_grpc {
namespace {

using google::protobuf::StringValue;
using ::testing::Pair;
using ::testing::UnorderedElementsAre;

// A hand-written gRPC service in place of protoc's output. It has two methods: one uses the
// blocking API, the other the callback API.
constexpr char kBlocking[] = "/test.Service/Blocking";
constexpr char kCallback[] = "/test.Service/Callback";
const std::string kBinary("\0\xff \n1", 5);

class Service final : public ::grpc::Service {
 public:
  using Blocking =
      std::function<::grpc::Status(::grpc::ServerContext*, const StringValue*, StringValue*)>;
  using Callback = std::function<::grpc::ServerUnaryReactor*(::grpc::CallbackServerContext*,
                                                             const StringValue*, StringValue*)>;

  Service(Blocking blocking, Callback callback) {
    using google::protobuf::MessageLite;
    AddMethod(new ::grpc::internal::RpcServiceMethod(
        kBlocking, ::grpc::internal::RpcMethod::NORMAL_RPC,
        new ::grpc::internal::RpcMethodHandler<Service, StringValue, StringValue, MessageLite,
                                               MessageLite>(
            [blocking = std::move(blocking)](Service*, ::grpc::ServerContext* context,
                                             const StringValue* request, StringValue* response) {
              return blocking(context, request, response);
            },
            this)));
    AddMethod(new ::grpc::internal::RpcServiceMethod(
        kCallback, ::grpc::internal::RpcMethod::NORMAL_RPC, nullptr));
    MarkMethodCallback(1, new ::grpc::internal::CallbackUnaryHandler<StringValue, StringValue>(
                              std::move(callback)));
  }
};

class IdempotentServerTest : public ::testing::TestWithParam<const char*> {
 protected:
  struct Call {
    ::grpc::Status status;
    std::string response;
    bool replayed = false;
    std::multimap<std::string, std::string> trailing;  // trailers whose keys begin with "x-"
  };

  IdempotentServerTest() {
    ::grpc::ServerBuilder builder;
    builder.RegisterService(&service_);
    server_ = builder.BuildAndStart();
    channel_ = server_->InProcessChannel({});
  }
  ~IdempotentServerTest() override { server_->Shutdown(); }

  // ThreadSanitizer cannot see gRPC's synchronization. So Invoke and Enter each touch an atomic
  // before and after their work, which orders a handler between the test's earlier and later steps.
  void Synchronize() { calls_ += 0; }

  // The first step of each handler. Returns the options for RunIdempotent.
  IdempotentOptions Enter(::grpc::ServerContextBase* context) {
    Synchronize();
    context->AddTrailingMetadata("x-step", absl::StrCat("call ", ++calls_));
    IdempotentOptions options = options_;
    Synchronize();
    return options;
  }

  Call Invoke(const std::string& request, ::grpc::ClientContext& context) {
    Synchronize();
    context.AddMetadata(kIdempotencyKey, "k");
    StringValue message;
    message.set_value(request);
    StringValue response;
    Call call;
    const ::grpc::internal::RpcMethod method(GetParam(), ::grpc::internal::RpcMethod::NORMAL_RPC,
                                             channel_);
    call.status =
        ::grpc::internal::BlockingUnaryCall<StringValue, StringValue, google::protobuf::MessageLite,
                                            google::protobuf::MessageLite>(
            channel_.get(), method, &context, message, &response);
    Synchronize();
    call.response = response.value();
    call.replayed = context.GetServerTrailingMetadata().count(kIdempotencyReplayed) > 0;
    for (const auto& [key, value] : context.GetServerTrailingMetadata()) {
      if (!key.starts_with("x-")) continue;
      call.trailing.emplace(std::string(key.data(), key.size()),
                            std::string(value.data(), value.size()));
    }
    return call;
  }
  Call Invoke(const std::string& request) {
    ::grpc::ClientContext context;
    return Invoke(request, context);
  }
  // The number of calls that wait for the key "k", which all calls use.
  std::uint64_t Waiting() { return store_.Get("k")->waiting; }

  ::grpc::Status Answer(::grpc::ServerContextBase* context, const StringValue& request,
                        StringValue* response) {
    ++runs_;
    context->AddTrailingMetadata("x-step", "handler");
    context->AddTrailingMetadata("x-receipt-bin", kBinary);
    if (request.value() == "throws") throw std::runtime_error("a secret");
    if (request.value().empty()) {
      return {::grpc::StatusCode::INVALID_ARGUMENT, "an empty request", kBinary};
    }
    response->set_value("did " + request.value());
    return ::grpc::Status::OK;
  }

  void Book(Attempt& /*attempt*/, FinishCall finish, std::stop_token gone) {
    coordinator_.mutex("seat").Lock(
        {.cancel = std::move(gone)},
        [this, finish = std::move(finish)](const absl::StatusOr<LockGuard>& seat) mutable {
          runs_ += seat.ok() ? 1 : 0;
          std::move(finish)(ToGrpcStatus(seat.status()));
        });
  }

  std::atomic<int> calls_{0};
  std::atomic<int> runs_{0};
  std::function<void(FinishCall)> handler_override_;  // if set, replaces the callback API's handler
  std::stop_source service_stops_;
  IdempotentOptions options_{
      .wait = absl::Hours(1), .cancel = service_stops_.get_token(), .shared_keys = true};
  Coordinator coordinator_ = *OpenLocal();
  IdempotencyStore store_ = coordinator_.idempotency("Method");
  Service service_{
      [this](::grpc::ServerContext* context, const StringValue* request, StringValue* response) {
        const IdempotentOptions options = Enter(context);
        return RunIdempotent(
            context, store_, *request, response,
            [&](Attempt& /*attempt*/) { return Answer(context, *request, response); }, options);
      },
      [this](::grpc::CallbackServerContext* context, const StringValue* request,
             StringValue* response) {
        const IdempotentOptions options = Enter(context);
        if (request->value() == "books") {
          return RunIdempotent(context, store_, *request, response,
                               std::bind_front(&IdempotentServerTest::Book, this), options);
        }
        return RunIdempotent(
            context, store_, *request, response,
            [=, this](Attempt& /*attempt*/, FinishCall finish) {
              if (request->value() == "dropped") return;
              if (handler_override_) return handler_override_(std::move(finish));
              std::move(finish)(Answer(context, *request, response));
            },
            options);
      }};
  std::unique_ptr<::grpc::Server> server_;
  std::shared_ptr<::grpc::Channel> channel_;
};

TEST_P(IdempotentServerTest, RepeatedCallGetsStoredResponseOrFailureWithoutRunningHandler) {
  for (const bool again : {false, true}) {
    const Call call = Invoke("a");
    EXPECT_OK(call.status);
    EXPECT_EQ(call.response, "did a");
    EXPECT_EQ(call.replayed, again);
  }
  EXPECT_EQ(Invoke("b").status.error_code(), ::grpc::StatusCode::INVALID_ARGUMENT);
  EXPECT_EQ(runs_, 1);
  ASSERT_OK(store_.Forget("k"));
  for (const bool again : {false, true}) {
    const Call failure = Invoke("");
    EXPECT_EQ(failure.status.error_message(), "an empty request");
    EXPECT_EQ(failure.replayed, again);
  }
  EXPECT_EQ(runs_, 2);
}

TEST_P(IdempotentServerTest, HandlerThatNamesNoCallerLearnsHowToKeepItsKeys) {
  options_.shared_keys = false;
  const ::grpc::Status refused = Invoke("a").status;
  EXPECT_EQ(refused.error_code(), ::grpc::StatusCode::INTERNAL);
  EXPECT_THAT(refused.error_message(), ::testing::HasSubstr("{.shared_keys = true}"));
  options_.caller = "alice";
  options_.shared_keys = true;
  EXPECT_EQ(Invoke("a").status.error_code(), ::grpc::StatusCode::INTERNAL);
  EXPECT_EQ(runs_, 0);
}

TEST_P(IdempotentServerTest, EachCallerHasItsOwnKeysAndAnEmptyOneIsRefused) {
  EXPECT_OK(Invoke("without a caller").status);
  options_.shared_keys = false;
  for (const bool again : {false, true}) {
    for (const std::string caller : {"alice", "bob"}) {
      options_.caller = caller;
      const Call call = Invoke(caller);
      EXPECT_EQ(call.response, "did " + caller);
      EXPECT_EQ(call.replayed, again);
    }
  }
  EXPECT_OK(OutcomeOf(*coordinator_.idempotency("Method/" + Fingerprint("bob")).Get("k")));
  options_.caller = "";
  EXPECT_EQ(Invoke("a").status.error_code(), ::grpc::StatusCode::UNAUTHENTICATED);
  EXPECT_EQ(runs_, 3);
}

TEST_P(IdempotentServerTest, OnlyTheBlockingFormTakesADatabase) {
  std::atomic<int> transactions{0};
  options_.database = [&](const auto&, const auto&, const auto&, auto operation) {
    ++transactions;
    return operation();
  };
  const bool blocks = GetParam() == kBlocking;
  EXPECT_EQ(Invoke("a").status.error_code(), blocks ? ::grpc::OK : ::grpc::INTERNAL);
  EXPECT_EQ(transactions, blocks ? 1 : 0);
  EXPECT_EQ(runs_, transactions);
}

// Metadata that the method adds before RunIdempotent belongs to that call, and is not stored.
TEST_P(IdempotentServerTest, RepeatedCallGetsStoredErrorDetailsAndHandlersTrailers) {
  for (const std::string request : {"a", ""}) {
    for (const bool again : {false, true}) {
      const Call call = Invoke(request);
      EXPECT_EQ(call.replayed, again);
      EXPECT_EQ(call.status.error_details(), request.empty() ? kBinary : "");
      EXPECT_THAT(call.trailing,
                  UnorderedElementsAre(Pair("x-receipt-bin", kBinary), Pair("x-step", "handler"),
                                       Pair("x-step", absl::StrCat("call ", calls_.load()))));
    }
    ASSERT_OK(store_.Forget("k"));
  }
}

// Covers two exceptions: the handler throws for the request "throws", and the predicate
// IdempotentOptions::stores throws for the empty request. With the blocking API, gRPC catches the
// exception.
TEST_P(IdempotentServerTest, ExceptionGivesStatusUnknownWithoutItsTextAndLeavesKeyClaimable) {
  options_.stores = [](const absl::Status& failure) {
    if (failure.code() == absl::StatusCode::kInvalidArgument) throw std::runtime_error("a secret");
    return true;
  };
  for (const char* const request : {"throws", ""}) {
    const Call call = Invoke(request);
    EXPECT_EQ(call.status.error_code(), ::grpc::StatusCode::UNKNOWN);
    EXPECT_THAT(call.status.error_message(), ::testing::Not(::testing::HasSubstr("secret")));
    EXPECT_EQ(store_.Get("k")->state, OperationState::kClaimable);
    ASSERT_OK(store_.Forget("k"));
  }
}

// A backend that delays FinishAttempt by 5.5 s, and forwards all other commands at once.
class SlowToStore final : public Backend {
 public:
  explicit SlowToStore(std::shared_ptr<Backend> backend) : backend_(std::move(backend)) {}
  void Call(Command command, CallOptions options, Done done) override {
    if (!std::holds_alternative<FinishAttempt>(command.operation)) {
      return backend_->Call(std::move(command), std::move(options), std::move(done));
    }
    timer_ = loop().At(loop().Now() + absl::Milliseconds(5500),
                       [backend = backend_, command, options, done = std::move(done)]() mutable {
                         backend->Call(std::move(command), std::move(options), std::move(done));
                       });
  }
  void Listen(SessionId session, Revision after, std::shared_ptr<EventSink> sink) override {
    backend_->Listen(session, after, std::move(sink));
  }
  void Unlisten(SessionId session) override { backend_->Unlisten(session); }
  Loop& loop() override { return backend_->loop(); }
  void Shutdown() override { backend_->Shutdown(); }

 private:
  const std::shared_ptr<Backend> backend_;
  TimerHandle timer_;
};

TEST_P(IdempotentServerTest, CallSucceedsEvenIfStoringTheResponseTakesOverFiveSeconds) {
  store_ = Coordinator(std::make_shared<SlowToStore>(coordinator_.backend())).idempotency("Method");
  const Call call = Invoke("a");
  EXPECT_OK(call.status);
}

TEST_P(IdempotentServerTest, WaitForRunningDuplicateEndsWhenClientCancelsOrServiceStops) {
  StringValue request;
  request.set_value("a");
  const absl::StatusOr<Begun> other =
      store_.Begin("k", Fingerprint(internal::DeterministicBytes(request)));
  ASSERT_OK(other);
  ASSERT_EQ(other->state, Begun::State::kStarted);

  ::grpc::ClientContext context;
  std::thread client(
      [&] { EXPECT_EQ(Invoke("a", context).status.error_code(), ::grpc::StatusCode::CANCELLED); });
  while (Waiting() == 0) std::this_thread::yield();
  context.TryCancel();
  client.join();
  while (Waiting() != 0) std::this_thread::yield();

  std::thread living([&] {
    EXPECT_EQ(Invoke("a").status.error_code(), ::grpc::StatusCode::UNAVAILABLE)
        << "UNAVAILABLE lets the client try another replica";
  });
  while (Waiting() == 0) std::this_thread::yield();
  service_stops_.request_stop();
  living.join();
  EXPECT_EQ(Waiting(), 0u);
  EXPECT_EQ(runs_, 0);
}

INSTANTIATE_TEST_SUITE_P(Apis, IdempotentServerTest, ::testing::Values(kBlocking, kCallback),
                         [](const auto& api) {
                           return api.param == kBlocking ? "Blocking" : "Callback";
                         });

class CallbackServerTest : public IdempotentServerTest {};
INSTANTIATE_TEST_SUITE_P(Api, CallbackServerTest, ::testing::Values(kCallback));

TEST_P(CallbackServerTest, HandlerThatDropsItsFinishCallbackGivesUnknownAndFreesTheKey) {
  EXPECT_EQ(Invoke("dropped").status.error_code(), ::grpc::StatusCode::UNKNOWN);
  ASSERT_OK(store_.Forget("k")) << "the attempt is abandoned";
  EXPECT_EQ(Invoke("a").response, "did a");
}

TEST_P(CallbackServerTest, HandlersTokenFiresWhenTheClientCancelsButNotWhenTheServiceStops) {
  const Mutex seat = coordinator_.mutex("seat");
  LockGuard rival = *seat.Lock();
  ::grpc::ClientContext context;
  std::thread gone([&] {
    EXPECT_EQ(Invoke("books", context).status.error_code(), ::grpc::StatusCode::CANCELLED);
  });
  while (seat.Inspect()->waiting == 0) std::this_thread::yield();
  context.TryCancel();
  gone.join();
  while (store_.Get("k")->state != OperationState::kClaimable) std::this_thread::yield();
  EXPECT_EQ(seat.Inspect()->waiting, 0u);

  std::thread retry([&] { EXPECT_OK(Invoke("books").status); });
  while (seat.Inspect()->waiting == 0) std::this_thread::yield();
  service_stops_.request_stop();
  EXPECT_OK(rival.Unlock());
  retry.join();
  EXPECT_EQ(runs_, 1);
}

TEST_P(CallbackServerTest, FinishCalledAfterHandlerThrewStoresNothing) {
  FinishCall kept;
  std::atomic<bool> has_finish{false};
  handler_override_ = [&](FinishCall finish) {
    kept = std::move(finish);
    has_finish = true;
    throw std::runtime_error("after the start");
  };
  std::thread client(
      [&] { EXPECT_EQ(Invoke("a").status.error_code(), ::grpc::StatusCode::UNKNOWN); });
  while (!has_finish || store_.Get("k")->state != OperationState::kClaimable) {
    std::this_thread::yield();
  }
  std::move(kept)(::grpc::Status::OK);
  client.join();
  EXPECT_EQ(store_.Get("k")->state, OperationState::kClaimable);
}

TEST_P(CallbackServerTest, HandlerThatThrowsAfterFinishingStillSucceedsAndIsReplayed) {
  handler_override_ = [](FinishCall finish) {
    std::move(finish)(::grpc::Status::OK);
    throw std::runtime_error("after the end");
  };
  EXPECT_OK(Invoke("a").status);
  EXPECT_TRUE(Invoke("a").replayed);
}

}  // namespace
}  // namespace tenure::over_grpc
