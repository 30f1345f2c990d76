// Which client may do what under a rule file, and what the audit log records.
#include "member/access/permissions.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <filesystem>
#include <fstream>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "machine/codec.h"
#include "member/access/gate.h"
#include "tests/member/cluster.h"
#include "tests/member/recording_host.h"
#include "tests/support/scratch_directory.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::StartsWith;
using testing::World;

constexpr char kRules[] =
    "# who may do what\n"
    "certificate orders.prod  use  orders/   # the service itself\n"
    "\n"
    "certificate ops.prod\toperate\t*\n";

std::string Utf16(const std::string& text, bool big_endian) {
  std::string bytes = big_endian ? "\xfe\xff" : "\xff\xfe";
  for (const char c : text) {
    if (big_endian) bytes.push_back('\0');
    bytes.push_back(c);
    if (!big_endian) bytes.push_back('\0');
  }
  return bytes;
}

std::string WithLineEnds(const std::string& text, const std::string& end) {
  std::string out;
  for (const char c : text) out += c == '\n' ? end : std::string(1, c);
  return out;
}

std::string ParseError(const std::string& file) {
  const auto parsed = Permissions::Parse(file);
  return parsed.ok() ? "" : std::string(parsed.status().message());
}

TEST(Permissions, EncodingLineEndsAndOrderDoNotChangeTheDigest) {
  const auto plain = Permissions::Parse(kRules);
  ASSERT_OK(plain);
  const std::string windows = WithLineEnds(kRules, "\r\n");
  for (const std::string& saved :
       {windows, WithLineEnds(kRules, "\r"), "\xef\xbb\xbf" + windows,
        std::string(kRules, sizeof(kRules) - 2),
        std::string("certificate ops.prod operate *\ncertificate orders.prod use orders/")}) {
    const auto parsed = Permissions::Parse(saved);
    ASSERT_OK(parsed);
    EXPECT_EQ(parsed->digest(), plain->digest());
  }
  EXPECT_NE(Permissions::Parse("certificate ops.prod operate *")->digest(), plain->digest());
}

TEST(Permissions, ParseErrorNamesItsLine) {
  const std::string good = "certificate a use *\r\n";
  EXPECT_THAT(ParseError(good + "user b use *"),
              AllOf(StartsWith("line 2: "), HasSubstr("neither `certificate` nor `token`")));
  EXPECT_THAT(ParseError(good + "\r\ncertificate b use"), StartsWith("line 3: it has 3 words"));
  EXPECT_THAT(ParseError(good + "certificate b admin *"), HasSubstr("'admin' is not a role"));
  EXPECT_THAT(ParseError(good + "certificate b operate x/"), HasSubstr("write * in place of 'x/'"));
  EXPECT_THAT(ParseError(good + "certificate b use auftr\xe4ge/"),
              StartsWith("line 2: this is not"));
  for (const bool big_endian : {false, true}) {
    for (const std::string& file : {Utf16(good, big_endian), Utf16("# a\n" + good, big_endian)}) {
      EXPECT_THAT(ParseError(file), HasSubstr("save the file as UTF-8"));
      EXPECT_THAT(ParseError(file.substr(2)), HasSubstr("save the file as UTF-8"));
    }
  }
  for (const char* const empty : {"", "\n", "# certificate a use *\n"}) {
    EXPECT_THAT(ParseError(empty), HasSubstr("no rule")) << empty;
  }
}

constexpr char kDigest[] = "1ec1c26b50d5d3c58d9583181af8076655fe00756bf7285940ba3670f99fcba0";

TEST(Permissions, TokenRuleMatchesByDigestAndErrorsNeverQuoteTheToken) {
  const auto rules = Permissions::Parse(absl::StrCat("token ", kDigest, " use orders/"));
  ASSERT_OK(rules);
  const auto may = [&](const ClientIdentity& who) {
    return rules->Check(who, AcquireLock{.name = "orders/1"});
  };
  EXPECT_OK(may({.token_digest = kDigest}));
  EXPECT_OK(may({.names = {"b"}, .token_digest = kDigest}));
  EXPECT_FALSE(may({.names = {kDigest}}).ok());
  const std::string other(64, '7');
  EXPECT_THAT(std::string(may({.token_digest = other}).message()),
              HasSubstr("no rule gives to token 77777777"));
  EXPECT_TRUE(rules->KnowsToken(kDigest));
  EXPECT_FALSE(rules->KnowsToken(other));
  EXPECT_FALSE(rules->KnowsToken(""));

  for (const char* const rule : {"token s3cret use *", "token s3cret", "s3cret use *"}) {
    EXPECT_THAT(ParseError(rule), AllOf(StartsWith("line 1: "), Not(HasSubstr("s3cret"))));
  }
}

