#include "backends/etcd/rpc/one_cluster.h"

#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "backends/etcd/rpc/signal.h"
#include "backends/etcd/rpc/tasks.h"
#include "backends/etcd/schema/txn.h"

namespace tenure::etcd {
namespace {

constexpr absl::Duration kSurveyTimeout = absl::Seconds(1);
// Once most endpoints have answered, the others get this long. So a paused member delays a start
// little.
constexpr absl::Duration kAfterMajority = absl::Milliseconds(250);
// A simple token names a Raft index, and an etcd waits until it has reached that
// (isValidSimpleToken in auth/simple_token.go). So another cluster can be silent until the client
// logs in there.
constexpr absl::Duration kTokenTimeout = absl::Milliseconds(100);
constexpr absl::Duration kLoginTime = absl::Milliseconds(500);

struct Survey {
  Loop& loop;
  const Txn read;
  std::map<std::string, OneCluster::Seen> answers = {};  // by endpoint
  Signal progress{loop};
};

OneCluster::Seen SeenIn(const TxnResponse& response) {
  const KeyValue* const found = FirstKey(response, 0);
  return {response.header, "", found == nullptr ? 0 : found->create_revision};
}

// Whether one cluster can have given the three answers in this order.
bool LiesBetween(const OneCluster::Seen& before, const OneCluster::Seen& answer,
                 const OneCluster::Seen& after) {
  return answer.header.cluster_id == before.header.cluster_id &&
         before.header.revision <= answer.header.revision &&
         answer.header.revision <= after.header.revision &&
         (answer.created == before.created || after.created != before.created);
}

Task<> AskOneEndpoint(Survey& survey, ClientOptions options) {
  Client client(survey.loop, options);
  // Each address gets a try. One more is for a login, because another cluster refuses the token.
  // Each try asks twice.
  RetryState retry;
  retry.wanted = [&client, asked = std::size_t{0}]() mutable {
    return ++asked <= 2 * (client.targets().count() + 1);
  };
  const absl::StatusOr<TxnResponse> response = co_await client.Run(survey.read, retry);
  if (response.ok()) survey.answers[options.endpoints.front()] = SeenIn(*response);
  survey.progress.Set();
}

Task<> AskSilentEndpoints(Survey& survey, Tasks& asking, const ClientOptions& options,
                          absl::Duration timeout, absl::Duration after_majority) {
  for (const std::string& endpoint : options.endpoints) {
    if (survey.answers.contains(endpoint)) continue;
    ClientOptions one = options;
    one.endpoints = {endpoint};
    asking.Spawn(AskOneEndpoint(survey, std::move(one)));
  }
  Loop& loop = survey.loop;
  const std::size_t all = options.endpoints.size();
  for (Instant limit = loop.Now() + timeout;
       !asking.empty() && survey.answers.size() < all && !loop.Now().Reached(limit);) {
    if (2 * survey.answers.size() > all)
      limit = Instant::Earlier(limit, loop.Now() + after_majority);
    const TimerHandle timer = loop.At(limit, [&survey] { survey.progress.Set(); });
    co_await survey.progress.Next();
  }
}

}  // namespace

Task<absl::Status> OneCluster::Check(const Seen& seen, std::uint64_t epoch, RetryState& retry) {
  const std::pair subject(seen.header.cluster_id, epoch);
  if (subject == checked_) co_return absl::OkStatus();
  const std::unique_ptr<KeyedMutex::Turn> turn = checks_.Enter({"check"});
  co_await turn->Begin();
  ClientOptions options = client_.OptionsWithToken();
  if (subject == checked_ || options.endpoints.size() < 2) co_return absl::OkStatus();
  Survey survey{loop_, {.success = {Read({seen.key})}}};
  Tasks asking;
  co_await AskSilentEndpoints(survey, asking, options,
                              options.token.has_value() ? kTokenTimeout : kSurveyTimeout,
                              kAfterMajority);
  if (options.token.has_value() && survey.answers.size() < options.endpoints.size()) {
    options.token.reset();
    co_await AskSilentEndpoints(survey, asking, options, kSurveyTimeout,
                                kAfterMajority + kLoginTime);
  }
  // A copy, because later answers would not come before the next read.
  const std::map<std::string, Seen> answers = survey.answers;
  const absl::StatusOr<TxnResponse> again = co_await client_.Run(survey.read, retry);
  if (!again.ok()) co_return again.status();
  const Seen after = SeenIn(*again);
  std::vector<std::string> agreeing, others;
  for (const auto& [endpoint, answer] : answers)
    (LiesBetween(seen, answer, after) ? agreeing : others).push_back(endpoint);
  if (!others.empty()) {
    co_return absl::FailedPreconditionError(absl::StrCat(
        "the endpoints lead to different etcd clusters, which would each grant every lock: the "
        "cluster at ",
        agreeing.empty() ? "the endpoint in use" : absl::StrJoin(agreeing, ","), " is not that at ",
        absl::StrJoin(others, ","), "; list the members of one cluster"));
  }
  if (after.created == seen.created) checked_ = subject;
  co_return absl::OkStatus();
}

}  // namespace tenure::etcd
