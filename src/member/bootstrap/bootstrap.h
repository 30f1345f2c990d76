// First start: how free members (members in no cluster) form or join a cluster. Also the Hellos and
// numbered questions by which members later learn each other's state. This code does no I/O and
// reads no clock. Comments in bootstrap*.cc refer to these rules by number:
//
// 1. A member that starts without a cluster's data is a new incarnation, and free.
// 2. A Hello gives a member's name, its incarnation, and whether it is free or in a cluster. Once
//    all listed members are present and free, the member with the smallest name proposes. The other
//    members propose, and all members retry, after random delays of several round trips.
// 3. A proposal has a new random cluster id, and entry 1, which names all incarnations.
// 4. A free member that a proposal names accepts it under a new number. That voids the member's
//    earlier acceptances and its own proposal.
// 5. Only the proposer counts acceptances. The proposer enters the cluster once it has all
//    acceptances, if its own latest acceptance is for this proposal.
// 6. Each other member enters the cluster when it gets a Start with its newest acceptance number.
// 7. Members of the cluster invite a member that missed its Start. That member answers as in rule
//    4. A leader also invites other free members, as learners, without an entry 1. A member's
//    static list may name no current member. So the cluster sends silent members a summons: a
//    message with all addresses. A member summoned by an unlisted sender forms no other cluster
//    until the sender says hello and has stopped summoning. Silence is not enough, because the
//    sender may just be down.
// 8. Only a younger incarnation of the same name can report an incarnation as lost, and only when
//    asked about that incarnation.
// 9. Every message names the incarnations of sender and receiver, and the cluster.
// 10. A member neither makes nor accepts a proposal if it may only join an existing cluster, or if
//    an unlisted sender has told it of its removal. It still accepts invitations.
//
// An exhaustive search found that looser rules lose data or split the cluster.
#ifndef TENURE_MEMBER_BOOTSTRAP_BOOTSTRAP_H_
#define TENURE_MEMBER_BOOTSTRAP_BOOTSTRAP_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "member/log_sinks.h"
#include "raft/prng.h"
#include "tenure/raft_types.h"
#include "tenure/transport.h"
#include "tenure/types.h"

namespace tenure::member {

struct BootstrapOptions {
  MemberId self;
  std::vector<Peer> members;  // the static list, including this member, sorted by name
  std::uint64_t config_digest = 0;
  bool assert_new = false;
  bool existing_cluster = false;
  Term floor_term = 0;  // for Hello
  std::uint64_t seed = 0;
  // The unit of all retry delays and timeouts here. It should cover a few round trips.
  absl::Duration step = absl::Milliseconds(100);
  // The newest machine version of this program.
  std::uint32_t machine_version = 0;
  // Makes the payload of entry 1. `all_new`: every voter asserts (--new) that no lock holder of an
  // earlier cluster is alive. `machine_version`: the newest version that all voters support.
  absl::AnyInvocable<absl::StatusOr<std::string>(bool all_new, std::uint32_t machine_version)>
      make_genesis;
  // Whether this member's state machine can start from that payload.
  absl::AnyInvocable<absl::Status(absl::string_view genesis)> check_genesis;
};

// Not thread-safe. Each call returns the actions that the caller must carry out.
class Bootstrap {
 public:
  enum class State : std::uint8_t { kFree, kEntering, kIn };
  struct Message {
    ClusterId cluster;  // the sender's: empty while it is free
    MemberId to;        // incarnation 0: any incarnation of that name
    Handshake body;
  };
  // The cluster that this member is about to enter. The caller stores it durably, and then calls
  // Entered().
  struct Entering {
    ClusterId cluster;
    raft::Entry first;
    bool invited = false;  // joins a running cluster by invitation, instead of founding one
  };
  struct Output {
    std::vector<Message> messages;
    std::optional<Entering> entering;
    std::vector<LogRecord> log;  // lines for the member's log, not Raft entries
    // The sender of a Hello that the configuration does not name. The leader invites it if it is
    // free (Invite). If it has entered this cluster already (`in`), the leader adds it as a
    // learner.
    struct Stranger {
      MemberId id;
      bool in = false;
      bool has_log = false;
      std::uint64_t number = 0;  // the question number in its Hello
      std::string address;       // the address in its Hello; may be empty
    };
    std::vector<Stranger> strangers;
    // Senders of Hellos, with the address that each gave: members whose address has changed, and
    // incarnations that the configuration does not name.
    std::vector<raft::Server> moved;
    std::vector<Peer> hints;  // other members' addresses, taken from a summons
    // Incarnations that a younger incarnation of the same name has reported as lost (rule 8).
    std::vector<MemberId> lost;
    // If not empty, the cluster no longer counts this member, because it was removed (`removed`) or
    // reported as lost. The text is the sender's.
    std::string stop_reason;
    bool removed = false;
    // The name of a member that reported this member's removal. The report may be stale, so the
    // caller confirms it with a numbered question (Greet).
    std::string unconfirmed_removal;
    bool introduced = false;  // introduced() has changed, so the caller must update its peers
    struct OtherCluster {
      ClusterId cluster;
      MemberId from;
      std::shared_ptr<const raft::Configuration> configuration;
      // This member is in that cluster, not just about to be added.
      bool includes_this_member = false;
      bool restored_and_waiting = false;
    };
    // A cluster to follow: it was recovered from this member's cluster, or it summons this member
    // while this member has no configuration yet.
    std::optional<OtherCluster> successor;
    // A cluster other than a successor that summons this member. Set only if that cluster has a
    // leader, and the sender is in this member's static list.
    std::optional<OtherCluster> foreign_cluster;
    // If not empty, this member must abandon its own disaster recovery, because the member of this
    // name is being recovered and takes precedence.
    std::string yields_to;
    Instant deadline = Instant::InfiniteFuture();
  };