TEST(Permissions, TokenDigestThatIsNot64HexadecimalDigitsIsAParseError) {
  for (const std::string& word :
       {std::string(63, 'a'), std::string(65, 'a'), std::string(64, 'g')}) {
    EXPECT_THAT(ParseError(absl::StrCat("token ", word, " use *")), HasSubstr("its SHA-256"))
        << word;
  }
}

TEST(Permissions, HashSignInsideAWordIsNotAComment) {
  for (const char* const comment : {"", " # why", "\t# why"}) {
    const auto rules = Permissions::Parse(absl::StrCat("certificate a use room#1", comment));
    ASSERT_OK(rules);
    EXPECT_OK(rules->Check({.names = {"a"}}, AcquireLock{.name = "room#1"}));
    EXPECT_FALSE(rules->Check({.names = {"a"}}, AcquireLock{.name = "room#2"}).ok());
  }
}

TEST(Permissions, DescriptionOfAMemberChangeHasAllItsArguments) {
  EXPECT_EQ(Describe(ChangeMembers{MemberAction::kAdd, "n4", "n4:1", "n1"}),
            "ChangeMembers: add n4 at n4:1 in place of n1");
  EXPECT_EQ(Describe(ChangeMembers{MemberAction::kTransfer, "n2", "", "n1"}),
            "ChangeMembers: transfer n2 from n1");
  EXPECT_EQ(Describe(ChangeMembers{static_cast<MemberAction>(99)}), "ChangeMembers: unknown");
}

// Checks every command type: it is denied without a rule, and allowed with its role.
template <std::size_t... kIndex>
void CheckEachCommand(std::index_sequence<kIndex...>) {
  const auto check = [](const Operation& operation) {
    const std::string roles[] = {"observe", "use", "break", "operate"};
    const bool reads_outcome = std::holds_alternative<GetOperation>(operation) ||
                               std::holds_alternative<AwaitOperation>(operation);
    const std::string role =
        reads_outcome ? "use" : roles[static_cast<std::size_t>(RoleFor(operation))];
    SCOPED_TRACE(absl::StrCat(Describe(operation), " needs ", role));
    const ClientIdentity client = {.names = {"a"}};
    const auto rules = Permissions::Parse(absl::StrCat("certificate a ", role, " *"));
    EXPECT_OK(rules->Check(client, operation));
    for (const std::string& other : roles) {
      const auto others = Permissions::Parse(absl::StrCat("certificate a ", other, " *"));
      EXPECT_EQ(others->Check(client, operation).ok(),
                reads_outcome ? other != "observe" : other == role || role == "observe")
          << other;
    }
    for (const ClientIdentity& stranger : {ClientIdentity{}, ClientIdentity{.names = {"b", "A"}}}) {
      const absl::Status denied = rules->Check(stranger, operation);
      EXPECT_TRUE(absl::IsPermissionDenied(denied));
      EXPECT_THAT(std::string(denied.message()),
                  AllOf(HasSubstr(NameOf(stranger)), HasSubstr("needs the role " + role)));
    }
  };
  (check(std::variant_alternative_t<kIndex, Operation::variant>()), ...);
}
TEST(Permissions, X3_EachCommandNeedsItsRole) {
  CheckEachCommand(std::make_index_sequence<std::variant_size_v<Operation::variant>>());
}

