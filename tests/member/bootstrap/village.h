// A group of members that consist only of a Bootstrap, and the messages between them.
#ifndef TENURE_TESTS_MEMBER_BOOTSTRAP_VILLAGE_H_
#define TENURE_TESTS_MEMBER_BOOTSTRAP_VILLAGE_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/member/bootstrap/lone_bootstrap.h"
#include "tests/support/instants.h"

namespace tenure::member {

struct Free {
  MemberId id;
  std::unique_ptr<LoneBootstrap> bootstrap;
  std::optional<Entering> entering;
  bool invited = false;
  ClusterId in;
  Instant deadline;
  std::vector<std::string> log;
};

struct Mail {
  ClusterId cluster;
  MemberId from;
  MemberId to;
  Handshake body;
};

// Each sent message waits in `mail` until the test delivers it.
class BootstrapGroup {
 public:
  explicit BootstrapGroup(int size) : size_(size) {
    for (int i = 0; i < size; ++i) peers_.push_back({Name(i), absl::StrCat("h:", i)});
    members_.resize(static_cast<std::size_t>(size));
  }

  static std::string Name(int i) { return absl::StrCat("n", i + 1); }
  Instant Now() const { return Instant::FromReadings(now_ * kMs, now_ * kMs); }
  void Pass(std::int64_t ms) { now_ += ms; }

  void Start(int i, bool asserts_new = true, std::uint64_t digest = 1) {
    Free& member = members_[i];
    member = Free{};
    member.id = {Name(i), ++last_incarnation_};
    BootstrapOptions options;
    options.self = member.id;
    options.members = peers_;
    options.config_digest = digest;
    options.assert_new = asserts_new;
    options.seed = last_incarnation_ * 7919;
    options.machine_version = 7;
    options.make_genesis = [](bool all_new, std::uint32_t) -> absl::StatusOr<std::string> {
      return std::string(all_new ? "new" : "old");
    };
    options.check_genesis = [](absl::string_view) { return absl::OkStatus(); };
    member.bootstrap =
        std::make_unique<LoneBootstrap>(std::move(options), [this] { return Now(); });
    HandleOutput(i, member.bootstrap->Timer());
  }

  void HandleOutput(int i, LoneBootstrap::Output output) {
    Free& member = members_[i];
    member.deadline = output.deadline;
    for (LogRecord& line : output.log) member.log.push_back(std::move(line.message));
    for (LoneBootstrap::Message& m : output.messages) {
      mail.push_back({m.cluster, member.id, std::move(m.to), std::move(m.body)});
    }
    if (!output.entering.has_value()) return;
    // Simulates an instant disk: the member enters the cluster at once.
    member.in = output.entering->cluster;
    member.invited = output.entering->invited;
    member.entering = std::move(output.entering);
    configurations[member.in] = *member.entering->first.configuration;
    HandleOutput(i, member.bootstrap->Entered());
  }

  void Deliver(const Mail& m) {
    for (int i = 0; i < size_; ++i) {
      Free& member = members_[i];
      if (member.bootstrap == nullptr || member.id.name != m.to.name) continue;
      if (m.to.incarnation != 0 && m.to.incarnation != member.id.incarnation) continue;
      HandleOutput(i, member.bootstrap->Received(m.cluster, m.from, m.body));
    }
  }
  // Delivers all messages, including the messages that they cause.
  void DeliverAll() {
    while (!mail.empty()) {
      std::vector<Mail> now;
      now.swap(mail);
      for (const Mail& m : now) Deliver(m);
    }
  }
  // Removes and returns the messages of type T from member `from`.
  template <typename T>
  std::vector<Mail> Pick(int from) {
    std::vector<Mail> picked;
    std::vector<Mail> rest;
    for (Mail& m : mail) {
      const bool yes = std::holds_alternative<T>(m.body) && m.from.name == Name(from);
      (yes ? picked : rest).push_back(std::move(m));
    }
    mail = std::move(rest);
    return picked;
  }
  void Tick(int i) {
    if (members_[i].bootstrap != nullptr) HandleOutput(i, members_[i].bootstrap->Timer());
  }
  // Delivers only the Hellos, so that all members know each other. Other messages stay in `mail`.
  void Greet() {
    for (int round = 0; round < 2; ++round) {
      std::vector<Mail> now;
      now.swap(mail);
      for (Mail& m : now) {
        if (std::holds_alternative<Hello>(m.body)) {
          Deliver(m);
        } else {
          mail.push_back(std::move(m));
        }
      }
    }
  }
  Free& at(int i) { return members_[i]; }
  int size() const { return size_; }
  bool In(int i) const { return !members_[i].in.empty(); }
  int CountIn(const ClusterId& cluster) const {
    int count = 0;
    for (const Free& m : members_) {
      if (m.bootstrap == nullptr || m.in != cluster) continue;
      ++count;
    }
    return count;
  }

  std::vector<Mail> mail;
  std::map<ClusterId, raft::Configuration> configurations;

 private:
  const int size_;
  std::vector<Peer> peers_;
  std::vector<Free> members_;
  std::int64_t now_ = 1000;
  std::uint64_t last_incarnation_ = 100;
};

template <typename T>
const T& Body(const Mail& m) {
  return std::get<T>(m.body);
}

}  // namespace tenure::member

#endif  // TENURE_TESTS_MEMBER_BOOTSTRAP_VILLAGE_H_
