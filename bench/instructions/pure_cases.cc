#include "bench/instructions/pure_cases.h"

#include <cstdio>
#include <cstdlib>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "machine/codec.h"
#include "machine/machine.h"
#include "raft/core.h"

namespace tenure::bench {
namespace {

// A cluster of three Raft cores without network or disk: messages arrive at once, and writes are
// durable at once. Member i has incarnation i + 1, which Send uses to find the receiver in
// `cores_`.
class ThreeCores {
 public:
  ThreeCores() {
    auto configuration = std::make_shared<raft::Configuration>();
    for (const MemberId& id : ids_) configuration->voters.push_back({.id = id});
    raft::Entry first;
    first.index = first.term = 1;
    first.kind = raft::EntryKind::kConfiguration;
    first.configuration = configuration;
    for (const MemberId& id : ids_) {
      cores_.emplace_back(raft::Options{.self = id},
                          raft::Initial{.hard_state = {.term = 1}, .entries = {first}}, now_);
    }
    now_ = now_ + absl::Seconds(1);
    StepLeader(raft::Timer{});
  }

  const raft::Core& leader() const { return cores_.front(); }

  // Gives the event to the leader, and runs all cores until no events remain.
  void StepLeader(raft::Event event) {
    for (events_.emplace_back(0, std::move(event)); !events_.empty(); events_.pop_front()) {
      const std::size_t at = events_.front().first;
      raft::Output output = cores_[at].Step(now_, std::move(events_.front().second));
      if (output.write.has_value()) events_.emplace_back(at, raft::WriteDurable{output.write->id});
      for (raft::Outgoing& outgoing : output.messages) Send(at, outgoing);
      for (raft::GatedOutgoing& gated : output.after_write) Send(at, gated.outgoing);
      if (!output.committed.empty())
        events_.emplace_back(at, raft::Applied{output.committed.back().index});
    }
  }

 private:
  void Send(std::size_t from, raft::Outgoing& outgoing) {
    events_.emplace_back(outgoing.to.incarnation - 1,
                         raft::Received{ids_[from], std::move(outgoing.message)});
  }

  const std::vector<MemberId> ids_ = {{"n1", 1}, {"n2", 2}, {"n3", 3}};
  Instant now_;
  std::vector<raft::Core> cores_;
  std::deque<std::pair<std::size_t, raft::Event>> events_;
};

// A state machine, and one session that acknowledges each reply and each event.
class OneSession {
 public:
  OneSession() {
    Require(machine_.Start({}, 0));
    command_.session =
        std::get<SessionOpened>(Apply(OpenSession{.ttl_ns = 10'000'000'000})).session;
  }

  // Applies `operation` in a log entry of its own.
  decltype(Reply::result) Apply(Operation operation) {
    command_.operation = std::move(operation);
    machine_.BeginEntry(0);
    Reply reply = machine_.Run(command_);
    for (const SessionEvent& event : machine_.EndEntry()) {
      command_.events_seen_through = event.revision;
      if (const auto* granted = std::get_if<LockGrantedEvent>(&event.body))
        granted_ = granted->token;
    }
    if (reply.code != ReplyCode::kOk) Require(absl::InternalError(reply.message));
    command_.acknowledged_through = command_.sequence++;
    return reply.result;
  }
  machine::Machine& machine() { return machine_; }
  Sequence last_sequence() const { return command_.acknowledged_through; }
  Revision last_granted_wait() const { return granted_; }

 private:
  machine::Machine machine_;
  Command command_{.key = {.low = 1}};
  Revision granted_ = 0;
};

}  // namespace

void Require(const absl::Status& status) {
  if (status.ok()) return;
  std::fprintf(stderr, "the benchmark failed: %s\n", status.ToString().c_str());
  std::_Exit(1);
}

void Codec(int cycles) {
  Command acquire;
  acquire.session = 922'433'365'124'464;
  acquire.operation = AcquireLock{.name = "tenants/7/invoices"};
  Command release = acquire;
  release.operation = ReleaseLock{"tenants/7/invoices", 922'433'365'124'999};
  Reply granted;
  granted.revision = 922'433'365'124'999;
  granted.result = LockGranted{.token = granted.revision};
  Reply released = granted;
  released.result = LockReleased{};
  for (int i = 0; i < cycles; ++i) {
    for (Command* command : {&acquire, &release}) {
      command->sequence = i + 1;
      Require(machine::DecodeCommand(machine::EncodeCommand(*command)).status());
    }
    for (const Reply* reply : {&granted, &released})
      Require(machine::DecodeReply(machine::EncodeReply(*reply)).status());
  }
}

void StateMachine(int cycles) {
  OneSession session;
  for (int i = 0; i < cycles; ++i) {
    const auto granted =
        std::get<LockGranted>(session.Apply(AcquireLock{.name = "tenants/7/invoices"}));
    session.Apply(ReleaseLock{"tenants/7/invoices", granted.token});
  }
}

void Crowd(int cycles, int size) {
  OneSession session;
  const Operation waits[] = {AcquireLock{"x", kWaitForever},
                             AcquireAll{{{"y"}, {"z"}}, kWaitForever}};
  Revision of_one = std::get<LockGranted>(session.Apply(waits[0])).token;
  Revision of_set = std::get<LockGranted>(session.Apply(waits[1])).token;
  Command other{.operation = OpenSession{.ttl_ns = 10'000'000'000}};
  Reply opened;
  for (int i = 0; i < size; ++i) {
    for (const Operation& wait : waits) session.Apply(wait);
    session.Apply(AcquireLock{"held/" + std::to_string(i)});
    ++other.key.high;
    opened = session.machine().Apply(0, {other}).replies.at(0);
  }
  other.session = std::get<SessionOpened>(opened.result).session;
  other.operation = RenewSession{1};
  for (int i = 0; i < cycles; ++i) {
    for (const Operation& wait : waits) {
      session.Apply(wait);
      session.Apply(CancelWait{session.last_sequence()});
      session.Apply(wait);
    }
    session.Apply(ReleaseLock{"x", of_one});
    of_one = session.last_granted_wait();
    for (const char* name : {"y", "z"}) session.Apply(ReleaseLock{name, of_set});
    of_set = session.last_granted_wait();
    session.machine().Apply(0, {other});
    session.machine().Query(ListLocks{"held/5", 10});
  }
}

void Consensus(int cycles) {
  ThreeCores cores;
  const auto payload = std::make_shared<const std::string>(64, 'x');
  for (int i = 0; i < 2 * cycles; ++i) cores.StepLeader(raft::Propose{payload});
  if (cores.leader().commit_index() < 2 * static_cast<std::uint64_t>(cycles)) {
    Require(absl::InternalError("the entries were not committed"));
  }
}

}  // namespace tenure::bench