TEST(Permissions, PrefixMustCoverEveryNameOfACommand) {
  const auto rules = Permissions::Parse("certificate a use orders/\ncertificate a break orders/");
  ASSERT_OK(rules);
  const auto may = [&](const Operation& operation) {
    return rules->Check({.names = {"x", "a"}}, operation).ok();
  };
  EXPECT_TRUE(may(AcquireLock{.name = "orders/1"}));
  EXPECT_FALSE(may(AcquireLock{.name = "orders"}));
  EXPECT_TRUE(may(AcquireAll{.locks = {{"orders/1"}, {"orders/2"}}}));
  EXPECT_FALSE(may(AcquireAll{.locks = {{"orders/1"}, {"billing/2"}}}));
  EXPECT_TRUE(may(Begin{.scope = "orders", .key = "1"}));
  EXPECT_TRUE(may(Begin{.scope = "", .key = "orders/1", .lock = "orders/1"}));
  EXPECT_FALSE(may(Begin{.scope = "orders", .key = "1", .lock = "billing/1"}));
  EXPECT_TRUE(may(ListOperations{.scope = "orders"}));
  EXPECT_FALSE(may(ListOperations{.scope = "order"}));
  EXPECT_FALSE(may(ListLocks{}));
  EXPECT_TRUE(may(BreakLock{.kind = ObjectKind::kOperation, .scope = "orders", .name = "1"}));
  // The scope is ignored for a lock, so it cannot bring the name "1" under the prefix "orders/".
  EXPECT_FALSE(may(BreakLock{.kind = ObjectKind::kLock, .scope = "orders", .name = "1"}));
}

// ---- A gate without a cluster

class GateWithoutClusterTest : public ::testing::Test {
 protected:
  void SetUp() override {
    host_.settings.permissions = directory_ / "rules";
    Write("certificate orders use orders/");
    ASSERT_OK(gate_.Open());
    gate_.OnClientOpened(1, {.names = {"billing"}});
  }
  void Write(const std::string& rules) const { std::ofstream(host_.settings.permissions) << rules; }

  const testing::ScratchDirectory directory_;
  const ClientRequest status_{.kind = RequestKind::kStatus};
  RecordingHost host_;
  std::vector<std::string> audit_;
  Gate gate_{&host_, [this](absl::string_view line) { audit_.emplace_back(line); }};
};

TEST_F(GateWithoutClusterTest, RulesAreEnforcedWithoutAnAuditLog) {
  Gate unaudited(&host_, nullptr);
  ASSERT_OK(unaudited.Open());
  const Gate::Verdict verdict = unaudited.Check(1, status_);
  EXPECT_EQ(verdict.refusal, Refusal::kDenied);
  EXPECT_THAT(verdict.message, StartsWith("GetStatus needs the role observe"));
}

TEST(Permissions, OnlyAdministratorsGetASessionFromTheReserve) {
  const auto rules =
      Permissions::Parse("certificate a use *\ncertificate b break x\ncertificate c operate *");
  ASSERT_OK(rules);
  const OpenSession open{.from_reserve = true};
  EXPECT_FALSE(rules->Check({.names = {"a"}}, open).ok());
  EXPECT_OK(rules->Check({.names = {"b"}}, open));
  EXPECT_OK(rules->Check({.names = {"c"}}, open));
}

TEST_F(GateWithoutClusterTest, HistoryOfAPermittedNameLogsNoDenialForItsGroup) {
  gate_.OnClientOpened(2, {.names = {"orders"}});
  for (const char* const prefix : {"groups/orders/1:", "groups/billing:"}) {
    const Command read{.machine_version = 3,
                       .operation = ReadHistory{{.name = prefix, .by_prefix = true}}};
    EXPECT_EQ(gate_.Check(2, {.kind = RequestKind::kRead, .command = machine::EncodeCommand(read)})
                  .refusal,
              Refusal::kDenied);
  }
  EXPECT_THAT(audit_, ElementsAre(HasSubstr("groups/billing:")));
}

TEST_F(GateWithoutClusterTest, UnsubscribingFromSessionEventsNeedsNoRule) {
  EXPECT_EQ(gate_.Check(1, {.kind = RequestKind::kUnlisten, .session = 5}).refusal, Refusal::kNone);
}

