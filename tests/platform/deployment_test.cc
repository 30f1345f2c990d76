// Starts, scales, updates and kills the pods of examples/kubernetes, as real processes.
#include <signal.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iostream>
#include <optional>
#include <sstream>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/manual/block.h"
#include "tests/platform/job_journal.h"
#include "tests/platform/manifests.h"
#include "tests/platform/platform.h"
#include "tests/platform/programs.h"
#include "tests/platform/stateful_set.h"
#include "tests/support/missing.h"

namespace tenure::platform {
namespace {

using ::testing::HasSubstr;

constexpr int kMembers = 3;
constexpr int kMostReplicas = 12;

// The value of TENURE_CLUSTER in base/statefulset.yaml, for another number of members.
std::string ListOf(int members) {
  std::string list;
  for (int i = 0; i < members; ++i) {
    absl::StrAppend(&list, i == 0 ? "" : ",", "$(NAME)-", i, "=$(NAME)-", i, ".$(DOMAIN):7400");
  }
  return list;
}

Json& ContainerOf(Json& pod_template) { return pod_template.at("/spec/containers/0"_json_pointer); }

// A line of a secret file.
std::string SecretOf(char digit) { return std::string(64, digit) + "\n"; }

// The variant `embedded`, as a client of another set.
Manifests ClientManifests(bool with_certificate) {
  Manifests manifests("embedded");
  if (!with_certificate) return manifests;
  Json& pod = manifests.Of("StatefulSet").at("/spec/template"_json_pointer);
  pod.at("/spec/volumes/0/secret/secretName"_json_pointer) = "tenure-tls";
  Json variables = Json::array();
  for (const Json& variable : ContainerOf(pod).at("env")) {
    if (variable.at("name") != "TENURE_SECRET_FILE") variables.push_back(variable);
  }
  variables.push_back({{"name", "TENURE_TLS_CERT"}, {"value", "/etc/tenure/tls.crt"}});
  variables.push_back({{"name", "TENURE_TLS_KEY"}, {"value", "/etc/tenure/tls.key"}});
  variables.push_back({{"name", "TENURE_TLS_CA"}, {"value", "/etc/tenure/ca.crt"}});
  ContainerOf(pod)["env"] = variables;
  return manifests;
}

class DeploymentTest : public ::testing::Test {
 protected:
  void SetUp() override {
    if (const std::string obstacle = Platform::Prepare(); !obstacle.empty()) {
      SKIP_OUTSIDE_CI(obstacle);
    }
    platform_.emplace(/*name_delay=*/absl::Seconds(1));
  }

  // The set that runs the job. With `tenure serve`, that is a second one, of clients.
  StatefulSet& replicas() { return clients_.has_value() ? *clients_ : *members_; }

  void SetSecret(const std::string& text) {
    for (const char* name_space : {"shop", "second"}) platform_->SetSecret(name_space, text);
  }

  // Runs the manual's `kubectl exec` for the first start.
  void Init() {
    const std::string block = manual::Block("kubernetes_init_cluster");
    const std::string command = block.substr(block.find(" -- ") + sizeof(" -- ") - 1);
    const process::Result result = members_->pod(0).Exec({"sh", "-ec", command});
    ASSERT_EQ(result.status, 0) << result.err;
  }

  // The first start.
  void Deploy(const std::string& variant) {
    members_.emplace(*platform_, Manifests(variant), "shop");
    has_rules_ = variant == "serve-rules";
    if (has_rules_) {
      platform_->IssueCertificate("shop", members_->name());
      platform_->IssueCertificate("second", "replica");
      platform_->AddRule("shop", "certificate replica-0.replica.second.svc.cluster.local use job");
    } else {
      SetSecret(SecretOf('a'));
    }
    members_->Scale(kMembers);
    ASSERT_NO_FATAL_FAILURE(Init());
    members_->AwaitReady();
    if (absl::StartsWith(variant, "serve")) {
      const std::string domain = ".tenure.shop.svc.cluster.local:7400";
      clients_.emplace(*platform_, ClientManifests(has_rules_), "second");
      clients_->SetVariable("TENURE_CLUSTER", absl::StrCat("tenure://tenure-0", domain, ",tenure-1",
                                                           domain, ",tenure-2", domain));
      ScaleUp(*clients_, kMembers);
    }
    Json job = members_->ClientTemplate();
    ContainerOf(job)["command"] = {"tenure", "watch", "election", "job"};
    watch_ = &members_->StartJob("watch", job);
    AwaitJob();
  }

