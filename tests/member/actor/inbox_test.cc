// Which input a member accepts from its transport and its ports, and which it ignores.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <string>

#include "tests/member/solo.h"
#include "tests/support/scratch_directory.h"

namespace tenure::member {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Pair;

class MemberInboxTest : public SoloTest {
 protected:
  bool Answers(const MemberId& from, const MemberId& to, const PeerBody& body) {
    wire_.sent.clear();
    wire_.sink->OnPeer({kOurs, from, to, body});
    Pass(0);
    return !wire_.sent.empty();
  }
  bool SaysRemoved(int i, std::uint64_t incarnation = 1) {
    EXPECT_TRUE(Answers(Id(i, incarnation), Id(1), vote_));
    return !SentTo<NotAMember>(i).empty();
  }

  const raft::VoteRequest vote_{.term = 3, .pre_vote = true};
  const Hello hello_{.in = true, .answer_wanted = true, .machine_version = kNewestMachineVersion};
};

TEST_F(MemberInboxTest, OnlyHandshakesMayOmitTheReceiversIncarnation) {
  Follow();
  EXPECT_TRUE(Answers(Id(3), Id(1), vote_));
  EXPECT_FALSE(Answers(Id(3), Id(1, 0), vote_));
  EXPECT_FALSE(Answers(Id(3), Id(1, 2), vote_));
  EXPECT_TRUE(Answers(Id(3), Id(1, 0), hello_));
  EXPECT_FALSE(Answers(Id(3), Id(1, 2), hello_));
}

TEST_F(MemberInboxTest, MessageWithoutSenderIncarnationOrFromTheMembersOwnNameIsIgnored) {
  Follow();
  EXPECT_FALSE(Answers(Id(3, 0), Id(1), vote_));
  EXPECT_FALSE(Answers(Id(1, 2), Id(1), vote_));
}

TEST_F(MemberInboxTest, PeerMessagesBeyondTheInboxLimitAreDropped) {
  constexpr int kBound = 65536;
  Follow();
  const Envelope ignored{ClusterId(), Id(2), Id(1), vote_};
  for (int i = 1; i < kBound; ++i) wire_.sink->OnPeer(ignored);
  wire_.sink->OnPeer({kOurs, Id(2), Id(1), vote_});
  Hear(Id(3), vote_);
  EXPECT_EQ(SentTo<raft::VoteResponse>(2).size(), 1u);
  EXPECT_THAT(SentTo<raft::VoteResponse>(3), IsEmpty());
  EXPECT_TRUE(Answers(Id(3), Id(1), vote_));
}

TEST_F(MemberInboxTest, OnlyTheLeaderTellsAnUnknownCandidateThatItWasRemoved) {
  Follow();
  EXPECT_FALSE(Answers(Id(4), Id(1), vote_));
  Elect();
  EXPECT_TRUE(SaysRemoved(4));
  EXPECT_FALSE(SaysRemoved(3));
  EXPECT_FALSE(Answers(Id(4), Id(1), raft::AppendResponse{}));
}

TEST_F(MemberInboxTest, VoteRequestOfAJoiningMemberGetsNoRemovalNotice) {
  Lead();
  Ask({.operation = ChangeMembers{MemberAction::kAdd, "n4", "n4:1"}});
  EXPECT_FALSE(SaysRemoved(4));
  Hear(Id(3, 2), hello_);
  EXPECT_FALSE(SaysRemoved(3, 2));
}

TEST_F(MemberInboxTest, RequestOfAClosedConnectionIsAppliedButNotAnswered) {
  Lead();
  Ask(Opening());
  wire_.sink->OnClientClosed(kConnection);
  Pass(10);
  ASSERT_EQ(Status().sessions, 1u);
  EXPECT_THAT(wire_.replies, IsEmpty());
}

TEST_F(MemberInboxTest, OpenConnectionsAreClosedWhenTheirTokenLeavesTheRules) {
  const testing::ScratchDirectory directory;
  const std::string file = directory.path() + "/rules";
  const std::string kept(64, 'a');
  const std::string dropped(64, 'b');
  std::ofstream(file) << "token " << kept << " use *\ntoken " << dropped << " use *\n";
  Lead({.permissions = file});
  wire_.sink->OnClientOpened(1, {.token_digest = kept});
  wire_.sink->OnClientOpened(2, {.token_digest = dropped});
  wire_.sink->OnClientOpened(3, {.token_digest = dropped});
  wire_.sink->OnClientClosed(3);
  std::ofstream(file) << "token " << kept << " use *\n";
  Pass(1200);
  EXPECT_THAT(wire_.closed, ElementsAre(Pair(2u, absl::StatusCode::kPermissionDenied)));
}

TEST_F(MemberInboxTest, TransportNoticesAreLoggedAndRefusedConnectionsAudited) {
  Start();
  wire_.sink->OnNotice("the certificate has changed");
  EXPECT_EQ(Logged("n1: the certificate has changed"), 1);
  wire_.sink->OnRefused("client:5", absl::PermissionDeniedError("no certificate"));
  EXPECT_THAT(audit_, ElementsAre(HasSubstr("no certificate")));
}

TEST_F(MemberInboxTest, RequestsOnAClosedPortOrAStoppedMemberAreIgnored) {
  struct Unused final : PortSink {
    void OnMessage(ServerMessage) override { ADD_FAILURE(); }
  } sink;
  Lead();
  const ClientRequest removal =
      RequestFor({.operation = ChangeMembers{MemberAction::kRemove, "n3"}});
  const PortId closed = node_->OpenPort(&sink);
  const PortId open = node_->OpenPort(&sink);
  node_->ClosePort(closed);
  node_->SendOnPort(closed, {removal});
  node_->Stop();
  node_->SendOnPort(open, {removal});
  EXPECT_THAT(audit_, IsEmpty());
}

}  // namespace
}  // namespace tenure::member
