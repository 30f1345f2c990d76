#include "backends/etcd/rpc/one_cluster.h"

#include <cstddef>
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

struct Survey {
  Loop& loop;
  const Txn read;
  const std::uint64_t cluster_id;
  std::size_t agreeing = 0;
  std::vector<std::string> others = {};  // the endpoints of other clusters
  Signal progress{loop};
};

Task<> AskOneEndpoint(Survey& survey, ClientOptions options) {
  Client client(survey.loop, options);
  RetryState retry;
  retry.wanted = [&client] { return client.trouble().ok(); };
  const absl::StatusOr<TxnResponse> response = co_await client.Run(survey.read, retry);
  if (response.ok() && response->header.cluster_id == survey.cluster_id) {
    ++survey.agreeing;
  } else if (response.ok()) {
    survey.others.push_back(options.endpoints.front());
  }
  survey.progress.Set();
}

}  // namespace

Task<absl::Status> CheckOneCluster(Loop& loop, const ClientOptions& options, std::string key,
                                   std::uint64_t cluster_id) {
  if (options.endpoints.size() < 2) co_return absl::OkStatus();
  Survey survey{loop, {.success = {ReadKeys({std::move(key)})}}, cluster_id};
  Tasks asking;
  for (const std::string& endpoint : options.endpoints) {
    ClientOptions one = options;
    one.endpoints = {endpoint};
    asking.Spawn(AskOneEndpoint(survey, std::move(one)));
  }
  const Instant limit = loop.Now() + kSurveyTimeout;
  const TimerHandle timer = loop.At(limit, [&survey] { survey.progress.Set(); });
  while (!asking.empty() && survey.others.empty() && !loop.Now().Reached(limit) &&
         2 * survey.agreeing <= options.endpoints.size()) {
    co_await survey.progress.Next();
  }
  if (survey.others.empty()) co_return absl::OkStatus();
  co_return absl::FailedPreconditionError(absl::StrCat(
      "the endpoints lead to different etcd clusters, which would each grant every lock: ",
      absl::StrJoin(survey.others, " and "), " is not of the cluster ", absl::Hex(cluster_id),
      "; compare the cluster ids in `etcdctl endpoint status -w json`"));
}

}  // namespace tenure::etcd
