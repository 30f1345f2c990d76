// Tests http::RunIdempotentAsync, its awaitable, and misplaced calls. tests/postgres/http_cases.py
// has the rules that all forms share.
#include <stdexcept>
#include <stop_token>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "client/fixture.h"
#include "gmock/gmock.h"
#include "tenure/errors.h"
#include "tenure/http/awaitable.h"
#include "tenure/http/idempotent_handler.h"
#include "tests/client/coroutine.h"
#include "tests/client/in_child.h"
#include "tests/support/redirected_output.h"

namespace tenure::client_internal {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

// An overload would break programs that take this address.
static_assert(std::is_pointer_v<decltype(&http::RunIdempotent)>);

class HttpTest : public ClientTest {
 protected:
  using Pending = Captured<http::Response>;

  HttpTest() {
    const auto log = [this](const LogRecord& record) { log_.push_back(record.message); };
    client_ = Coordinator(net_, {.log_record = log});
  }

  // A handler that leaves its end to the test.
  auto Deferred() {
    return [this](http::Finish finish) { finish_ = std::move(finish); };
  }
  void Finish(absl::StatusOr<http::Response> made) {
    ASSERT_TRUE(world_.RunUntil([&] { return finish_ != nullptr; }, absl::Minutes(1)));
    std::exchange(finish_, nullptr)(std::move(made));
  }
  Pending Post(http::AsyncHandler handler = nullptr) {
    Pending answer;
    if (handler == nullptr) handler = Deferred();
    http::RunIdempotentAsync(client_, request_, std::move(handler), options_, answer.Callback());
    return answer;
  }
  http::Response Wait(Pending answer) {
    EXPECT_TRUE(world_.RunUntil([&] { return answer.ready(); }, absl::Minutes(1)));
    return answer.ready() ? *answer : http::Response{0};
  }
  http::Response PostAndFinish(absl::StatusOr<http::Response> made) {
    const Pending answer = Post();
    Finish(std::move(made));
    return Wait(answer);
  }
  // Gives 202 if the key was open.
  http::Response PostBlocking() {
    const auto accept = [] { return http::Response{202}; };
    return http::RunIdempotent(client_, request_, accept, options_);
  }
  Coroutine PostInCoroutine(Pending answer) {
    const Coordinator& coordinator = client_;
    const http::Request& request = request_;
    const auto book = Deferred();
    const auto send = answer.Callback();
#include "blocks/http_run_in_coroutine.inc"
  }

