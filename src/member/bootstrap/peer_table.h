// What the other members have said of themselves. Any Hello may be stale. So a decision on which
// safety rests uses only answers to a numbered question.
#ifndef TENURE_MEMBER_BOOTSTRAP_PEER_TABLE_H_
#define TENURE_MEMBER_BOOTSTRAP_PEER_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "member/bootstrap/bootstrap_context.h"
#include "member/bootstrap/peer_directory.h"
#include "tenure/raft_types.h"
#include "tenure/transport.h"

namespace tenure::member {

// One Hello, and its envelope.
struct Statement {
  MemberId who;
  ClusterId cluster;
  Hello says;
};

// Keeps the statements of one incarnation for each name: the one that spoke last. It sends nothing.
class PeerTable {
 public:
  // HeardLog::answers holds for this long. Members without a leader speak at least twice as often.
  static constexpr int kAnswersSteps = 20;

  PeerTable(const BootstrapContext* context, const PeerDirectory* directory)
      : context_(*context), directory_(*directory) {}

  // ---- Recording

  // The result is valid until the next call.
  const Statement& Record(Statement statement);
  // Answers with this number count from now on. 0 is no question. A repetition does not renew it.
  void OnAsked(std::uint64_t question);
  void OnAskedToAgree(std::uint64_t question);
  bool WasAsked(std::uint64_t question) const { return questions_.contains(question); }
  // True only once for each incarnation that was heard, so that the log warns of it once.
  bool FirstWarningOf(const std::string& name);
  void ForgetUnknown() {
    std::erase_if(peers_, [this](const auto& each) { return !directory_.Known(each.first); });
  }
  std::size_t size() const { return peers_.size(); }

  // ---- The last Hello

  // Null if there is none.
  const Statement* Last(const std::string& name) const;
  const Statement* Last(const MemberId& id) const;
  const Statement* Recent(const std::string& name, Instant now) const;

  bool Present(const std::string& name, Instant now) const { return Recent(name, now) != nullptr; }
  bool Abstains(const std::string& name, Instant now) const {
    return Present(name, now) && Last(name)->says.abstains;
  }
  bool LacksLeader(const std::string& name, Instant now) const {
    return Present(name, now) && !Last(name)->says.led;
  }
  // 0: no Hello has arrived.
  std::uint64_t HeardIncarnation(const std::string& name) const;
  // Whether this member, and each member whose Hello it has, was started with --new.
  bool AllAssertNew() const;
  // Empty unless that member is in a cluster that is neither this one nor an ancestor of it.
  ClusterId OtherClusterOf(const std::string& name, Instant now) const;
  // Empty if this incarnation has sent no Hello, or if the figures of its disk are old.
  StorageStatus StorageOf(const MemberId& id, Instant now) const;
  // Where that incarnation keeps its data. It may be this member.
  raft::Server::Medium MediumOf(const MemberId& id) const;
  // The other members whose logs of the asker's cluster are newer than the asker's own.
  std::vector<HeardLog> LogsNewerThan(const Statement& asker) const;

  // ---- Answers

  // The newest answer, if its question is recent and has at least the number `since`.
  std::optional<Statement> AnswerOf(const std::string& name, Instant now,
                                    std::uint64_t since = 0) const;
  // The answer of that incarnation to the RecoveryQuestion with this number.
  std::optional<Statement> AgreementOf(const MemberId& id, std::uint64_t question) const;
  // A recent answer of a member that is in another cluster, and knows a leader of it.
  std::optional<Statement> AnswerOfLivingCluster(Instant now) const;
  // Whether a recent answer says that this member is in no cluster or in another one.
  bool IsElsewhere(const std::string& name, Instant now) const;
  // The newest machine version of that incarnation's program. 0: it has no recent answer.
  std::uint32_t MachineVersionOf(const MemberId& id, Instant now) const;

  enum class What : std::uint8_t {
    kCommands,  // a client's command, in the log or the state machine
    kALog,      // a log with a cluster's configuration
  };
  // Whether `names` and all listed or introduced members have answered this very question, and none
  // holds `what`.
  bool NobodyHolds(What what, std::uint64_t question, const std::set<std::string>& names) const;

 private:
  struct Heard {
    Statement last;
    Statement before_move;  // its last one in the cluster that it has left for a recovered one
    Instant at;
    Statement answer;     // to the newest question that it has answered. Number 0: none
    Instant asked_at;     // when that question was first asked
    Statement agreement;  // its answer to a RecoveryQuestion
    bool warned = false;
  };

  const Heard* Find(const std::string& name) const;

  const BootstrapContext& context_;
  const PeerDirectory& directory_;
  std::map<std::string, Heard> peers_;
  // By number: when this member first asked it. Old questions are dropped.
  std::map<std::uint64_t, Instant> questions_;
  std::uint64_t recovery_question_ = 0;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_BOOTSTRAP_PEER_TABLE_H_
