// A model of a candidate of client-go 0.34, after its tools/leaderelection/leaderelection.go.
#ifndef TENURE_TESTS_K8S_SIM_GO_CANDIDATE_H_
#define TENURE_TESTS_K8S_SIM_GO_CANDIDATE_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "tests/k8s_sim/fake_server.h"

namespace tenure::k8s {

class GoCandidate {
 public:
  static constexpr int kLeaseDurationS = 5;
  static constexpr absl::Duration kRenewDeadline = absl::Seconds(3);
  static constexpr absl::Duration kRetryPeriod = absl::Milliseconds(100);

  GoCandidate(FakeServer& server, for_testing::VirtualNode& node, std::string name);

  bool leads() const;
  // Stops leading, releases the Lease as ReleaseOnCancel does, and campaigns again after a minute.
  // It does the same when its renewals have failed.
  void GiveUp();
  // The uid of the Lease that it wrote last.
  const std::string& written_uid() const { return written_uid_; }

 private:
  void Try();
  void Decide(const HttpResponse& read);
  void Request(const std::string& body, std::function<void(const HttpResponse&)> then);
  void After(absl::Duration pause);

  FakeServer& server_;
  Loop& loop_;
  const std::unique_ptr<Http> http_;
  const std::string name_;
  TimerHandle pending_;
  std::string observed_;  // the record, whose times have whole seconds
  Instant observed_at_;
  std::optional<Instant> renewed_at_;
  bool releases_ = false;
  std::string written_uid_;
};

}  // namespace tenure::k8s

#endif  // TENURE_TESTS_K8S_SIM_GO_CANDIDATE_H_