  Bootstrap(BootstrapOptions options, Instant now);

  // For a member that restarts with its data: it is in the cluster from the start. `first`: entry
  // 1, if the member still has it. Otherwise its invitations carry no entry.
  void Resume(ClusterId cluster, std::optional<raft::Entry> first);

  // Call this once at the start, and then whenever Output::deadline is reached. Extra calls are
  // harmless.
  Output Timer(Instant now);
  // `cluster` and `from` come from the envelope. The caller has checked that the envelope is for
  // this incarnation or this name.
  Output Received(Instant now, ClusterId cluster, const MemberId& from, const Handshake& body);
  // Call this when Output::entering is durable.
  Output Entered(Instant now);
  // Sends a Hello that asks the member `name` for its incarnation and state. A `number` above 0
  // makes it a numbered question, whose answer AnswerOf() returns.
  Output Greet(Instant now, const std::string& name, std::uint64_t number = 0);
  // Invites a free incarnation as a learner (rule 7). Only a leader calls this.
  Output Invite(Instant now, const MemberId& id);
  // Tells `who` that it belongs to this cluster, and where the other members are (rule 7).
  Output Summon(Instant now, const Peer& who);
  // The members that this member learned of from a summons, and that its static list lacks or has
  // at another address.
  const std::vector<Peer>& introduced() const { return introduced_; }
  // Adds a member that another member's log names to introduced().
  Output Introduce(Instant now, const Peer& peer);
  // Accepts handshakes from this name even if it is not listed, as when an operator adds it.
  void Welcome(const std::string& name) { welcome_.insert(name); }
  void SetConfiguration(std::shared_ptr<const raft::Configuration> configuration);

  // Switches to a new, random cluster id for a recovery from this member's data. Returns the id.
  ClusterId StartRecoveredCluster();

  // Switches to a cluster that was recovered from this member's cluster.
  void Follow(ClusterId cluster);

  // Sets the lowest machine version that a joining member must support.
  void RequireVersion(std::uint32_t machine_version) { required_version_ = machine_version; }

  // Whether this member, and each member whose Hello it has, was started with --new.
  bool AllAssertNew() const;