TEST_F(GateWithoutClusterTest, RuleFileIsRereadOnceASecondAndAChangeIsLogged) {
  gate_.Refresh();
  Write("certificate billing observe *");
  for (const Refusal expected : {Refusal::kDenied, Refusal::kNone}) {
    host_.Pass(absl::Milliseconds(500));
    gate_.Refresh();
    EXPECT_EQ(gate_.Check(1, status_).refusal, expected);
  }
  EXPECT_THAT(host_.logged, ElementsAre(HasSubstr("has changed, and its rules are in force")));
}

TEST_F(GateWithoutClusterTest, OnlyClientsWhoseTokenWasRemovedAreDisconnected) {
  gate_.OnClientOpened(2, {.token_digest = kDigest});
  gate_.OnClientOpened(3, {.token_digest = std::string(64, '7')});
  Write(absl::StrCat("token ", kDigest, " use *"));
  EXPECT_THAT(gate_.Refresh(), ElementsAre(3));
}

TEST_F(GateWithoutClusterTest, AuditLogRecordsRefusedAndUnfinishedConnections) {
  gate_.OnRefused("a:1", absl::PermissionDeniedError("expired"));
  gate_.OnRefused("b:2", absl::UnavailableError("closed"));
  EXPECT_THAT(audit_,
              ElementsAre(HasSubstr(R"("event":"refused","who":"unknown","from":"a:1")"),
                          HasSubstr(R"("event":"unfinished","who":"unknown","from":"b:2")")));
}

TEST_F(GateWithoutClusterTest, AuditLogShortensOnlyFieldsOverTheLimit) {
  const std::string half(1024, 'x');
  gate_.OnRefused("a:1", absl::PermissionDeniedError(half + half));
  gate_.OnRefused("a:1", absl::PermissionDeniedError(half + "y" + half));
  EXPECT_THAT(audit_, ElementsAre(HasSubstr(half + half), HasSubstr(half + "..." + half)));
}

// ---- A cluster with rules. A client authenticates with its virtual machine's name.

class GateTest : public ::testing::Test {
 protected:
  GateTest() {
    cluster_.options().change = [this](MemberOptions& options) {
      options.permissions = FileOf(options.id);
      options.audit = [this, id = options.id](absl::string_view line) {
        (absl::StrContains(line, R"("event":"result")") ? results_ : audit_)
            .push_back(absl::StrCat(id, " ", line));
      };
    };
    for (const char* const id : {"n1", "n2", "n3"}) Write(id, "certificate orders use orders/\n");
  }
  void Begin() {
    cluster_.StartAll();
    ASSERT_TRUE(cluster_.AwaitConverged());
    leader_ = cluster_.Leader();
  }
  std::string FileOf(const std::string& id) const { return directory_ / id; }
  void Write(const std::string& id, const std::string& rules) const {
    std::ofstream(FileOf(id) + ".new") << rules;
    std::filesystem::rename(FileOf(id) + ".new", FileOf(id));
  }
  static ClientRequest Asks(const Command& command) {
    return {.command = machine::EncodeCommand(command), .forward = true};
  }

  World world_{7};
  Cluster cluster_{world_};
  const testing::ScratchDirectory directory_;
  std::vector<std::string> results_;  // these lines are not in audit_
  std::vector<std::string> audit_;
  int leader_ = -1;
};

TEST_F(GateTest, X3_LeaderAndFollowerBothDenyRequestsThatNoRuleAllows) {
  Begin();
  testing::VirtualNode& orders = world_.AddNode("orders");
  testing::VirtualNode& billing = world_.AddNode("billing");
  for (const int member : {leader_, Other(cluster_, leader_)}) {
    SCOPED_TRACE(member == leader_ ? "the leader" : "a follower that passes requests on");
    auto allowed = Caller::Connect(cluster_, orders, member);
    Session session{.key = {static_cast<std::uint64_t>(member) + 1, 1}};
    const ClientReply opened = allowed->Await(allowed->Send(Asks(session.Open(absl::Seconds(30)))));
    ASSERT_EQ(opened.refusal, Refusal::kNone) << opened.message;
    session.id = std::get<SessionOpened>(machine::DecodeReply(opened.reply)->result).session;
    const auto acquire = [&](const std::string& name) {
      return allowed->Await(allowed->Send(Asks(session.Acquire(name, absl::ZeroDuration()))));
    };
    EXPECT_EQ(acquire("orders/1").refusal, Refusal::kNone);
    const ClientReply denied = acquire("billing/1");
    EXPECT_EQ(denied.refusal, Refusal::kDenied);
    EXPECT_EQ(denied.message,
              "AcquireLock of 'billing/1' needs the role use, which no rule gives to orders");

    auto stranger = Caller::Connect(cluster_, billing, member);
    EXPECT_EQ(stranger->Await(stranger->Send({.kind = RequestKind::kStatus})).refusal,
              Refusal::kDenied);
    EXPECT_EQ(stranger->Await(stranger->Change(MemberAction::kRemove, "n1")).refusal,
              Refusal::kDenied);
    EXPECT_EQ(stranger->Await(stranger->Send(Asks(Session{}.Open(absl::Seconds(9))))).refusal,
              Refusal::kDenied);
    EXPECT_EQ(stranger->Await(stranger->Send({.command = "\x12\xff garbage"})).refusal,
              Refusal::kInvalid);
  }
  // The member's own process needs no rule.
  OpenSessionOn(*Caller::Port(cluster_, leader_), absl::Seconds(10), 9);
}