  static void ScaleUp(StatefulSet& set, int size) {
    set.Scale(size);
    set.AwaitReady();
  }

  // The exit status 0 means that the cluster has confirmed the end of the replica's session.
  static void ScaleDown(StatefulSet& set, int size) {
    EXPECT_THAT(set.Scale(size), ::testing::Each(0)) << set.name();
    set.AwaitReady();
  }

  static void Update(StatefulSet& set) {
    for (int ordinal = set.size() - 1; ordinal >= 0; --ordinal) {
      EXPECT_EQ(set.Replace(ordinal, SIGTERM), 0) << set.name() << "-" << ordinal;
      set.AwaitReady();
    }
  }

  JobJournal Journal() {
    JobJournal journal;
    for (Pod& pod : platform_->pods()) journal.Add(pod.placement().name, pod.process().out());
    return journal;
  }

  // Waits for a round that begins after this call, and until the watch has seen its term.
  Round AwaitJob() {
    const std::int64_t now_us = JobJournal::NowUs();
    Round last;
    const auto runs = [&] {
      const JobJournal journal = Journal();
      if (!journal.rounds().empty()) last = journal.rounds().back();
      return last.begin_us > now_us;
    };
    EXPECT_TRUE(Poll(runs)) << "the job does not run";
    EXPECT_TRUE(watch_->process().AwaitOut(absl::StrCat(last.term))) << watch_->process().out();
    return last;
  }

  // The number of leaders whose lease has ended, as the cluster reports it.
  int LostLeases() {
    int lost = 0;
    std::istringstream lines(watch_->process().out());
    for (std::string line; std::getline(lines, line) && !lines.eof();) {
      const Json event = Json::parse(line).at("event");
      EXPECT_NE(event, "gap");
      if (event == "lost") ++lost;
    }
    return lost;
  }

  // Runs a step, and prints the job's longest pause. The job may wait for the end of a lease only
  // if the step kills its leader.
  void Step(const std::string& name, const std::function<void()>& step, bool kills_leader = false) {
    SCOPED_TRACE(name);
    const int lost_before = LostLeases();
    const std::int64_t begin_us = JobJournal::NowUs();
    step();
    AwaitJob();
    const JobJournal journal = Journal();
    std::cout << absl::StrFormat("%-32s took %5.1f s; the job paused for at most %7.1f ms\n", name,
                                 static_cast<double>(JobJournal::NowUs() - begin_us) / 1e6,
                                 static_cast<double>(journal.LongestPauseUs(begin_us)) / 1e3)
              << std::flush;
    EXPECT_EQ(journal.Overlaps(), 0);
    EXPECT_EQ(journal.WrongTerms(), 0);
    EXPECT_EQ(LostLeases() > lost_before, kills_leader) << watch_->process().out();
  }

  // Waits until each member presents the new certificate, without a restart.
  void RenewCertificate() {
    const std::string certificate = platform_->IssueCertificate("shop", members_->name());
    for (int ordinal = 0; ordinal < kMembers; ++ordinal) {
      EXPECT_TRUE(Poll([&] {
        const process::Result shown = members_->pod(ordinal).Exec(
            {"sh", "-c",
             "openssl s_client -connect $TENURE_ENDPOINTS -alpn h2 -cert $TENURE_TLS_CERT -key "
             "$TENURE_TLS_KEY"});
        return absl::StrContains(shown.out, certificate);
      }));
    }
  }

  // Waits until each member gives this exit status to a client with the secret file `text`.
  void AwaitStatusWithSecret(const std::string& text, int status) {
    for (int ordinal = 0; ordinal < kMembers; ++ordinal) {
      const Pod& pod = members_->pod(ordinal);
      std::ofstream(pod.placement().root + "/etc/probe.secret") << text;
      EXPECT_TRUE(Poll([&] {
        return pod.Exec({"tenure", "status", "--secret-file=/etc/probe.secret"}).status == status;
      })) << pod.placement().name;
    }
  }