  State state() const { return state_; }
  // Whether the configuration has `id`, with that exact incarnation, as a voter or learner.
  bool Named(const MemberId& id) const;
  const ClusterId& cluster() const { return cluster_; }
  // The newest number under which this member accepted a proposal; 0: none.
  std::uint64_t accepted_number() const { return accepted_.has_value() ? accepted_->number : 0; }
  // Why this member is not in a cluster yet, as a message for operators. Empty if there is no known
  // obstacle. `runs` tells whether a member is known to run although it has sent no Hello.
  std::string Trouble(
      Instant now, absl::FunctionRef<bool(const std::string& name)> runs = [](const std::string&) {
        return false;
      }) const;
  // Whether that member sent a Hello recently.
  bool Present(const std::string& name, Instant now) const;
  // Whether that member said in a recent Hello that it knows no leader.
  bool LacksLeader(const std::string& name, Instant now) const;
  // The same for Hello::abstains.
  bool Abstains(const std::string& name, Instant now) const;
  // The foreign cluster to which the member `name` belongs, by its recent Hello. Empty if there is
  // no such Hello, or the member is free, in this cluster, or in an ancestor of it.
  ClusterId OtherClusterOf(const std::string& name, Instant now) const;
  // Whether the member `name` recently answered a numbered question, and said that it is in no
  // cluster or in another one.
  bool IsElsewhere(const std::string& name, Instant now) const;
  // Sets whether this member's log or state contains any client's command. Its Hellos report that.
  void SetHoldsCommands(bool holds) { holds_commands_ = holds; }
  // The term and index of this member's last log entry, and whether it knows a leader (`led`). This
  // member's Hellos report these values.
  struct LogEnd {
    Term term = 0;
    Index index = 0;
    bool led = false;
  };
  void SetLogEnd(const LogEnd& end) { log_end_ = end; }
  void SetAbstains(bool abstains) { abstains_ = abstains; }
  void SetWhyRecoveryIsNeeded(std::string why) { why_recovery_is_needed_ = std::move(why); }
  // The floor_term in that incarnation's last Hello.
  Term FloorTermOf(const MemberId& id) const;
  // Sets Host::RestoredAndWaiting(), which this member's summonses show.
  void SetRestoredAndWaiting(bool waiting) { restored_and_waiting_ = waiting; }
  // Sets whether an operator has asked to recover from this member's data. If so, this member
  // objects to another member's recovery from an older log.
  void SetRecovers(bool recovers) { recovers_ = recovers; }
  // Sets the digest of this member's permission rules, which its Hellos report.
  // PermissionsDigestOf() returns the digest in another member's last Hello. 0: no rule file.
  void SetPermissionsDigest(std::uint64_t digest) { permissions_digest_ = digest; }
  std::uint64_t PermissionsDigestOf(const std::string& name) const;
  // The same for the storage. StorageOf() is empty if this incarnation has sent no Hello, or if
  // the figures of its disk are old.
  void SetStorage(StorageStatus storage) { storage_ = std::move(storage); }
  StorageStatus StorageOf(const MemberId& id, Instant now) const;
  // Where that incarnation keeps its data, by its Hello. It may be this member.
  raft::Server::Medium MediumOf(const MemberId& id) const;
  // What this member says of itself.
  Hello OwnHello() const;
  // Sends a Hello that needs no answer.
  Output Tell(Instant now, const MemberId& to);

  // A member's answer to a numbered question. AnswerOf returns the newest answer, if its question
  // is recent and has at least the number `since`.
  struct Answer {
    MemberId who;
    ClusterId cluster;
    Hello says;
  };
  std::optional<Answer> AnswerOf(const std::string& name, Instant now,
                                 std::uint64_t since = 0) const;
  // A recent answer of a member that is in another cluster, and knows a leader of it.
  std::optional<Answer> AnswerOfLivingCluster(Instant now) const;
  // Whether a process of that name has lately shown a machine version below the cluster's.
  bool IsTooOld(const std::string& name, Instant now) const;
  // AskToAgree asks these incarnations to agree to a recovery from this member's log. AgreementOf
  // returns one incarnation's answer to the question with that number.
  Output AskToAgree(Instant now, std::uint64_t number, const std::vector<MemberId>& all);
  std::optional<Answer> AgreementOf(const MemberId& id, std::uint64_t number) const;

