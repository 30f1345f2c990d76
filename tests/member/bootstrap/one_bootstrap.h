// A test fixture with one real Bootstrap, that of member n1. The test plays n2 and n3.
#ifndef TENURE_TESTS_MEMBER_BOOTSTRAP_ONE_BOOTSTRAP_H_
#define TENURE_TESTS_MEMBER_BOOTSTRAP_ONE_BOOTSTRAP_H_

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "tests/member/bootstrap/lone_bootstrap.h"
#include "tests/support/instants.h"

namespace tenure::member {

// Matches a log that has one line, with this level and message.
inline auto IsOneLogLine(LogLevel level, const ::testing::Matcher<const std::string&>& message) {
  return ::testing::ElementsAre(::testing::AllOf(::testing::Field(&LogRecord::level, level),
                                                 ::testing::Field(&LogRecord::message, message)));
}

class OneBootstrap : public ::testing::Test {
 protected:
  using Output = LoneBootstrap::Output;

  static constexpr ClusterId kOurs{1, 1};
  static constexpr ClusterId kForeign{2, 2};
  static constexpr ClusterId kAncestor{3, 3};

  OneBootstrap() { StartFree(); }

  void StartFree(bool assert_new = true) {
    BootstrapOptions options{.self = n1_, .members = list_, .assert_new = assert_new, .seed = 7};
    options.make_genesis = [this](bool, std::uint32_t) { return genesis_; };
    options.check_genesis = [](absl::string_view) { return absl::OkStatus(); };
    boot_.emplace(std::move(options), [this] { return now_; });
  }
  // Starts n1 with data of the cluster kOurs.
  void StartIn(const raft::Configuration& members, std::optional<raft::Entry> first = {}) {
    StartFree();
    boot_->Resume(kOurs, std::move(first));
    boot_->directory().SetConfiguration(Shared(members));
  }
  void Pass(std::int64_t ms) { now_ = now_.PlusNs(ms * kMs); }
  Output Hear(const MemberId& from, const Handshake& body, ClusterId cluster = {}) {
    return boot_->Received(cluster, from, body);
  }
  // The other members report that they are free, which lets n1 propose.
  Output HearAllFree() {
    Output out = Hear(n2_, Hello{});
    Output last = Hear(n3_, Hello{});
    return out.messages.empty() && out.log.empty() ? std::move(last) : std::move(out);
  }
  // n2 invites n1 to kOurs. Returns the Start that n1 then waits for.
  BootstrapStart Invited(const raft::Entry& first = {}) {
    const Output out = Hear(n2_, BootstrapPropose{kOurs, first, /*invitation=*/true}, kOurs);
    return {kOurs, Sent<BootstrapAccept>(out).at(0).number};
  }

  static std::shared_ptr<const raft::Configuration> Shared(const raft::Configuration& members) {
    return std::make_shared<const raft::Configuration>(members);
  }
  static raft::Entry EntryOne(const raft::Configuration& members) {
    return {.index = 1,
            .term = 1,
            .kind = raft::EntryKind::kConfiguration,
            .payload = std::make_shared<const std::string>("genesis"),
            .configuration = Shared(members)};
  }
  template <typename T>
  static std::vector<T> Sent(const Output& out) {
    std::vector<T> sent;
    for (const LoneBootstrap::Message& message : out.messages) {
      if (const T* body = std::get_if<T>(&message.body)) sent.push_back(*body);
    }
    return sent;
  }

  const MemberId n1_{"n1", 1};
  const MemberId n2_{"n2", 2};
  const MemberId n3_{"n3", 3};
  const MemberId young_n2_{"n2", 12};
  const MemberId young_n3_{"n3", 13};
  const MemberId unlisted_{"n9", 9};
  const std::vector<Peer> list_{{"n1", "h:1"}, {"n2", "h:2"}, {"n3", "h:3"}};
  raft::Configuration three_{.voters = {{n1_, "h:1"}, {n2_, "h:2"}, {n3_, "h:3"}}};
  absl::StatusOr<std::string> genesis_ = "genesis";
  Instant now_ = tenure::At(1000);
  std::optional<LoneBootstrap> boot_;
};

}  // namespace tenure::member

#endif  // TENURE_TESTS_MEMBER_BOOTSTRAP_ONE_BOOTSTRAP_H_