TEST_F(GateTest, X3_ListeningToASessionNeedsItsKey) {
  Begin();
  auto near = Caller::Port(cluster_, leader_);
  const Session session = OpenSessionOn(*near, absl::Seconds(30), 5);
  auto client = Caller::Connect(cluster_, world_.AddNode("orders"), leader_);
  const auto listen = [&](const InstanceKey& key) {
    return client
        ->Await(client->Send({.kind = RequestKind::kListen, .session = session.id, .key = key}))
        .refusal;
  };
  EXPECT_EQ(listen({}), Refusal::kDenied);
  EXPECT_EQ(listen({5, 6}), Refusal::kDenied);
  EXPECT_EQ(listen(session.key), Refusal::kNone);
}

TEST_F(GateTest, RulesAreReloadedAndStatusShowsMembersWithOtherRules) {
  Begin();
  auto client = Caller::Connect(cluster_, world_.AddNode("billing"), leader_);
  const auto asks = [&] {
    return client->Await(client->Send({.kind = RequestKind::kStatus})).refusal;
  };
  ASSERT_EQ(asks(), Refusal::kDenied);
  const std::string self = cluster_.name(leader_);
  Write(self, "certificate billing see *\n");
  ASSERT_TRUE(world_.RunUntil([&] { return cluster_.Logged(leader_, "the earlier rules stay"); },
                              absl::Seconds(5)));
  EXPECT_TRUE(cluster_.Logged(leader_, "line 1: 'see' is not a role"));
  EXPECT_THAT(cluster_.Status(leader_).message,
              AllOf(HasSubstr("line 1: 'see' is not a role"), Not(HasSubstr("are not those of"))));

  Write(self, "certificate billing observe *\n");
  const std::string others = absl::StrCat("are not those of ", self);
  EXPECT_TRUE(
      world_.RunUntil([&] { return absl::StrContains(cluster_.Status(leader_).message, others); },
                      absl::Seconds(5)));
  EXPECT_EQ(asks(), Refusal::kNone);
  for (const char* const id : {"n1", "n2", "n3"}) Write(id, "certificate billing observe *\n");
  EXPECT_TRUE(
      world_.RunUntil([&] { return !absl::StrContains(cluster_.Status(leader_).message, others); },
                      absl::Seconds(5)));
}

TEST_F(GateTest, MemberWithAnInvalidRuleFileDoesNotStart) {
  Write("n1", "certificate a use\n");
  cluster_.Start(0, /*must_succeed=*/false);
  EXPECT_FALSE(cluster_.running(0));
}

