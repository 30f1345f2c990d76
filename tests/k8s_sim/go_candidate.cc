#include "tests/k8s_sim/go_candidate.h"

#include <utility>

namespace tenure::k8s {

GoCandidate::GoCandidate(FakeServer& server, for_testing::VirtualNode& node, std::string name)
    : server_(server), loop_(node.loop()), http_(server.HttpOf(node)), name_(std::move(name)) {
  After(kRetryPeriod);
}

bool GoCandidate::leads() const {
  return renewed_at_.has_value() && !loop_.Now().Reached(*renewed_at_ + kRenewDeadline);
}

void GoCandidate::GiveUp() {
  if (!std::exchange(renewed_at_, std::nullopt).has_value()) return;
  releases_ = true;
  After(absl::ZeroDuration());
}

void GoCandidate::After(absl::Duration pause) {
  pending_ = loop_.At(loop_.Now() + pause, [this] { Try(); });
}

void GoCandidate::Request(const std::string& body, std::function<void(const HttpResponse&)> then) {
  pending_ = http_->Send({.path = "/leases/" + name_,
                          .body = body,
                          .timeout = kRenewDeadline,
                          .on_end = [then = std::move(then)](const auto& answer) {
                            then(answer.value_or(HttpResponse()));
                          }});
}

void GoCandidate::Try() {
  if (renewed_at_.has_value() && !leads()) return GiveUp();
  Request("", [this](const HttpResponse& read) { Decide(read); });
}

void GoCandidate::Decide(const HttpResponse& read) {
  if (read.code != 200 && read.code != 404) return After(kRetryPeriod);
  Json lease = read.code == 200 ? Json::parse(read.body) : Json{{"spec", Json::object()}};
  Json& spec = lease["spec"];
  const std::string holder = spec.value("holderIdentity", "");
  spec["leaseTransitions"] = spec.value("leaseTransitions", 0);
  Json record = spec;
  for (const char* const time : {"acquireTime", "renewTime"})
    record[time] = record.value(time, "").substr(0, 19);
  if (std::exchange(observed_, record.dump()) != observed_) observed_at_ = loop_.Now();
  spec["renewTime"] =
      absl::FormatTime("%Y-%m-%dT%H:%M:%E6SZ", server_.WallClock(), absl::UTCTimeZone());
  // It decides to release by what it knew before this read.
  if (std::exchange(releases_, false)) {
    spec["holderIdentity"] = "";
    spec["leaseDurationSeconds"] = 1;
    return Request(lease.dump(), [this](const HttpResponse& /*any*/) { After(absl::Minutes(1)); });
  }
  if (!holder.empty() && holder != "go" &&
      !loop_.Now().Reached(observed_at_ + absl::Seconds(spec.value("leaseDurationSeconds", 0))))
    return After(kRetryPeriod);
  if (holder != "go" && read.code == 200)
    spec["leaseTransitions"] = spec["leaseTransitions"].get<int>() + 1;
  spec["holderIdentity"] = "go";
  spec["leaseDurationSeconds"] = kLeaseDurationS;
  Request(lease.dump(), [this, sent = loop_.Now()](const HttpResponse& written) {
    if (written.code != 200 && written.code != 201) return After(kRetryPeriod);
    renewed_at_ = sent;
    written_uid_ = Json::parse(written.body)["metadata"]["uid"];
    After(absl::Seconds(1));
  });
}

}  // namespace tenure::k8s
