// Stands in for a member and its transport, to test a part that needs no consensus.
#ifndef TENURE_TESTS_MEMBER_RECORDING_HOST_H_
#define TENURE_TESTS_MEMBER_RECORDING_HOST_H_

#include <cstdint>
#include <cstdlib>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "member/host.h"
#include "tenure/transport.h"

namespace tenure::member {

class RecordingHost final : public Host, public Transport {
 public:
  // The test sets these.
  Instant now;
  LifeCycle life_cycle;
  MemberOptions settings;
  MemberId own_id{"n1", 1};
  MemberId leader_id{"n2", 2};
  // The part under test fills these.
  mutable std::vector<std::string> logged;
  std::vector<Envelope> to_members;
  std::map<ConnectionId, std::vector<ServerMessage>> to_clients;

  void Pass(absl::Duration time) { now = now + time; }

  Instant Now() const override { return now; }
  absl::Time WallClock() const override { return absl::UnixEpoch(); }
  const MemberOptions& options() const override { return settings; }
  const MemberId& self() const override { return own_id; }
  const MemberId& leader() const override { return leader_id; }
  std::string LeaderAddress() const override { return leader_id.name + ":1"; }
  std::string NotLeaderMessage() const override { return "another member leads"; }
  const LifeCycle& life() const override { return life_cycle; }
  void Log(LogRecord::Level /*level*/, absl::string_view line,
           std::vector<LogRecord::Field> /*fields*/) const override {
    logged.emplace_back(line);
  }
  void Send(const MemberId& to, PeerBody body) override { Send({{}, own_id, to, std::move(body)}); }
  void Send(Envelope envelope) override { to_members.push_back(std::move(envelope)); }
  void SendToClient(ConnectionId connection, ServerMessage message) override {
    to_clients[connection].push_back(std::move(message));
  }

  // The parts under test never call the remaining methods.
  const std::string& address() const override { std::abort(); }
  const raft::Core* core() const override { std::abort(); }
  const machine::Machine& state() const override {
    static const machine::Machine kEmpty;
    return kEmpty;
  }
  Index applied() const override { std::abort(); }
  std::int64_t ClusterTimeNs() const override { std::abort(); }
  bool durable() const override { std::abort(); }
  bool HoldsCommands() const override { std::abort(); }
  void Schedule() override { std::abort(); }
  void ScheduleNext() override { std::abort(); }
  StepResult Step(raft::Event) override { std::abort(); }
  Hellos& hellos() override { std::abort(); }
  const PeerTable& peers() const override { std::abort(); }
  std::vector<Peer> ToBeAdded() const override { std::abort(); }
  absl::Status BeginTransfer(const MemberId&) override { std::abort(); }
  ClusterStatus Status() const override { std::abort(); }
  Loop& loop() override { std::abort(); }
  absl::Status Start(const Identity&, TransportSink*) override { std::abort(); }
  std::string bound_address() const override { std::abort(); }
  void SetPeers(absl::Span<const Peer>) override { std::abort(); }
  void CloseClient(ConnectionId, absl::Status) override { std::abort(); }
  void Stop() override { std::abort(); }
};

}  // namespace tenure::member

#endif  // TENURE_TESTS_MEMBER_RECORDING_HOST_H_