  // AskWhoHolds asks `names` and all listed or introduced members what they hold. `number`
  // identifies the question: it is above 0, and stays the same in a retry. NobodyHolds is true if
  // the latest incarnations of all these members answered that question, and none holds `what`.
  Output AskWhoHolds(Instant now, std::uint64_t number, const std::set<std::string>& names);
  enum class What : std::uint8_t {
    kCommands,  // a client's command, in the log or the state machine
    kALog,      // a log with a cluster's configuration
  };
  bool NobodyHolds(What what, std::uint64_t number, const std::set<std::string>& names) const;
  // `names` plus the listed and introduced members, without this member.
  std::set<std::string> OthersAnd(std::set<std::string> names) const;
  // The incarnation that sent the last Hello under `name`. 0: no Hello has arrived.
  std::uint64_t HeardIncarnation(const std::string& name) const;
  // The newest machine version that the program of `id` supports, according to its recent answer to
  // a numbered question. 0: there is no such answer.
  std::uint32_t MachineVersionOf(const MemberId& id, Instant now) const;

 private:
  void Log(LogLevel level, std::string line, std::vector<LogRecord::Field> fields) {
    out_.log.push_back({level, options_.self.name, std::move(line), std::move(fields)});
  }

  struct Heard {
    std::uint64_t incarnation = 0;
    Instant heard;
    bool in = false;
    ClusterId cluster;
    bool asserts_new = false;
    bool same_list = true;
    bool has_log = false;
    bool led = false;
    bool abstains = false;
    std::uint32_t machine_version = 0;
    std::uint64_t permissions_digest = 0;
    StorageStatus storage;
    Term floor_term = 0;
    std::string address;         // from its Hello
    std::uint64_t answered = 0;  // the newest question number that it answered
    Instant asked;               // when that question was first asked
    Hello answer;                // its answer to that question
    ClusterId answered_cluster;
    Hello agreement;  // its answer to AskToAgree
    ClusterId agreement_cluster;
    bool warned = false;  // a warning about this member was logged
  };
  struct Accepted {
    ClusterId proposal;
    raft::Entry first;
    std::uint64_t number = 0;
    bool invitation = false;
  };
  struct Proposing {
    ClusterId proposal;
    raft::Entry first;
    // By member name: the highest acceptance number that it has sent for this proposal.
    std::map<std::string, std::uint64_t> accepts;
    Instant resend_at;
    int sendings = 0;
  };

  void On(const MemberId& from, const ClusterId& cluster, const Hello& hello);
  void On(const MemberId& from, const ClusterId& cluster, const BootstrapPropose& propose);
  void On(const MemberId& from, const ClusterId& cluster, const BootstrapAccept& accept);
  void On(const MemberId& from, const ClusterId& cluster, const BootstrapStart& start);
  void On(const MemberId& from, const ClusterId& cluster, const LostQuery& query);
  void On(const MemberId& from, const ClusterId& cluster, const Lost& lost);
  void On(const MemberId& from, const ClusterId& cluster, const NotAMember& notice);
  // RestartCheck handles these.
  void On(const MemberId&, const ClusterId&, const AttestationQuery&) {}
  void On(const MemberId&, const ClusterId&, const Attestation&) {}

