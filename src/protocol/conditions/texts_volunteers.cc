// The conditions of replicas under dns://.
#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "protocol/conditions/texts.h"

namespace tenure::conditions {
namespace {

constexpr char kStepsAfterLoss[] =
    "the state is lost: stop all replicas, start them, run `tenure init --form`, and restart "
    "outside clients";

}  // namespace

Condition ReplicasAwaitOrder(Text self) {
  return {ConditionKind::kAwaitsOrder,
          self,
          {},
          "no replica that DNS shows has a cluster. At a first start, run `tenure init`. If all "
          "replicas had stopped, the state is lost: run `tenure init --form`, and restart outside "
          "clients. Give no order while earlier replicas run"};
}

Condition Volunteers(Text self, const ClusterId& cluster, Text leader_address) {
  return {ConditionKind::kVolunteers,
          self,
          {{"cluster", cluster.ToString()}, {"address", leader_address}},
          absl::StrCat(self, " is no voter, and uses cluster ", cluster.ToString(),
                       ", whose leader is at ", leader_address)};
}

Condition VotersGone(Text self, const ClusterId& cluster) {
  return {
      ConditionKind::kVotersGone,
      self,
      {{"cluster", cluster.ToString()}},
      absl::StrCat(self, " finds no leader of cluster ", cluster.ToString(),
                   ". If a voter still runs, `tenure status` says how to recover. If all voters "
                   "are really gone, ",
                   kStepsAfterLoss, " ", RunbookReference(ConditionKind::kVotersGone))};
}

Condition MajorityGone(Text self, Text address, Names down, std::size_t voters) {
  const std::string silent = absl::StrJoin(down, ",");
  return {ConditionKind::kNoMajority,
          "",
          {{"silent", silent}, {"last_copy", self}},
          absl::StrCat("a leader needs ", voters / 2 + 1, " of ", voters, " voters, and ", self,
                       " cannot reach ", absl::StrJoin(down, ", "), ". Do not stop ", self,
                       ": it may have the last copy of the state. If the others are gone for good, "
                       "run `tenure member recover ",
                       self, " --lost=", silent, " --endpoints=", address, "`")};
}

Condition TooFewVoters(std::size_t voters, int wanted) {
  return {ConditionKind::kTooFewVoters,
          "",
          {},
          absl::StrCat("only ", voters, " of ", wanted,
                       " voters exist, so fewer crashes can stop the cluster: run at least ",
                       wanted, " replicas")};
}

Condition VotersSharePlace(Names voters) {
  return {ConditionKind::kVotersSharePlace,
          "",
          {{"peers", absl::StrJoin(voters, ",")}},
          absl::StrCat("the voters ", absl::StrJoin(voters, ", "),
                       " are in one place, and can fail together: spread the replicas over more "
                       "hosts or zones")};
}

Condition VolunteersUnfit(Names unreached, Names too_old) {
  const bool is_old = !too_old.empty();
  const std::string names = absl::StrJoin(is_old ? too_old : unreached, ",");
  return {
      is_old ? ConditionKind::kOldProgram : ConditionKind::kUnreachable,
      "",
      {{"peers", names}},
      absl::StrCat(
          "these replicas cannot become voters: ", names,
          is_old ? ". Their program lacks the cluster's machine version: deploy the newer one"
                 : ". The leader does not reach them: open their port, or correct TENURE_ADDRESS")};
}

Condition CopyTooSlow(absl::Duration copy, absl::Duration shutdown_limit) {
  const auto seconds = [](absl::Duration time) {
    return absl::FormatDuration(absl::Ceil(time, absl::Seconds(1)));
  };
  return {ConditionKind::kCopyTooSlow,
          "",
          {},
          absl::StrCat("a new voter needs about ", seconds(copy),
                       " to copy the state, and a shutdown allows ", seconds(shutdown_limit),
                       ". A deployment can lose the state if the copy is not done by then ",
                       RunbookReference(ConditionKind::kCopyTooSlow))};
}

Condition NameHasNoAddress(Text name, const absl::Status& why) {
  return {ConditionKind::kRequestsFail,
          "",
          {{"address", name}},
          absl::StrCat(why.message(), ". DNS must show each replica under ", name,
                       ", also before it is ready: in Kubernetes, set publishNotReadyAddresses")};
}

Condition ReplicaFails(Text name, Text address, const absl::Status& why) {
  return {ConditionKind::kRequestsFail,
          "",
          {{"address", name}, {"code", absl::StatusCodeToString(why.code())}},
          absl::StrCat(name, " leads to ", address, ", which fails: ", why.message())};
}

Condition NameLeadsToNoLeader(Text name, const ClusterId& cluster) {
  return {ConditionKind::kNoLeader,
          "",
          {{"cluster", cluster.ToString()}},
          absl::StrCat(name, " leads to cluster ", cluster.ToString(),
                       ", which has no leader: `tenure status` says why")};
}

Condition NameLeadsToTwoClusters(Text name, const ClusterId& one, const ClusterId& other) {
  return {ConditionKind::kOtherCluster,
          "",
          {{"address", name}},
          absl::StrCat(name, " leads to two clusters, ", one.ToString(), " and ", other.ToString(),
                       ", so this process uses neither. That ends when DNS forgets a dead address. "
                       "Give each cluster its own secret, and see `tenure status` ",
                       RunbookReference(ConditionKind::kOtherCluster))};
}

}  // namespace tenure::conditions