  // The three steps of the manual, without a restart. Each probe shows that its step is in force.
  void ChangeSecret() {
    const std::string earlier = SecretOf('a');
    const std::string later = SecretOf('b');
    SetSecret(earlier + later);
    AwaitStatusWithSecret(later + earlier, 0);
    SetSecret(later + earlier);
    AwaitStatusWithSecret(later, 0);
    SetSecret(later);
    AwaitStatusWithSecret(earlier + later, 64);
  }

  void Kill(StatefulSet& set, int ordinal) {
    const std::string name = set.pod(ordinal).placement().name;
    const bool leads = AwaitJob().replica == name;
    const auto kill = [&] {
      EXPECT_EQ(set.Replace(ordinal, SIGKILL), 128 + SIGKILL);
      set.AwaitReady();
    };
    Step(absl::StrCat("kill ", name, leads ? ", which leads" : ""), kill, leads);
  }

  // The job's leader comes last, so that the test waits for only one lease. Each member is killed,
  // so the leader of Raft is among them.
  void KillEach() {
    for (int ordinal = 0; clients_.has_value() && ordinal < kMembers; ++ordinal) {
      Kill(*members_, ordinal);
    }
    const int leader = AwaitJob().replica.back() - '0';
    for (int i = 1; i <= kMembers; ++i) Kill(replicas(), (leader + i) % kMembers);
  }

  void ScaleUpdateAndKill() {
    Step("scale from 3 to 12", [&] { ScaleUp(replicas(), kMostReplicas); });
    if (has_rules_) {
      Step("renew the certificate", [&] { RenewCertificate(); });
    } else {
      Step("change the secret", [&] { ChangeSecret(); });
    }
    if (clients_.has_value()) Step("update the members", [&] { Update(*members_); });
    Step("update all replicas", [&] { Update(replicas()); });
    Step("scale from 12 to 3", [&] { ScaleDown(replicas(), kMembers); });
    KillEach();
  }

  std::string Once(const std::string& key, const std::string& text) {
    return members_->pod(0).Exec({"tenure", "once", key, "--fingerprint=", "--", "echo", text}).out;
  }

  // As `kubectl scale` to 0 and back. Nobody runs `tenure init` again.
  void StopAndStartAll() {
    EXPECT_EQ(Once("key", "before"), "before\n");
    if (clients_.has_value()) ScaleDown(*clients_, 0);
    const std::int64_t begin_us = JobJournal::NowUs();
    members_->Scale(0);
    const std::int64_t stopped_us = JobJournal::NowUs();
    ScaleUp(*members_, kMembers);
    if (clients_.has_value()) ScaleUp(*clients_, kMembers);
    AwaitJob();
    std::cout << absl::StrFormat("stopping all took %.1f s; the job ran %.1f s later\n",
                                 static_cast<double>(stopped_us - begin_us) / 1e6,
                                 static_cast<double>(JobJournal::NowUs() - stopped_us) / 1e6);
    EXPECT_EQ(Once("key", "after"), "before\n");
    EXPECT_EQ(Journal().Overlaps(), 0);
    EXPECT_EQ(Journal().WrongTerms(), 0);
  }

  // "Back up" and "Restore" in examples/kubernetes/README.md.
  void BackUpAndRestore() {
    EXPECT_EQ(Once("saved", "first"), "first\n");
    const process::Result backup =
        members_->StartJob("backup", members_->JobTemplate("tenure-backup")).process().Wait();
    ASSERT_EQ(backup.status, 0) << backup.err;
    EXPECT_EQ(Once("later", "first"), "first\n");
    const auto restore = [&](const std::string& file) {
      Json job = members_->JobTemplate("tenure-restore");
      ContainerOf(job)["env"].push_back({{"name", "BACKUP"}, {"value", file}});
      return members_->StartJob("restore", job).process().Wait();
    };
    const std::string file =
        backup.out.substr(backup.out.find("hour-"), sizeof("hour-03.backup") - 1);
    EXPECT_THAT(restore(file).out, HasSubstr("stop all pods first"));
    if (clients_.has_value()) ScaleDown(*clients_, 0);
    members_->Scale(0);
    const process::Result unnamed = restore("");
    EXPECT_NE(unnamed.status, 0);
    EXPECT_THAT(unnamed.out, HasSubstr(file));
    const process::Result restored = restore(file);
    ASSERT_EQ(restored.status, 0) << restored.err;
    for (const int ordinal : {1, 2})
      std::filesystem::remove_all(
          platform_->Volume("shop", absl::StrCat("data-", members_->name(), "-", ordinal)));
    members_->Scale(kMembers);
    // This spares the test the 60 s.
    EXPECT_TRUE(Poll([&] {
      return absl::StrContains(members_->pod(0).Exec({"tenure", "status"}).out,
                               "restored from a backup");
    }));
    Init();
    members_->AwaitReady();
    EXPECT_EQ(Once("saved", "second"), "first\n");
    EXPECT_EQ(Once("later", "second"), "second\n");
  }

