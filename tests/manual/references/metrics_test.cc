// Generates the tables of docs/reference/metrics.md from what real members and a client report.
#include "tenure/metrics.h"

#include <algorithm>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "gtest/gtest.h"
#include "tenure/elector.h"
#include "tenure/replica.h"
#include "tenure/scheduled_job.h"
#include "tenure/tenure.h"
#include "tests/manual/references/generated_part.h"
#include "tests/process/tls_fixture.h"
#include "tests/support/patience.h"
#include "tests/support/reserved_ports.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"

namespace tenure::manual {
namespace {

// Notes each metric and its labels, and measures nothing.
class CatalogSink final : public MetricSink {
 public:
  void Describe(const MetricInfo& metric) override {
    const std::lock_guard lock(mutex_);
    metrics_[metric.name].info = metric;
  }
  std::unique_ptr<Counter> OpenCounter(const MetricInfo& metric,
                                       const MetricLabels& labels) override {
    Note(metric, labels);
    return nullptr;
  }
  std::unique_ptr<Gauge> OpenGauge(const MetricInfo& metric, const MetricLabels& labels) override {
    Note(metric, labels);
    return nullptr;
  }
  std::unique_ptr<Histogram> OpenHistogram(const MetricInfo& metric,
                                           const MetricLabels& labels) override {
    Note(metric, labels);
    return nullptr;
  }

  // The metrics that have no series yet, so that their labels are unknown.
  std::string Unopened() const {
    const std::lock_guard lock(mutex_);
    std::string names;
    for (const auto& [name, metric] : metrics_) names += metric.opened ? "" : name + " ";
    return names;
  }

  std::string Table(bool of_client) const {
    constexpr const char* kTypes[] = {"counter", "gauge", "histogram"};
    const std::lock_guard lock(mutex_);
    std::string table = TableHead({"Metric", "Type", "Labels", "Meaning"});
    for (const auto& [name, metric] : metrics_) {
      if (absl::StartsWith(name, "tenure_client_") != of_client) continue;
      std::vector<std::string> labels;
      std::string meaning = MarkdownOf(metric.info.help);
      for (const auto& [label, values] : metric.labels) {
        labels.push_back(CodeOf(label));
        // The values of a gauge's labels depend on the cluster.
        if (metric.info.type == MetricInfo::Type::kGauge || label == "kind" || label == "name")
          continue;
        absl::StrAppend(&meaning, " `", label, "` is one of `", absl::StrJoin(values, "`, `"),
                        "`.");
      }
      table += TableRow({CodeOf(name), kTypes[static_cast<int>(metric.info.type)],
                         absl::StrJoin(labels, ", "), meaning});
    }
    return table;
  }

 private:
  struct Metric {
    MetricInfo info;
    std::map<std::string, std::set<std::string>> labels;
    bool opened = false;
  };

  void Note(const MetricInfo& info, const MetricLabels& labels) {
    const std::lock_guard lock(mutex_);
    Metric& metric = metrics_[info.name];
    metric.opened = true;
    for (const auto& [label, value] : labels) {
      if (label != "member") metric.labels[label].insert(value);
    }
  }

  mutable std::mutex mutex_;
  std::map<std::string, Metric> metrics_;
};

using MetricsReferenceTest = process::TlsTest;

// Some gauges need a peer, a disk, a certificate, a quota or a leader under dns://.
TEST_F(MetricsReferenceTest, PageHasEachMetricWithItsLabels) {
  const auto sink = std::make_shared<CatalogSink>();
  const for_testing::ReservedPorts ports(3);
  std::vector<std::unique_ptr<Member>> members;
  for (const std::string id : {"n1", "n2"}) {
    MemberOptions options = {
        .id = id,
        .cluster = absl::StrCat("n1=", ports.address(0), ",n2=", ports.address(1)),
        .data = Path(id),
        .assert_new = true};
    options.tls_cert = Path("certificates/" + id + ".pem");
    options.tls_key = Path("certificates/" + id + ".key");
    options.tls_ca = Path("certificates/ca.pem");
    options.metrics = sink;
    absl::StatusOr<std::unique_ptr<Member>> member = StartMember(std::move(options));
    ASSERT_OK(member);
    members.push_back(*std::move(member));
  }
  ASSERT_OK(
      members[0]->coordinator().SetQuota({.of_names = true, .whose = "a/", .locks = 1}, kPatience));
  Replica volunteer = StartReplica({.member = {.cluster = "dns://" + ports.address(2),
                                               .log = [](absl::string_view) {},
                                               .metrics = sink},
                                    .read_environment = false})
                          .value();
  client_internal::StopAtOnce(volunteer);
  const Coordinator admin = Open("tenure://" + ports.address(2)).value();
  const ChangeMembers order = {
      .action = MemberAction::kForm,
      .incarnations = {admin.Status(kPatience).value().answered_by.incarnation}};
  admin.backend()->Call({.operation = order}, {.timeout = kPatience}, [](const auto&) {});
  const absl::StatusOr<Coordinator> client = Open("memory:", {.metrics = sink});
  ASSERT_OK(client);
  const Elector elector(*client, "e");
  const ScheduledJob job(*client, "j", {.schedule = Cron("@daily")},
                         [](JobRun&) { return absl::OkStatus(); });
  ASSERT_TRUE(process::Eventually([&] { return sink->Unopened().empty(); })) << sink->Unopened();

  ExpectGeneratedPart("docs/reference/metrics.md",
                      absl::StrCat("\n## Metrics of a member\n", sink->Table(/*of_client=*/false),
                                   "\n## Metrics of a client\n", sink->Table(/*of_client=*/true)));
}

}  // namespace
}  // namespace tenure::manual
