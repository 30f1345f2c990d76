// The answers of docs/use/http.md, when the cluster stores them.
#include <string>

#include "gmock/gmock.h"
#include "tenure/errors.h"
#include "tenure/http/idempotent_handler.h"
#include "tenure/local.h"
#include "tests/support/status.h"

namespace tenure::manual {
namespace {

class HttpTest : public ::testing::Test {
 protected:
  http::Response Post(const absl::StatusOr<http::Response>& answer) {
    return http::RunIdempotent(
        coordinator_, request_, [&] { return ++runs_, answer; },
        {.replayed_headers = {"location", "set-cookie"}, .request_bytes_max = 4});
  }

  Coordinator coordinator_ = *OpenLocal();
  http::Request request_{"alice", "k", "POST", "/pay", "500"};
  const http::Response created_{
      201, {{"Location", "http://h/1"}, {"SET-COOKIE", "a"}, {"X", "b"}}, "\n\n\xff"};
  int runs_ = 0;
};

TEST_F(HttpTest, ReplayHasTheChosenHeadersAndOnlyForTheSameCallerAndRequest) {
  using ::testing::Pair;
  EXPECT_EQ(Post(created_).headers, created_.headers);
  request_.key = " \"k\"";
  const http::Response replay = Post(http::Response());
  EXPECT_EQ(std::tie(replay.status, replay.body), std::tie(created_.status, created_.body));
  EXPECT_THAT(replay.headers, ::testing::ElementsAre(Pair("Location", "http://h/1"),
                                                     Pair("Idempotent-Replayed", "true")));
  for (const auto& [request, status] :
       std::vector<std::pair<http::Request, int>>{{{"alice", "k", "POST", "/pay", "501"}, 422},
                                                  {{"alice", "k", "POST", "/refund", "500"}, 422},
                                                  {{"bob", "k", "POST", "/pay", "500"}, 200},
                                                  {{"", "k"}, 401},
                                                  {{"alice", "k, l"}, 400},
                                                  {{"alice", ""}, 400},
                                                  {{"alice", "\xff"}, 400},
                                                  {{"alice", std::string(256, 'k')}, 400},
                                                  {{"alice", "l", "POST", "/", "50000"}, 413}}) {
    request_ = request;
    EXPECT_EQ(Post(http::Response()).status, status);
  }
  EXPECT_EQ(runs_, 2);
}

TEST_F(HttpTest, TemporaryFailuresAreNotStored) {
  EXPECT_EQ(Post(WithOwnershipLost(absl::FailedPreconditionError(""))).status, 503);
  EXPECT_THAT(Post(absl::UnavailableError("")).headers,
              ::testing::Contains(::testing::Key("Retry-After")));
  EXPECT_EQ(Post(absl::AlreadyExistsError("")).status, 500);
  for (const int status : {502, 429, 402}) EXPECT_EQ(Post(http::Response{status}).status, status);
  EXPECT_EQ(Post(created_).status, 402);
}

TEST_F(HttpTest, RequestThatFollowsARedirectKeepsItsKey) {
  request_.target = "/pay/?to=/";
  for (const int status : {307, 308}) EXPECT_EQ(Post(http::Response{status}).status, status);
  request_.target = "/pay?to=/";
  EXPECT_EQ(Post(created_).status, 201);
  request_.target = "/pay?to=";
  EXPECT_EQ(Post(created_).status, 422);
}

TEST_F(HttpTest, RetryBesideTheHandlerGets409AndAfterAShutdown503) {
  const auto handler = [&]() -> absl::StatusOr<http::Response> {
    EXPECT_EQ(Post(created_).status, 409);
    EXPECT_OK(coordinator_.Shutdown());
    return created_;
  };
  EXPECT_EQ(http::RunIdempotent(coordinator_, request_, handler).status, 201);
  EXPECT_EQ(Post(created_).status, 503);
}

TEST_F(HttpTest, AnswerThatIsTooLongIsSentOnceAndRunsOnce) {
  EXPECT_EQ(Post(http::Response{.body = std::string(70'000, 'x')}).body.size(), 70'000U);
  EXPECT_EQ(Post(created_).status, 500);
  EXPECT_EQ(runs_, 1);
}

}  // namespace
}  // namespace tenure::manual