  // Prometheus gets the metrics. With rules, it has the certificate `monitor`, which may change
  // nothing.
  void Monitor() {
    Json job = members_->ClientTemplate();
    if (has_rules_) {
      job["spec"]["volumes"][0]["secret"]["secretName"] = "tenure-monitor";
      ContainerOf(job)["command"] = {"tenure", "member", "remove", "tenure-2"};
      EXPECT_THAT(members_->StartJob("remove", job).process().Wait().err,
                  HasSubstr("needs the role operate"));
    }
    if (FindProgram("prometheus").empty()) {
      std::cout << "Skipped the scrapes: prometheus is missing; `tests/setup.sh ci` installs it\n";
      return;
    }
    const std::string volume = platform_->Volume("shop", "prometheus");
    std::filesystem::create_directories(volume);
    std::filesystem::copy(TENURE_SOURCE_DIR "/examples/kubernetes/serve/prometheus.yml", volume);
    if (has_rules_) {
      Output({FindProgram("sed"), "-i", "-E", "s/#(scheme|tls_config)/\\1/",
              volume + "/prometheus.yml"});
    }
    job["spec"]["volumes"].push_back(
        {{"name", "own"}, {"persistentVolumeClaim", {{"claimName", "prometheus"}}}});
    ContainerOf(job)["volumeMounts"].push_back({{"name", "own"}, {"mountPath", "/own"}});
    ContainerOf(job)["command"] = {"prometheus", "--config.file=/own/prometheus.yml",
                                   "--storage.tsdb.path=/own/data"};
    Pod& prometheus = members_->StartJob("prometheus", job);
    EXPECT_TRUE(Poll([&] {
      return absl::StrContains(
          prometheus.Exec({"curl", "-qs", "localhost:9090/api/v1/query?query=sum(tenure_durable)"})
              .out,
          R"("3"])");
    }));
    platform_->Remove(prometheus);
  }

  int Voters() {
    const Json status = Json::parse(members_->pod(0).Exec({"tenure", "status", "--json"}).out);
    int voters = 0;
    for (const Json& member : status.at("members")) {
      // A follower does not know the role of other voters.
      const Json& role = member.at("role");
      if (role == "leader" || role == "follower" || role == "unknown") ++voters;
    }
    return voters;
  }

  // The steps of "Change the members" in examples/kubernetes/README.md.
  void GoToFiveMembersAndBack() {
    const auto member = [&](const std::string& verb, const std::string& which) {
      const process::Result result = members_->pod(0).Exec({"tenure", "member", verb, which});
      EXPECT_EQ(result.status, 0) << result.err;
    };
    const std::string set = members_->name();
    Step("go to five members", [&] {
      members_->SetVariable("TENURE_CLUSTER", ListOf(5));
      ScaleUp(*members_, 5);
      for (int ordinal = kMembers - 1; ordinal >= 0; --ordinal) {
        EXPECT_EQ(members_->Replace(ordinal, SIGTERM), 0);
        members_->AwaitReady();
      }
      for (const int ordinal : {3, 4}) {
        member("add", absl::StrCat(set, "-", ordinal, "=",
                                   members_->pod(ordinal).placement().full_name, ":7400"));
      }
      EXPECT_TRUE(Poll([&] { return Voters() == 5; }));
    });
    Step("go back to three members", [&] {
      for (const int ordinal : {4, 3}) member("remove", absl::StrCat(set, "-", ordinal));
      members_->SetVariable("TENURE_CLUSTER", ListOf(kMembers));
      members_->AwaitReady();
      ScaleDown(*members_, kMembers);
      Update(*members_);
      EXPECT_TRUE(Poll([&] { return Voters() == kMembers; }));
    });
  }

