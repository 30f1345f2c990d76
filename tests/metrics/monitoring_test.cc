// Checks examples/monitoring and docs/operate/metrics.md with a real Prometheus, which scrapes
// three real members and a service.
#include <signal.h>

#include <cstddef>
#include <fstream>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "gtest/gtest.h"
#include "tests/manual/block.h"
#include "tests/process/cluster.h"
#include "tests/support/missing.h"
#include "tests/support/patience.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

using nlohmann::json;
using Words = std::set<std::string>;

constexpr char kExamples[] = TENURE_SOURCE_DIR "/examples/monitoring/";
constexpr char kEnv[] = "/usr/bin/env";  // finds a program in PATH
constexpr char kCertificates[] = TENURE_SOURCE_DIR "/examples/certificates.sh";
constexpr char kRunbook[] = TENURE_SOURCE_DIR "/docs/operate/runbook.md";
constexpr char kListOfMetrics[] = TENURE_SOURCE_DIR "/docs/reference/metrics.md";

std::string TextOf(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

std::vector<std::string> LinesOf(const std::string& text) { return absl::StrSplit(text, '\n'); }

// The identifiers in `text` that begin with `prefix`.
Words WordsOf(const std::string& text, const std::string& prefix = "") {
  Words words;
  std::string word;
  for (const char c : text + " ") {
    if (absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '_') {
      word += c;
    } else if (!word.empty()) {
      if (absl::StartsWith(word, prefix)) words.insert(word);
      word.clear();
    }
  }
  return words;
}

// The text between the first `begin` and the next `end`. Empty if there is none.
std::string Between(const std::string& text, const std::string& begin, const std::string& end) {
  const std::size_t found = text.find(begin);
  if (found == std::string::npos) return "";
  const std::size_t first = found + begin.size();
  return text.substr(first, text.find(end, first) - first);
}

std::string Described(const std::string& name, const std::string& type, const Words& labels) {
  return absl::StrCat(name, " ", type, " {", absl::StrJoin(labels, ","), "}");
}

// The metrics in the manual's tables.
Words Documented() {
  Words metrics;
  for (const std::string& line : LinesOf(TextOf(kListOfMetrics))) {
    if (!absl::StartsWith(line, "| `tenure_")) continue;
    const std::vector<std::string> cells = absl::StrSplit(line, '|');
    const std::string name = Between(cells.at(1), "`", "`");
    Words labels = WordsOf(cells.at(3));
    if (!absl::StartsWith(name, "tenure_client_")) labels.insert("member");
    metrics.insert(Described(name, Between(cells.at(2), " ", " "), labels));
  }
  return metrics;
}

// Tenure's metrics in the text of a scrape.
Words Exported(const std::string& scrape) {
  Words metrics;
  std::vector<std::string> family;  // name and type
  for (const std::string& line : LinesOf(scrape)) {
    if (absl::StartsWith(line, "# TYPE ")) family = absl::StrSplit(line.substr(7), ' ');
    if (!absl::StartsWith(line, "tenure_")) continue;
    Words labels;
    const std::vector<std::string> pairs =
        absl::StrSplit(Between(line, "{", "}"), ',', absl::SkipEmpty());
    for (const std::string& pair : pairs) labels.insert(pair.substr(0, pair.find('=')));
    labels.erase("le");
    metrics.insert(Described(family.at(0), family.at(1), labels));
  }
  return metrics;
}

// The dashboard's queries, with values for Grafana's variables.
std::vector<std::string> QueriesOfDashboard() {
  const json dashboard = json::parse(TextOf(absl::StrCat(kExamples, "dashboard.json")));
  std::vector<std::string> queries;
  for (const json& panel : dashboard.at("panels")) {
    for (const json& target : panel.value("targets", json::array())) {
      queries.push_back(
          absl::StrReplaceAll(target.at("expr").get<std::string>(), {{"$job", "tenure"},
                                                                     {"$clients", "orders"},
                                                                     {"$__rate_interval", "1m"},
                                                                     {"$__range", "1m"}}));
    }
  }
  for (const json& variable : dashboard.at("templating").at("list")) {
    if (variable.at("type") == "query") queries.push_back(Between(variable.at("query"), "(", ","));
  }
  return queries;
}

class MonitoringTest : public ProcessTest {
 protected:
  void SetUp() override {
    const char* const check = "command -v prometheus && command -v promtool && command -v curl";
    if (Process({"/bin/sh", "-c", check}).Wait().status != 0)
      SKIP_OUTSIDE_CI("needs prometheus and curl: run tests/setup.sh ci");
  }

  static void Promtool(std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), {kEnv, "promtool"});
    const Result result = Process(arguments).Wait();
    EXPECT_EQ(result.status, 0) << result.out << result.err;
  }

  static std::string Get(const std::string& address, const std::string& path,
                         const std::string& query = "") {
    std::vector<std::string> command = {
        kEnv, "curl", "--silent", "--noproxy", "*", "--max-time", absl::StrCat(kPatienceSeconds)};
    if (!query.empty()) command.insert(command.end(), {"--data-urlencode", "query=" + query});
    command.push_back(absl::StrCat("http://", address, path));
    return Process(command).Wait().out;
  }

  // Runs the example's configuration with these targets, at a faster pace.
  void StartPrometheus(const std::vector<std::string>& members, const std::string& service) {
    std::ofstream(Path("prometheus.yml"))
        << absl::StrReplaceAll(TextOf(absl::StrCat(kExamples, "prometheus.yml")),
                               {{"10.0.0.1:7480", members.at(0)},
                                {"10.0.0.2:7480", members.at(1)},
                                {"10.0.0.3:7480", members.at(2)},
                                {"10.0.1.1:9100", service},
                                {"10s", "1s"},
                                {"alerts.yml", absl::StrCat(kExamples, "alerts.yml")}})
        << "  - job_name: volunteers\n    static_configs: [{targets: ['" << volunteer_address_
        << "']}]\n";
    // No address of the example may be left, or Prometheus would call that host.
    ASSERT_FALSE(absl::StrContains(Text("prometheus.yml"), "\"10.")) << Text("prometheus.yml");
    prometheus_ = Process({kEnv, "prometheus", "--config.file=" + Path("prometheus.yml"),
                           "--storage.tsdb.path=" + Path("tsdb"),
                           "--web.listen-address=" + prometheus_address_});
    ASSERT_TRUE(prometheus_.AwaitErr("Server is ready")) << prometheus_.err();
  }

  // A further cluster, because only a leader under dns:// has the metrics of volunteers.
  void StartVolunteer() {
    std::ofstream(Path("secret")) << std::string(32, 'a') << std::string(32, '7');
    volunteer_ =
        Process({TENURE_BIN_DIR "/monitored", volunteer_address_},
                {.environment = {absl::StrCat("TENURE_CLUSTER=dns://localhost:", ports_[3]),
                                 absl::StrCat("TENURE_ADDRESS=127.0.0.1:", ports_[3]),
                                 "TENURE_SECRET_FILE=" + Path("secret")}});
    const Result formed = RunTenure({"init", "--secret-file=" + Path("secret")},
                                    absl::StrCat("dns://localhost:", ports_[3]));
    ASSERT_EQ(formed.status, 0) << formed.err << volunteer_.err();
    Await("tenure_voter_info{job='volunteers'}");
  }

  // The series that the query yields now.
  json Query(const std::string& query) {
    const json answer = json::parse(Get(prometheus_address_, "/api/v1/query", query), nullptr,
                                    /*allow_exceptions=*/false);
    if (answer.is_object() && answer.at("status") == "success") return answer["data"]["result"];
    ADD_FAILURE() << query << ": " << answer;
    return json::array();
  }
  // Waits until the query yields a series.
  void Await(const std::string& query) {
    const auto yields = [&] {
      if (!Query(query).empty() || HasFailure()) return true;
      poll(nullptr, 0, 100);  // sleep: Prometheus sends no notifications
      return false;
    };
    EXPECT_TRUE(Eventually(yields)) << query;
  }

  std::vector<std::string> QueriesOfRules() {
    std::vector<std::string> queries;
    const json rules = json::parse(Get(prometheus_address_, "/api/v1/rules"));
    for (const json& rule : rules.at("data").at("groups").at(0).at("rules"))
      queries.push_back(rule.at("query"));
    return queries;
  }

  // Each query must run, and each metric with its labels must have been scraped.
  void CheckQueries(const std::vector<std::string>& queries) {
    ASSERT_FALSE(queries.empty());
    Words selectors;
    for (const std::string& query : queries) {
      Query(query);
      for (const std::string& name : WordsOf(query, "tenure_"))
        selectors.insert(absl::StrCat(name, "{", Between(query, name + "{", "}"), "}"));
    }
    for (const std::string& selector : selectors)
      EXPECT_FALSE(Query(absl::StrCat("count(last_over_time(", selector, "[5m]))")).empty())
          << selector;
  }

  void CheckScrapes(const std::vector<std::string>& addresses) {
    const Words in_manual = WordsOf(TextOf(kListOfMetrics));
    Words exported;
    for (const std::string& address : addresses) {
      const std::string scrape = Get(address, "/metrics");
      exported.merge(Exported(scrape));
      std::ofstream own(Path("scrape"));
      for (const std::string& line : LinesOf(scrape)) {
        // Leaves out the metrics of prometheus-cpp's Exposer, whose names promtool criticises.
        if (absl::StrContains(line, "tenure_")) own << line << '\n';
        const std::string reason = Between(line, "reason=\"", "\"");
        EXPECT_TRUE(reason.empty() || in_manual.contains(reason)) << line;
      }
      own.close();
      const Result linted =
          Process({"/bin/sh", "-c", "exec promtool check metrics <\"$0\"", Path("scrape")}).Wait();
      EXPECT_EQ(linted.status, 0) << linted.out << linted.err;
    }
    EXPECT_EQ(absl::StrJoin(exported, "\n"), absl::StrJoin(Documented(), "\n"));
  }

  const std::vector<int> ports_ = FreePorts(4);
  const std::string prometheus_address_ = absl::StrCat("127.0.0.1:", ports_[0]);
  const std::string service_address_ = absl::StrCat("127.0.0.1:", ports_[1]);
  const std::string volunteer_address_ = absl::StrCat("127.0.0.1:", ports_[2]);
  Process prometheus_;
  Process volunteer_;
};

