// Tests tenure::grpc::RunIdempotent without a server. For tests with a server, see
// idempotent_server_test.cc and tests/examples/services_test.cc.
#include "tenure/grpc/idempotent_handler.h"

#include <google/protobuf/wrappers.pb.h>
#include <grpcpp/test/server_context_test_spouse.h>

#include <functional>
#include <map>
#include <stdexcept>
#include <string>
#include <type_traits>

#include "absl/strings/numbers.h"
#include "gmock/gmock.h"
#include "tenure/fencing.h"
#include "tenure/local.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::over_grpc {
namespace {

using google::protobuf::StringValue;
using ::testing::HasSubstr;

StringValue Text(const std::string& text) {
  StringValue value;
  value.set_value(text);
  return value;
}

class IdempotentHandlerTest : public ::testing::Test {
 protected:
  struct Call {
    ::grpc::Status status;
    std::string response;
    std::map<std::string, std::string> trailing;
  };
  // Makes one call. The handler counts its runs, responds "did <request>", and returns `answer`.
  Call Invoke(const std::string& key, const std::string& request,
              const ::grpc::Status& answer = ::grpc::Status::OK, IdempotentOptions options = {}) {
    options.shared_keys = true;
    ::grpc::ServerContext context;
    ::grpc::testing::ServerContextTestSpouse spouse(&context);
    if (!key.empty()) spouse.AddClientMetadata(kIdempotencyKey, key);
    Call call;
    StringValue response;
    call.status = RunIdempotent(
        &context, store_, Text(request), &response,
        [&](Attempt& attempt) {
          ++runs_;
          token_ = attempt.token();
          response.set_value("did " + request);
          for (const auto& [name, value] : handler_trailers_)
            context.AddTrailingMetadata(name, value);
          if (in_handler_) in_handler_();
          return answer;
        },
        options);
    call.response = response.value();
    for (const auto& [name, value] : spouse.GetTrailingMetadata()) call.trailing[name] = value;
    return call;
  }