  std::optional<Platform> platform_;
  std::optional<StatefulSet> members_;
  std::optional<StatefulSet> clients_;
  bool has_rules_ = false;
  Pod* watch_ = nullptr;
};

TEST_F(DeploymentTest, EmbeddedInMemoryRunsJobOnceWhileScaledUpdatedAndKilled) {
  ASSERT_NO_FATAL_FAILURE(Deploy("embedded"));
  ScaleUpdateAndKill();
}

TEST_F(DeploymentTest, ServeWithDisksIsScrapedAndKeepsItsDataWhenUpdatedStoppedAndRestored) {
  ASSERT_NO_FATAL_FAILURE(Deploy("serve-disks"));
  Step("update the members", [&] { Update(*members_); });
  Monitor();
  StopAndStartAll();
  BackUpAndRestore();
}

TEST_F(DeploymentTest, ServeWithRulesIsScrapedAndKeepsItsDataWhenRestored) {
  ASSERT_NO_FATAL_FAILURE(Deploy("serve-rules"));
  Monitor();
  BackUpAndRestore();
}

TEST_F(DeploymentTest, EmbeddedInMemoryWaitsForAnOrderAfterAllHaveStopped) {
  ASSERT_NO_FATAL_FAILURE(Deploy("embedded"));
  members_->Scale(0);
  members_->Scale(kMembers);
  EXPECT_TRUE(Poll([&] {
    return absl::StrContains(members_->pod(0).Exec({"tenure", "status"}).out, "tenure init --form");
  }));
  EXPECT_FALSE(members_->pod(kMembers - 1).Probe("readinessProbe"));
  ASSERT_NO_FATAL_FAILURE(Init());
  members_->AwaitReady();
}

// With `memory:`, each replica wins an election of its own.
TEST_F(DeploymentTest, JournalShowsJobTwiceAtOnceWithoutCommonElection) {
  StatefulSet set(*platform_, Manifests("embedded"), "shop");
  SetSecret(SecretOf('a'));
  set.SetVariable("TENURE_CLUSTER", "memory:");
  ScaleUp(set, 2);
  EXPECT_TRUE(Poll([&] { return Journal().Overlaps() > 0 && Journal().WrongTerms() > 0; }));
}

TEST_F(DeploymentTest, EmbeddedWithDisksRunsJobOnceWhileScaledUpdatedKilledAndAllStop) {
  ASSERT_NO_FATAL_FAILURE(Deploy("embedded-disks"));
  ScaleUpdateAndKill();
  StopAndStartAll();
  BackUpAndRestore();
}

TEST_F(DeploymentTest, ServeInMemoryRunsJobOnceWhileScaledUpdatedAndKilled) {
  ASSERT_NO_FATAL_FAILURE(Deploy("serve"));
  ScaleUpdateAndKill();
}

TEST_F(DeploymentTest, ServeWithRulesRunsJobOnceWhileScaledUpdatedAndKilled) {
  ASSERT_NO_FATAL_FAILURE(Deploy("serve-rules"));
  ScaleUpdateAndKill();
}

// Names stay stale for longer than a lease.
TEST_F(DeploymentTest, EmbeddedInMemoryLosesNoLeaseInUpdateWhenNamesResolveVeryLate) {
  platform_.emplace(/*name_delay=*/absl::Seconds(12));
  ASSERT_NO_FATAL_FAILURE(Deploy("embedded"));
  Step("update all replicas", [&] { Update(replicas()); });
}

TEST_F(DeploymentTest, EmbeddedInMemoryGoesToFiveMembersAndBack) {
  ASSERT_NO_FATAL_FAILURE(Deploy("embedded"));
  GoToFiveMembersAndBack();
}

TEST_F(DeploymentTest, ServeWithDisksGoesToFiveMembersAndBack) {
  ASSERT_NO_FATAL_FAILURE(Deploy("serve-disks"));
  GoToFiveMembersAndBack();
}

}  // namespace
}  // namespace tenure::platform