TEST(MetricsPageTest, CodeIsThatOfTheExample) {
  const std::string example = TextOf(absl::StrCat(kExamples, "monitored.cc"));
  const std::string code = manual::Block("metrics_expose_registry");
  ASSERT_FALSE(code.empty());
  for (const std::string& line : LinesOf(code))
    EXPECT_TRUE(absl::StrContains(example, line + "\n")) << line;
}

// .ci/lint checks that the page and the heading of each link exist.
TEST(MetricsPageTest, EachAlertLinksToTheManual) {
  const std::vector<std::string> rules =
      absl::StrSplit(TextOf(absl::StrCat(kExamples, "alerts.yml")), "- alert: ");
  ASSERT_GT(rules.size(), 1u);
  for (std::size_t i = 1; i < rules.size(); ++i)
    EXPECT_TRUE(absl::StrContains(rules[i], "runbook_url: docs/")) << rules[i];
}

TEST(MetricsPageTest, EachAlertIsListedAndHasAUnitTest) {
  const auto alerts = [](const std::string& path) {
    Words names = WordsOf(TextOf(path), "Tenure");
    names.erase("Tenure");
    return names;
  };
  const Words rules = alerts(absl::StrCat(kExamples, "alerts.yml"));
  ASSERT_FALSE(rules.empty());
  EXPECT_EQ(alerts(kRunbook), rules);
  EXPECT_EQ(alerts(absl::StrCat(kExamples, "alerts_test.yml")), rules);
}

