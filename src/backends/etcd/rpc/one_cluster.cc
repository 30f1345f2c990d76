#include "backends/etcd/rpc/one_cluster.h"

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
// Once most endpoints agree, the others get this long. So a paused member delays a start little.
constexpr absl::Duration kAfterMajority = absl::Milliseconds(250);

struct Survey {
  Loop& loop;
  const Txn read;
  const std::uint64_t cluster_id;
  std::vector<std::string> agreeing = {};
  std::vector<std::string> others = {};  // the endpoints of other clusters
  Signal progress{loop};
};

Task<> AskOneEndpoint(Survey& survey, ClientOptions options) {
  Client client(survey.loop, options);
  // The second try is for a login, because another cluster refuses the token. Each try asks twice.
  RetryState retry;
  retry.wanted = [asked = 0]() mutable { return ++asked <= 4; };
  const absl::StatusOr<TxnResponse> response = co_await client.Run(survey.read, retry);
  if (response.ok()) {
    (response->header.cluster_id == survey.cluster_id ? survey.agreeing : survey.others)
        .push_back(options.endpoints.front());
  }
  survey.progress.Set();
}

}  // namespace

Task<absl::Status> OneCluster::Check(std::uint64_t cluster_id) {
  if (cluster_id == checked_id_) co_return absl::OkStatus();
  const std::unique_ptr<KeyedMutex::Turn> turn = checks_.Enter({"check"});
  co_await turn->Begin();
  const ClientOptions options = client_.OptionsWithToken();
  if (cluster_id == checked_id_ || options.endpoints.size() < 2) co_return absl::OkStatus();
  Survey survey{loop_, {.success = {ReadKeys({key_})}}, cluster_id};
  Tasks asking;
  for (const std::string& endpoint : options.endpoints) {
    ClientOptions one = options;
    one.endpoints = {endpoint};
    asking.Spawn(AskOneEndpoint(survey, std::move(one)));
  }
  for (Instant limit = loop_.Now() + kSurveyTimeout;
       !asking.empty() && !loop_.Now().Reached(limit);) {
    const TimerHandle timer = loop_.At(limit, [&survey] { survey.progress.Set(); });
    co_await survey.progress.Next();
    if (2 * survey.agreeing.size() > options.endpoints.size())
      limit = Instant::Earlier(limit, loop_.Now() + kAfterMajority);
  }
  if (!survey.others.empty()) {
    co_return absl::FailedPreconditionError(absl::StrCat(
        "the endpoints lead to different etcd clusters, which would each grant every lock: the "
        "cluster at ",
        survey.agreeing.empty() ? "the endpoint in use" : absl::StrJoin(survey.agreeing, ","),
        " is not that at ", absl::StrJoin(survey.others, ","),
        "; list the members of one cluster"));
  }
  checked_id_ = cluster_id;
  co_return absl::OkStatus();
}

}  // namespace tenure::etcd