  Coordinator coordinator_ = *OpenLocal();
  IdempotencyStore store_ = coordinator_.idempotency("Method");
  std::function<void()> in_handler_;
  std::map<std::string, std::string> handler_trailers_;  // the handler's trailing metadata
  int runs_ = 0;
  Revision token_ = 0;
};

TEST_F(IdempotentHandlerTest, RepeatGetsStoredResponseMarkedAsReplayed) {
  const Call first = Invoke("k", "a");
  EXPECT_OK(first.status);
  EXPECT_EQ(first.response, "did a");
  EXPECT_EQ(first.trailing.count(kIdempotencyReplayed), 0u);
  EXPECT_GT(token_, 0u);
  const Call again = Invoke("k", "a");
  EXPECT_OK(again.status);
  EXPECT_EQ(again.response, "did a");
  EXPECT_EQ(again.trailing.at(kIdempotencyReplayed), "true");
  EXPECT_EQ(runs_, 1);
}

TEST_F(IdempotentHandlerTest, RepeatDuringFirstCallIsAbortedWithRetryPushback) {
  Call meanwhile;
  in_handler_ = [&] {
    in_handler_ = nullptr;
    meanwhile = Invoke("k", "a", ::grpc::Status::OK, {.retry_after = absl::Milliseconds(70)});
  };
  EXPECT_OK(Invoke("k", "a").status);
  EXPECT_EQ(meanwhile.status.error_code(), ::grpc::StatusCode::ABORTED);
  EXPECT_EQ(meanwhile.trailing.at(kRetryPushback), "70");
  EXPECT_EQ(runs_, 1);
}

TEST_F(IdempotentHandlerTest, SameKeyWithDifferentRequestIsInvalidArgument) {
  Invoke("k", "a");
  const Call other = Invoke("k", "b");
  EXPECT_EQ(other.status.error_code(), ::grpc::StatusCode::INVALID_ARGUMENT);
  EXPECT_THAT(other.status.error_message(), HasSubstr("another request"));
  EXPECT_EQ(runs_, 1);
}

TEST_F(IdempotentHandlerTest, CallWithoutKeyIsRefusedUnlessKeysAreOptional) {
  for (int call = 0; call < 2; ++call)
    EXPECT_OK(Invoke("", "a", ::grpc::Status::OK, {.required = false}).status);
  EXPECT_EQ(runs_, 2);
  EXPECT_EQ(token_, 0u);
  EXPECT_EQ(Invoke("", "a").status.error_code(), ::grpc::StatusCode::INVALID_ARGUMENT);
  EXPECT_EQ(runs_, 2);
}

// A server replica that has lost its session answers UNAVAILABLE, so that the client can retry on
// another replica.
TEST_F(IdempotentHandlerTest, ClosedSessionGivesUnavailableWithoutRunningHandler) {
  absl::StatusOr<Session> session = coordinator_.OpenSession();
  ASSERT_OK(session);
  store_ = session->idempotency("Method");
  ASSERT_OK(session->Close(kPatience));
  const Call call = Invoke("k", "a");
  EXPECT_EQ(call.status.error_code(), ::grpc::StatusCode::UNAVAILABLE);
  EXPECT_THAT(call.status.error_message(), HasSubstr("nothing was done"));
  EXPECT_EQ(runs_, 0);
}

// Clients' retry policies name these codes.
TEST(NotBegunTest, GivesTheReleasedCodes) {
  using enum absl::StatusCode;
  const auto sent_for = [](absl::StatusCode code) {
    return tenure::grpc::FromGrpcStatus(internal::NotBegun({code, ""})).code();
  };
  for (const auto code :
       {kCancelled, kUnknown, kDeadlineExceeded, kFailedPrecondition, kInternal, kDataLoss})
    EXPECT_EQ(sent_for(code), kUnavailable) << code;
  for (const auto code : {kAborted, kUnavailable, kResourceExhausted, kInvalidArgument,
                          kPermissionDenied, kUnauthenticated, kUnimplemented})
    EXPECT_EQ(sent_for(code), code);
}

TEST_F(IdempotentHandlerTest, I5_PermanentFailuresAreStoredAndTransientOnesAreNot) {
  const ::grpc::Status busy(::grpc::StatusCode::UNAVAILABLE, "busy");
  EXPECT_EQ(Invoke("k", "a", busy).status.error_message(), "busy");
  EXPECT_EQ(Invoke("k", "a", busy).status.error_message(), "busy");
  EXPECT_EQ(runs_, 2);
  const ::grpc::Status none(::grpc::StatusCode::NOT_FOUND, "none");
  EXPECT_EQ(Invoke("k", "a", none).trailing.count(kIdempotencyReplayed), 0u);
  const Call again = Invoke("k", "a");
  EXPECT_EQ(again.status.error_code(), ::grpc::StatusCode::NOT_FOUND);
  EXPECT_EQ(again.status.error_message(), "none");
  EXPECT_EQ(again.trailing.at(kIdempotencyReplayed), "true");
  EXPECT_EQ(runs_, 3);
  const auto stores = [](const absl::Status&) { return true; };
  Invoke("j", "a", busy, {.stores = stores});
  EXPECT_EQ(Invoke("j", "a").status.error_message(), "busy");
  EXPECT_EQ(runs_, 4);
}

TEST_F(IdempotentHandlerTest, OversizedResponseIsInternalErrorThatARetryGetsToo) {
  const std::string large(70'000, 'x');
  EXPECT_EQ(Invoke("k", large).status.error_code(), ::grpc::StatusCode::INTERNAL);
  EXPECT_EQ(Invoke("k", large).status.error_code(), ::grpc::StatusCode::INTERNAL);
  EXPECT_EQ(runs_, 1);
}

TEST_F(IdempotentHandlerTest, UnparsableStoredResponseIsInternalError) {
  Invoke("k", "a");
  IdempotencyStore store = store_;
  EXPECT_OK(store.Forget("k"));
  absl::StatusOr<Begun> begun =
      store.Begin("k", Fingerprint(internal::DeterministicBytes(Text("a"))));
  ASSERT_OK(begun);
  EXPECT_OK(begun->attempt.Complete("\xff not a message"));
  EXPECT_EQ(Invoke("k", "a").status.error_code(), ::grpc::StatusCode::INTERNAL);
}

TEST_F(IdempotentHandlerTest, HandlerExceptionPropagatesAndLeavesKeyClaimable) {
  in_handler_ = [] { throw std::runtime_error("no"); };
  EXPECT_THROW(Invoke("k", "a"), std::runtime_error);
  EXPECT_EQ(store_.Get("k")->state, OperationState::kClaimable);
}

// Earlier releases stored a response as its serialized bytes, and a failure as "<code> <message>".
// A record without trailing metadata must keep exactly that format.
TEST_F(IdempotentHandlerTest, RecordWithoutTrailersIsStoredInFormatOfEarlierReleases) {
  Invoke("k", "a");
  EXPECT_EQ(store_.Get("k")->response, Text("did a").SerializeAsString());
  Invoke("j", "a", {::grpc::StatusCode::NOT_FOUND, "\tno such\n"});
  EXPECT_EQ(store_.Get("j")->response, "5 \tno such\n");
  EXPECT_EQ(Invoke("j", "a").status.error_message(), "\tno such\n");
}

TEST_F(IdempotentHandlerTest, OversizedTrailersAreOmittedAndTheRestIsStored) {
  handler_trailers_ = {{"x-long", std::string(20'000, 'x')}};
  const std::string large(50'000, 'x');
  for (const bool again : {false, true}) {
    const Call reply = Invoke("k", large);
    EXPECT_EQ(reply.response, "did " + large);
    EXPECT_EQ(reply.trailing.count("x-long"), again ? 0u : 1u);
    const Call failure = Invoke("j", "a", {::grpc::StatusCode::NOT_FOUND, "none"});
    EXPECT_EQ(failure.status.error_message(), "none");
    EXPECT_EQ(failure.trailing.count("x-long"), again ? 0u : 1u);
  }
  EXPECT_EQ(runs_, 2);
}

TEST_F(IdempotentHandlerTest, MetadataThatGrpcCannotSendIsNotReplayed) {
  handler_trailers_ = {{"X-Upper", "1"}, {"x-line", "a\nb"}, {"x-line-bin", "a\nb"}};
  Invoke("k", "a");
  EXPECT_THAT(
      Invoke("k", "a").trailing,
      ::testing::ElementsAre(::testing::Key(kIdempotencyReplayed), ::testing::Key("x-line-bin")));
}

TEST_F(IdempotentHandlerTest, MisplacedCallIsNotStored) {
  const absl::Status refusal = WithMisplacedCall(absl::FailedPreconditionError("not here"));
  EXPECT_EQ(FromGrpcStatus(Invoke("k", "a", ToGrpcStatus(refusal)).status), refusal);
  EXPECT_OK(Invoke("k", "a").status);
  const absl::Status with_both_marks = WithOwnershipLost(refusal);
  EXPECT_EQ(FromGrpcStatus(ToGrpcStatus(with_both_marks)), with_both_marks);
}

TEST_F(IdempotentHandlerTest, TransientConflictIsNotStored) {
  const absl::Status refusal = WithTransientConflict(absl::FailedPreconditionError("not now"));
  EXPECT_EQ(FromGrpcStatus(Invoke("k", "a", ToGrpcStatus(refusal)).status), refusal);
  EXPECT_OK(Invoke("k", "a").status);
}

TEST_F(IdempotentHandlerTest, StaleTokenIsNotStored) {
  const absl::Status stale = FencingGate(100).Admit(99);
  const ::grpc::Status answer = Invoke("k", "a", ToGrpcStatus(stale)).status;
  const ::grpc::Status retry =
      ToGrpcStatus(WithOwnershipLost(absl::UnavailableError(stale.message())));
  EXPECT_EQ(answer.error_code(), ::grpc::StatusCode::UNAVAILABLE);
  EXPECT_EQ(answer.error_details(), retry.error_details());
  EXPECT_OK(Invoke("k", "a").status);
  Invoke("j", "a", ToGrpcStatus(absl::FailedPreconditionError("the account is closed")));
  EXPECT_EQ(Invoke("j", "a").status.error_message(), "the account is closed");
}

}  // namespace
}  // namespace tenure::over_grpc

// With `using namespace tenure`, `grpc::` must find both gRPC's and Tenure's names.
namespace program {
using namespace tenure;
static_assert(std::is_same_v<grpc::Status, ::grpc::Status>);
static_assert(std::is_same_v<grpc::IdempotentOptions, tenure::grpc::IdempotentOptions>);
}  // namespace program