  // Handles `body` if it is a summons: an invitation with a configuration and no log entry. Returns
  // false if it is any other message.
  bool HandleSummons(const ClusterId& cluster, const MemberId& from, const Handshake& body);
  // Whether a summons from an unlisted member keeps this member from forming a cluster (rule 7).
  bool Summoned() const { return summoned_.has_value(); }
  // Why rule 10 keeps this member from forming a cluster. Empty if it does not.
  std::string WhyOnlyJoins() const;
  void NoteSummoner(const MemberId& from);
  bool Listed(const std::string& name) const;
  // Whether the configuration names this incarnation, and needs no update to the address in this
  // member's static list. Until then the member keeps sending Hellos.
  bool IsAdmitted() const;
  bool Disagrees(const Heard& heard) const;
  void HelloWhileIn(const MemberId& from, Heard& known, const Hello& hello);
  bool EverybodyPresentAndFree() const;
  void MaybePropose();
  void Propose();
  void SendProposal();
  void MaybeComplete();
  void Enter(ClusterId cluster, raft::Entry first, bool invited);
  // Why a free member must refuse the proposal. Empty if it may accept.
  std::string CheckProposal(const BootstrapPropose& propose);
  bool Known(const std::string& name) const;
  void AskForLoss(const MemberId& from);
  void Summon(const Peer& who);
  void Introduce(const Peer& peer);
  void SayHello();
  void Ask(std::uint64_t number);
  bool IsRecent(Instant then, Instant now) const;
  bool Fresh(const Heard& known, Instant now) const;
  void SendHello(MemberId to, bool answer_wanted, std::uint64_t number = 0, bool recovers = false);
  void HandleAnswer(Heard& known, Instant asked, const Hello& hello);
  void Agree(const MemberId& from, const Hello& question);
  // Whether this member's cluster was recovered from `cluster`, directly or through several
  // disaster recoveries.
  bool CameFrom(const ClusterId& cluster) const;
  void Send(MemberId to, Handshake body);
  Instant After(int least_steps, int most_steps);
  ClusterId NewClusterId();
  Output Finish();

  BootstrapOptions options_;
  const std::string address_;  // this member's own address in its static list
  const std::int64_t step_ns_;
  raft::Prng prng_;
  State state_ = State::kFree;
  bool resumed_ = false;
  // By member name: what each other member said in its last Hello, and its answers to questions.
  std::map<std::string, Heard> known_;

  // Used while this member is free (in no cluster).
  std::uint64_t last_number_ = 0;
  std::optional<Accepted> accepted_;
  std::optional<Proposing> proposing_;
  std::vector<ClusterId> own_;  // the ids of this member's recent proposals, newest last
  Instant hello_at_;
  int hellos_ = 0;
  std::optional<Instant> propose_at_;
  const Instant started_;
  struct Summons {
    ClusterId cluster;
    MemberId from;
    Instant at;
    std::optional<Instant> hello_since;  // the sender's first Hello after the summons
  };
  std::optional<Summons> summoned_;  // the last summons
  std::vector<Peer> introduced_;     // see introduced(); cleared once there is a configuration
  ClusterId removed_from_;           // the cluster that has told this member so (rule 10)
  // The reason in each member's last NotAMember, by the sender's name.
  std::map<std::string, std::string> not_a_member_;
  std::string last_not_a_member_;  // the reason in the latest NotAMember from any member
  // Why this member last failed to make a proposal, or refused another's. Kept for Trouble(), and
  // so that the same reason is logged only once.
  std::string refused_;

  // Used while this member is entering a cluster, or is in one.
  ClusterId cluster_;
  std::optional<raft::Entry> first_;
  std::shared_ptr<const raft::Configuration> configuration_;
  // By member name: the acceptance number to echo in the Start that Entered() sends to it.
  std::map<std::string, std::uint64_t> starts_;
  std::set<MemberId> invited_;  // incarnations that this member has invited as learners
  std::set<std::string> welcome_;
  // By question number: when this member first asked it. Old questions are dropped.
  std::map<std::uint64_t, Instant> questions_;
  std::uint32_t required_version_ = 0;
  bool holds_commands_ = false;
  LogEnd log_end_;
  bool abstains_ = false;
  std::string why_recovery_is_needed_;
  bool recovers_ = false;
  bool restored_and_waiting_ = false;
  std::uint64_t permissions_digest_ = 0;
  StorageStatus storage_;
  std::uint64_t agreement_ = 0;  // the question number of the last AskToAgree()

  Instant now_;
  Output out_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_BOOTSTRAP_BOOTSTRAP_H_