TEST_F(MonitoringTest, RulesPassTheirUnitTests) {
  Promtool({"check", "config", absl::StrCat(kExamples, "prometheus.yml")});
  Promtool({"check", "rules", absl::StrCat(kExamples, "alerts.yml")});
  Promtool({"test", "rules", absl::StrCat(kExamples, "alerts_test.yml")});
}

TEST_F(MonitoringTest, PrometheusScrapesAClusterAndAlertsOfALostLockAndADeadMember) {
  const Result issued = Process({kCertificates, Path("tls"), "n1", "n2", "n3"}).Wait();
  ASSERT_EQ(issued.status, 0) << issued.err;
  Cluster cluster({.data = Path("."),
                   .flags = {"--http=127.0.0.1:0", "--tls-cert=" + Path("tls/{id}.pem"),
                             "--tls-key=" + Path("tls/{id}.key"), "--tls-ca=" + Path("tls/ca.pem"),
                             "--require-tls=false"}});
  ASSERT_FALSE(HasFailure());
  std::vector<std::string> members;
  for (int i = 0; i < cluster.size(); ++i) {
    ASSERT_TRUE(cluster.member(i).AwaitOut("serves HTTP on"));
    const std::string url = Between(cluster.member(i).out(), "serves HTTP on ", "\n");
    members.push_back(Between(url, "://", "/"));
  }
  ASSERT_NO_FATAL_FAILURE(StartPrometheus(members, service_address_));
  ASSERT_EQ(RunTenure({"quota", "names", "orders/", "--locks=10"}, cluster.endpoints()).status, 0);
  Process service(
      {TENURE_BIN_DIR "/monitored", service_address_},
      {.environment = {"TENURE_CLUSTER=tenure://" + cluster.endpoints(), "TENURE_SESSION_TTL=4s"}});
  ASSERT_TRUE(service.AwaitOut("holds the lock")) << service.err();

  Await("sum(tenure_ready) == 3 and count(tenure_quota_max) == 3 and sum(tenure_peer_up) == 2");
  Await(
      "sum(tenure_client_wait_seconds_count{kind='election'}) == 1 and "
      "sum(tenure_wait_seconds_count{kind='election'}) == 1 and sum(tenure_client_leading) == 1");
  const Result date =
      Process({"/bin/sh", "-c",
               "date +%s -d \"$(openssl x509 -noout -enddate -in \"$0\" | cut -d= -f2)\"",
               Path("tls/n1.pem")})
          .Wait();
  Await("tenure_certificate_expiry_timestamp_seconds{member='n1',file='tls_cert'} == " + date.out);
  EXPECT_EQ(Query("ALERTS{alertname='TenureGrantsLost'}"), json::array());
  ASSERT_NO_FATAL_FAILURE(StartVolunteer());
  CheckScrapes({members[0], members[1], members[2], service_address_, volunteer_address_});

  service.Pause();
  CheckQueries(QueriesOfDashboard());
  CheckQueries(QueriesOfRules());
  const int follower = (cluster.AwaitLeader() + 1) % 3;
  Await("ALERTS{alertname='TenureGrantsLost',alertstate='firing',kind='lock',reason='expired'}");
  cluster.member(follower).Kill();
  service.Resume();
  Await("ALERTS{alertname='TenureClientLostSession',alertstate='firing',job='orders'}");
  // These two stay pending for a minute or more.
  Await(absl::StrCat("ALERTS{alertname='TenurePeerDown',peer='", Cluster::Name(follower), "'}"));
  Await(absl::StrCat("ALERTS{alertname='TenureScrapeFails',instance='", members[follower], "'}"));
  service.Signal(SIGTERM);
  const Result ended = service.Wait();
  EXPECT_EQ(ended.status, 0) << ended.err;
}

}  // namespace
}  // namespace tenure::process