  http::Request request_ = {"alice", "k", "POST", "/pay", "10"};
  http::Options options_ = {.scope = "bank"};
  std::vector<std::string> log_;
  http::Finish finish_;
};

TEST_F(HttpTest, BothFormsReplayTheAnswerOfAnAsynchronousHandler) {
  Pending first;
  const Coordinator& coordinator = client_;
  const http::Request& request = request_;
  const auto book = Deferred();
  const auto send = first.Callback();
#include "blocks/http_run_with_callback.inc"
  EXPECT_EQ(Wait(Post()).status, 409);
  EXPECT_FALSE(first.ready());
  Finish(http::Response{201, {}, "receipt"});
  EXPECT_EQ(Wait(first).status, 201);
  EXPECT_EQ(Wait(Post()).body, "receipt");
  EXPECT_EQ(PostBlocking().body, "receipt");
  request_.body = "11";
  EXPECT_EQ(Wait(Post()).status, 422);
  EXPECT_EQ(finish_, nullptr);
}

TEST_F(HttpTest, UniqueKeyIsThatOfAnAttemptOfTheCaller) {
  const Held<Begun> begun = client_.idempotency("bank").ForCaller("alice").Begin("k", "");
  EXPECT_EQ(http::UniqueKey(request_, options_), begun->attempt.unique_key());
  EXPECT_EQ(http::UniqueKey({"alice", "\"k\""}, options_), begun->attempt.unique_key());
  EXPECT_NE(http::UniqueKey({"bob", "k"}, options_), begun->attempt.unique_key());
  EXPECT_EQ(http::UniqueKey({"alice", ""}, options_), "");
}

TEST_F(HttpTest, BadRequestsDoNotReachTheHandler) {
  options_.request_bytes_max = 1;
  EXPECT_EQ(Wait(Post()).status, 413);
  request_.key = "";
  EXPECT_EQ(Wait(Post()).status, 400);
  request_.caller = "";
  EXPECT_EQ(Wait(Post()).status, 401);
  EXPECT_EQ(finish_, nullptr);
}

TEST_F(HttpTest, AdmittedRequestWithoutAKeyNeedsNoCluster) {
  CutOff();
  options_.admit_without_key = true;
  request_.key = "";
  EXPECT_EQ(PostAndFinish(http::Response{201}).status, 201);
  EXPECT_EQ(PostAndFinish(absl::UnavailableError("down")).status, 500);
  EXPECT_EQ(PostBlocking().status, 202);
}

TEST_F(HttpTest, FailedHandlersLeaveTheKeyOpen) {
  EXPECT_EQ(PostAndFinish(http::Response{429}).status, 429);
  EXPECT_EQ(PostAndFinish(absl::NotFoundError("no card")).status, 500);
  EXPECT_EQ(Wait(Post([](http::Finish) {})).status, 503);
  const http::Response thrown = Wait(Post([this](http::Finish finish) {
    finish_ = std::move(finish);
    throw std::runtime_error("broken");
  }));
  EXPECT_EQ(thrown.status, 503);
  EXPECT_THAT(thrown.cause.ToString(), HasSubstr("broken"));
  Finish(http::Response{201});  // too late
  EXPECT_EQ(PostBlocking().status, 202);
}

TEST_F(HttpTest, ExceptionAfterFinishChangesNothing) {
  const Pending answer = Post([](http::Finish finish) {
    std::move(finish)(http::Response{201});
    throw std::runtime_error("broken");
  });
  EXPECT_EQ(Wait(answer).status, 201);
  EXPECT_EQ(PostBlocking().status, 201);
}

TEST_F(HttpTest, AnswerThatIsTooLongIsSentOnce) {
  EXPECT_EQ(PostAndFinish(http::Response{201, {}, std::string(70'000, 'x')}).status, 201);
  EXPECT_EQ(Wait(Post()).status, 500);
}

TEST_F(HttpTest, OutageDoesNotBlockTheCaller) {
  CutOff();
  const Pending answer = Post();
  EXPECT_FALSE(answer.ready());
  EXPECT_EQ(Wait(answer).status, 503);
  EXPECT_EQ(finish_, nullptr);
}

TEST_F(HttpTest, CancellingSparesAHandlerThatHasStarted) {
  std::stop_source stop;
  options_.cancel = stop.get_token();
  const Pending started = Post();
  stop.request_stop();
  Finish(http::Response{201});
  EXPECT_OK(Wait(started).cause);
  request_.key = "next";
  EXPECT_EQ(Wait(Post()).status, 503);
  EXPECT_EQ(PostBlocking().status, 503);
}

TEST_F(HttpTest, AnswerOfAHandlerThatOutlastsAShutdownIsSentAndStored) {
  const Pending answer = Post();
  EXPECT_TRUE(absl::IsDeadlineExceeded(client_.Shutdown()));
  EXPECT_EQ(Wait(Post()).status, 503);
  client_ = Coordinator();
  Finish(http::Response{201});
  EXPECT_EQ(Wait(answer).status, 201);
  EXPECT_OK(Wait(answer).cause);
  EXPECT_EQ(Wait(Post()).status, 500);
}

TEST_F(HttpTest, CallbackFormRefusesADatabase) {
  options_.database = [](auto&, auto&, auto&, auto operation) { return operation(); };
  EXPECT_EQ(Wait(Post()).status, 500);
  EXPECT_EQ(finish_, nullptr);
  EXPECT_THAT(log_, ElementsAre(HasSubstr("worker thread")));
}

TEST_F(HttpTest, BlockingFormInACallbackIsLoggedAndNotStored) {
  const Pending outer = Post();
  node_.loop().Post([this] { std::exchange(finish_, nullptr)(PostBlocking()); });
  EXPECT_TRUE(IsMisplacedCall(Wait(outer).cause));
  EXPECT_THAT(log_, ElementsAre(HasSubstr("http::RunIdempotent was refused")));
  EXPECT_EQ(PostBlocking().status, 202);
}

TEST_F(HttpTest, BothFormsLogTheirRefusalInAForkedChild) {
  for (const bool blocks : {true, false}) {
    for_testing::RedirectedOutput output;
    EXPECT_TRUE(InChild([&] { return (blocks ? PostBlocking() : *Post()).status == 500; }));
    EXPECT_THAT(output.End(), HasSubstr("http::RunIdempotent was refused"));
  }
}

TEST_F(HttpTest, OnlyTheParentAnswersARequestThatWasUnderWayAtAFork) {
  const Pending answer = Post();
  ASSERT_TRUE(world_.RunUntil([&] { return finish_ != nullptr; }, absl::Minutes(1)));
  EXPECT_TRUE(InChild([&] {
    finish_ = nullptr;
    return !answer.ready();
  }));
  Finish(http::Response{201});
  EXPECT_EQ(Wait(answer).status, 201);
}

TEST_F(HttpTest, CoroutineResumesWithTheAnswer) {
  const Pending answer;
  const Coroutine posting = PostInCoroutine(answer);
  Finish(http::Response{201});
  EXPECT_EQ(Wait(answer).status, 201);
  EXPECT_EQ(PostBlocking().status, 201);
  posting.handle.destroy();
}

TEST_F(HttpTest, DestroyedCoroutineStartsNoHandler) {
  SetFateOfFirst<Begin>(1, Fate::kHoldReply);
  PostInCoroutine({}).handle.destroy();
  net_->Release();
  EXPECT_FALSE(world_.RunUntil([&] { return finish_ != nullptr; }, absl::Seconds(1)));
  EXPECT_EQ(PostBlocking().status, 202);
}

}  // namespace
}  // namespace tenure::client_internal