TEST_F(GateTest, AuditLogRecordsBreaksDenialsAndOperatorChanges) {
  for (const char* const id : {"n1", "n2", "n3"}) Write(id, "certificate ops break *\n");
  Begin();
  auto client = Caller::Connect(cluster_, world_.AddNode("ops"), leader_);
  Session session{.key = {0x5ec7e7, 1}};
  session.id = std::get<SessionOpened>(
                   client->AwaitReply(client->Write(session.Open(absl::Seconds(30)))).result)
                   .session;
  ASSERT_THAT(audit_, IsEmpty());
  Command command;
  command.session = session.id;
  command.key = session.key;
  command.sequence = 1;
  command.operation = BreakLock{.name = "a\"b", .token = 3, .reason = "stuck"};
  client->Await(client->Write(command));
  client->Await(client->Write(session.Acquire("c", absl::ZeroDuration())));
  client->Await(client->Change(MemberAction::kRemove, "n9"));
  auto near = Caller::Port(cluster_, leader_);
  near->Await(near->Change(MemberAction::kPromote, "n9"));
  command.operation = SetQuota{{.whose = "orders", .locks = 1}};
  command.machine_version = VersionFor(command.operation);
  near->Await(near->Write(command));
  const std::string self = cluster_.name(leader_);
  const auto line = [&](const std::string& rest) {
    return AllOf(StartsWith(absl::StrCat(self, " {\"time\":\"2026-")), HasSubstr(rest));
  };
  EXPECT_THAT(
      audit_,
      ElementsAre(line(R"("event":"break","who":"ops","from":"ops)"),
                  line(R"("event":"denied","who":"ops")"), line(R"("event":"denied","who":"ops")"),
                  line(absl::StrCat(R"("event":"members","who":"member )", self, "\"")),
                  line(R"("what":"SetQuota of the client orders: sessions=0 locks=1 bytes=0 )")));
  EXPECT_THAT(audit_[0], HasSubstr(R"("what":"BreakLock of 'a\"b'","why":"stuck"})"));
  EXPECT_THAT(audit_[2], HasSubstr(R"("what":"ChangeMembers: remove n9")"));
  EXPECT_THAT(results_, ElementsAre(HasSubstr("BreakLock"), HasSubstr(R"("who":"member n3")"),
                                    HasSubstr("SetQuota")));
}

TEST_F(GateTest, InitNeedsTheRoleOperateAndIsAudited) {
  for (const char* const id : {"n1", "n2", "n3"}) {
    Write(id, "certificate ops operate *\ncertificate orders use *\n");
  }
  Begin();
  const Command init{.machine_version = 3,
                     .operation = InitCluster{cluster_.Status(leader_).cluster}};
  auto ops = Caller::Connect(cluster_, world_.AddNode("ops"), leader_);
  EXPECT_EQ(ops->AwaitReply(ops->Write(init)).code, ReplyCode::kOk);
  EXPECT_THAT(audit_, ElementsAre(HasSubstr(R"("event":"init","who":"ops")")));
  auto orders = Caller::Connect(cluster_, world_.AddNode("orders"), leader_);
  EXPECT_EQ(orders->Await(orders->Write(init)).refusal, Refusal::kDenied);
}

TEST_F(GateTest, SetLimitsNeedsTheRoleOperateAndIsAuditedWithItsValues) {
  for (const char* const id : {"n1", "n2", "n3"}) {
    Write(id, "certificate ops operate *\ncertificate orders use *\n");
  }
  Begin();
  auto ops = Caller::Connect(cluster_, world_.AddNode("ops"), Other(cluster_, leader_));
  Command command{.machine_version = 3, .operation = SetLimits{{.keys = 7, .sessions = 8}}};
  EXPECT_EQ(ops->AwaitReply(ops->Send(Asks(command))).code, ReplyCode::kOk);
  EXPECT_THAT(audit_, ElementsAre(AllOf(HasSubstr(R"("event":"limits","who":"ops")"),
                                        HasSubstr(R"("what":"SetLimits: keys=7 sessions=8")"))));

  auto orders = Caller::Connect(cluster_, world_.AddNode("orders"), leader_);
  EXPECT_EQ(orders->Await(orders->Write(command)).refusal, Refusal::kDenied);
  const Session session = OpenSessionOn(*orders, absl::Seconds(30), 1);
  command.session = session.id;
  command.key = session.key;
  EXPECT_EQ(orders->Await(orders->Write(command)).refusal, Refusal::kDenied)
      << "a session's key is no permission";
}

TEST_F(GateTest, HistoryAndListsShowAClientOnlyItsPrefixAlsoWhenReadLocally) {
  for (const char* const id : {"n1", "n2", "n3"}) {
    Write(id, "certificate ops operate *\ncertificate orders use orders/\n");
  }
  Begin();
  auto orders = Caller::Connect(cluster_, world_.AddNode("orders"), leader_);
  Node& follower = cluster_.node(Other(cluster_, leader_));
  for (const auto& [read, allowed] : std::vector<std::pair<Operation, bool>>{
           {ReadHistory{{.name = "orders/", .by_prefix = true}}, true},
           {ReadHistory{{.name = "orders", .by_prefix = true}}, false},
           {ReadHistory{{.contains = "orders/"}}, false},
           {ListLocks{.prefix = "orders/"}, true},
           {ListLocks{.after = "orders/"}, false},
           {ListElections{.prefix = "orders/"}, true},
           {ListHolders{{.name = "orders/", .by_prefix = true}}, true},
           {ListHolders{{.name = "orders/1"}}, true},
           {ListHolders{{.name = "orders", .by_prefix = true}}, false},
           {ListHolders{{.by_prefix = true, .after_lock = "orders/"}}, false},
           {ReadValues{"orders/1"}, true},
           {ReadValues{"orders/", true}, true},
           {ReadValues{"", true, "orders/"}, false},
           {ListAttempts{"orders"}, false}}) {
    SCOPED_TRACE(Describe(read));
    const std::string command =
        machine::EncodeCommand({.machine_version = VersionFor(read), .operation = read});
    EXPECT_EQ(orders->Await(orders->Send({.kind = RequestKind::kRead, .command = command})).refusal,
              allowed ? Refusal::kNone : Refusal::kDenied);
    EXPECT_EQ(follower.ReadLocally(read, ClientIdentity{{"orders"}}).status().code(),
              allowed ? absl::StatusCode::kOk : absl::StatusCode::kPermissionDenied);
  }
  // The answer to a write would show who holds another client's lock.
  for (const auto& [name, held] :
       {std::pair("orders/v", "bank/m"), {"bank/v", "orders/m"}, {"orders/v", "orders/m"}}) {
    const WriteValue write{.name = name, .if_held = {ObjectKind::kLock, held, 8}};
    EXPECT_EQ(
        orders->Await(orders->Write({.machine_version = VersionFor(write), .operation = write}))
            .refusal,
        *name == *held ? Refusal::kNone : Refusal::kDenied);
  }
  for (const std::string second : {"orders/b", "bank/b"}) {
    const ReserveLocks reserve{{"orders/a", second}, 8, "id", 1};
    EXPECT_EQ(
        orders->Await(orders->Write({.machine_version = VersionFor(reserve), .operation = reserve}))
            .refusal,
        second == "orders/b" ? Refusal::kNone : Refusal::kDenied);
  }
  const Command set{.machine_version = 3, .operation = SetHistory{{{"a/"}, 0}}};
  EXPECT_EQ(orders->Await(orders->Write(set)).refusal, Refusal::kDenied);
  auto ops = Caller::Connect(cluster_, world_.AddNode("ops"), leader_);
  EXPECT_EQ(ops->AwaitReply(ops->Write(set)).code, ReplyCode::kOk);
  EXPECT_THAT(audit_.back(), AllOf(HasSubstr(R"("event":"history")"),
                                   HasSubstr("SetHistory: bytes=0 record=a/*")));
}

// Enabling only the audit log must not change any answer. So a follower redirects a command that it
// cannot decode instead of rejecting it, because a newer leader may understand it.
TEST_F(GateTest, AuditLogWithoutRuleFileRecordsButCausesNoRefusal) {
  cluster_.options().change = [this](MemberOptions& options) {
    options.audit = [this](absl::string_view line) { audit_.emplace_back(line); };
  };
  Begin();
  auto client = Caller::Connect(cluster_, world_.AddNode("a"), Other(cluster_, leader_));
  EXPECT_EQ(client->Await(client->Send({.command = "\x12\xff newer"})).refusal,
            Refusal::kNotLeader);
  client->Await(client->Change(MemberAction::kRemove, "n9"));
  EXPECT_THAT(audit_, ElementsAre(HasSubstr(R"("event":"members","who":"a")"),
                                  HasSubstr(R"("result":"failed")")));
}

TEST_F(GateTest, DeletedRuleFileIsLogged) {
  Begin();
  std::filesystem::remove(FileOf(cluster_.name(leader_)));
  EXPECT_TRUE(world_.RunUntil(
      [&] { return cluster_.Logged(leader_, "or is empty; the earlier rules stay"); },
      absl::Seconds(5)));
}

TEST_F(GateTest, LongNameIsShortenedInTheAuditLog) {
  Begin();
  auto client = Caller::Connect(cluster_, world_.AddNode("billing"), leader_);
  ASSERT_EQ(client->Await(client->Read(GetLock{std::string(1 << 20, 'x')})).refusal,
            Refusal::kDenied);
  ASSERT_THAT(audit_, ElementsAre(HasSubstr("needs the role observe")));
  EXPECT_LT(audit_[0].size(), 5000u);
}

// A client that floods a member with refused requests must not fill the member's disk.
TEST_F(GateTest, AuditedRefusalsAreRateLimitedPerClient) {
  Begin();
  auto client = Caller::Connect(cluster_, world_.AddNode("billing"), leader_);
  std::uint64_t last = 0;
  for (int i = 0; i < 500; ++i) last = client->Send({.kind = RequestKind::kStatus});
  ASSERT_EQ(client->Await(last).refusal, Refusal::kDenied);
  EXPECT_EQ(audit_.size(), 100);
  auto other = Caller::Connect(cluster_, world_.AddNode("search"), leader_);
  other->Await(other->Send({.kind = RequestKind::kStatus}));
  EXPECT_THAT(audit_.back(), HasSubstr(R"("who":"search")"));
  world_.RunFor(absl::Seconds(2));
  EXPECT_THAT(audit_.back(),
              AllOf(HasSubstr(R"("who":"billing")"), HasSubstr(R"("refusals_left_out":400)")));
}

TEST_F(GateTest, StoppingMemberWritesItsCountOfOmittedRefusals) {
  Begin();
  auto client = Caller::Connect(cluster_, world_.AddNode("billing"), leader_);
  std::uint64_t last = 0;
  for (int i = 0; i < 103; ++i) last = client->Send({.kind = RequestKind::kStatus});
  client->Await(last);
  cluster_.node(leader_).Stop();
  EXPECT_THAT(audit_.back(), HasSubstr(R"("refusals_left_out":3})"));
}

TEST_F(GateTest, UseOfAnotherClientsSessionIsAudited) {
  for (const char* const id : {"n1", "n2", "n3"}) Write(id, "certificate a.x,b.x,c.x use *\n");
  Begin();
  auto owner = Caller::Connect(cluster_, world_.AddNode("a.x"), leader_);
  const Session session = OpenSessionOn(*owner, absl::Seconds(30), 5);
  owner->Await(
      owner->Send({.kind = RequestKind::kListen, .session = session.id, .key = session.key}));
  ASSERT_THAT(audit_, IsEmpty());

  auto client = Caller::Connect(cluster_, world_.AddNode("b.x"), leader_);
  const Session guessed{.id = session.id, .key = {6, 6}};
  EXPECT_EQ(client->AwaitReply(client->Write(guessed.Close())).code, ReplyCode::kWrongKey);
  client->Await(
      client->Send({.kind = RequestKind::kListen, .session = session.id, .key = guessed.key}));
  client->Await(client->Listen(session.id));
  const auto line = [&](const std::string& what) {
    return AllOf(HasSubstr(R"("event":"session","who":"b.x")"), HasSubstr(what),
                 HasSubstr(absl::StrCat("session ", session.id, " belongs to a.x")));
  };
  EXPECT_THAT(audit_, ElementsAre(line("CloseSession"), line("Listen"), line("Listen")));

  // The leader also audits forwarded requests for use of another client's session, because a
  // lagging follower may not know that session yet.
  const int follower = Other(cluster_, leader_);
  auto far = Caller::Connect(cluster_, world_.AddNode("c.x"), follower);
  far->Await(far->Send(Asks(guessed.Close())));
  EXPECT_THAT(audit_.back(),
              HasSubstr(absl::StrCat(R"("who":"c.x","from":"member )", cluster_.name(follower))));
}

}  // namespace
}  // namespace tenure::member
