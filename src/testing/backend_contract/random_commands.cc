#include "testing/backend_contract/random_commands.h"

#include <algorithm>
#include <array>
#include <functional>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "machine/machine.h"
#include "raft/prng.h"
#include "testing/backend_contract/raw_session.h"
#include "testing/backend_contract/subject.h"

namespace tenure::for_testing::backend_contract {
namespace {

constexpr int kRounds = 12;
constexpr int kStepsOfRound = 25;

// The holder that a read names, if any.
LockHolder HolderIn(const Reply& reply) {
  if (const auto* const lock = std::get_if<LockDescription>(&reply.result)) return lock->holder;
  const auto* const election = std::get_if<ElectionDescription>(&reply.result);
  return election != nullptr ? election->leader : LockHolder();
}

// What is compared of a reply.
std::string KindOf(const Reply& reply) {
  if (reply.code != ReplyCode::kOk) return absl::StrCat("ReplyCode ", static_cast<int>(reply.code));
  if (std::holds_alternative<LockGranted>(reply.result)) return "LockGranted";
  if (std::holds_alternative<LockQueued>(reply.result)) return "LockQueued";
  if (std::holds_alternative<LockHeld>(reply.result)) return "LockHeld";
  return absl::StrCat("ReplyResult ", reply.result.index());
}

// Each round has one subject and fresh sessions, so its few steps explain a fault. One command runs
// at a time, and the machine's time stands still.
class RandomCommands : public Trial {
 public:
  RandomCommands(const BackendContractOptions& options, const std::string& rule)
      : Trial(options, rule), random_(options.seed) {
    Ok(machine_.Start({}, 0), "the start of the state machine");
  }

  const std::string& steps() const { return steps_; }

  void RunRound(int round) {
    subject_ = {round % 2 == 0 ? ObjectKind::kLock : ObjectKind::kElection,
                absl::StrCat(name_, "-", round)};
    mode_ = features_.shared_locks && subject_.is_lock() ? static_cast<LockMode>(round % 3)
                                                         : LockMode::kExclusive;
    steps_ = subject_.is_lock() ? "lock" : "election";
    requests_.clear();
    for (Client& client : clients_) Open(client);
    for (int i = 0; i < kStepsOfRound && result().ok(); ++i) {
      KeepSessionsAlive();
      Step();
      CompareState();
    }
  }

 private:
  // A session on both sides.
  struct Client {
    const char* name;
    std::optional<RawSession> real = {};
    Command model = {};  // has the machine's session, its key, and the last sequence
  };
  struct Request {
    Client* client;
    Sequence sequence;
    bool open = false;  // it waits or holds
    Revision token = 0, model_token = 0;

    bool waits() const { return open && model_token == 0; }
    bool holds() const { return open && model_token != 0; }
  };

  bool OneIn(std::uint64_t count) { return random_.Below(count) == 0; }

  void Open(Client& client) {
    client.real.emplace(*this, OneIn(2) ? one_ : two_);
    client.model = {.key = {random_.Next(), random_.Next()},
                    .operation = OpenSession{30'000'000'000, "raw"}};
    client.model.session =
        std::get<SessionOpened>(machine_.Apply(0, {client.model}).replies[0].result).session;
  }

  void Step() {
    floor_ = 0;
    for (const Request& request : requests_) floor_ = std::max(floor_, request.token);
    Client& anyone = clients_[random_.Below(clients_.size())];
    Request* const holder = Pick(&Request::holds);
    if (holder == nullptr || OneIn(2)) return Take(anyone);
    switch (random_.Below(8)) {
      case 0:
        return Close(anyone);
      case 1:
        return Cancel(*Pick(&Request::open));
      case 2:
        return Use(anyone, *Pick(&Request::model_token));
      default:
        return Use(*holder->client, *holder);
    }
  }

  // A random request that fits, or null.
  Request* Pick(const std::function<bool(const Request&)>& fits) {
    std::vector<Request*> choice;
    for (Request& request : requests_) {
      if (fits(request)) choice.push_back(&request);
    }
    return choice.empty() ? nullptr : choice[random_.Below(choice.size())];
  }

  void Take(Client& client) {
    // Without fair queues, the contract does not say which of two requests is served first.
    if (!features_.fair_queues && std::ranges::any_of(requests_, &Request::waits)) return;
    const bool waits = !OneIn(4);
    const std::string value = absl::StrCat("r", requests_.size());
    std::string what = absl::StrCat(waits ? "waits" : "tries", " as ", value);
    Operation take = subject_.Take(waits ? kWaitForever : 0);
    if (auto* const campaign = std::get_if<Campaign>(&take)) {
      campaign->value = value;
      if (features_.priorities && OneIn(2)) {
        campaign->priority = 1;
        what += " with a priority";
      }
    } else {
      auto& acquire = std::get<AcquireLock>(take);
      acquire.value = value;
      if (mode_ != LockMode::kExclusive) acquire.owner = value;
      if (mode_ == LockMode::kPermits) {
        acquire.mode = mode_;
        acquire.permits = 1 + random_.Below(2);
        acquire.total = 3;
        absl::StrAppend(&what, " for ", acquire.permits, " of 3 permits");
      } else if (mode_ == LockMode::kShared && !OneIn(3)) {
        acquire.mode = mode_;
        what += " to share";
      }
    }
    const auto [real, model] = Send(client, take, take, what);
    if (!result().ok()) return;
    Request& request = requests_.emplace_back(Request{&client, client.model.sequence, waits});
    if (const auto* const granted = std::get_if<LockGranted>(&model.result))
      Grant(request, std::get<LockGranted>(real.result).token, granted->token);
  }

  void Cancel(Request& request) {
    const CancelWait cancel{request.sequence};
    request.open = !request.waits();
    Send(*request.client, cancel, cancel, "cancels " + NameOf(request));
  }

  // Sends the token of `request`, which may be over, or belong to another client.
  void Use(Client& client, Request& request) {
    if (!subject_.is_lock() && OneIn(3)) {
      const std::string value = absl::StrCat("v", random_.Below(1000));
      Send(client, Proclaim{subject_.name, request.token, value},
           Proclaim{subject_.name, request.model_token, value}, "proclaims for " + NameOf(request));
      return;
    }
    if (&client == request.client) request.open = false;
    Send(client, subject_.Release(request.token), subject_.Release(request.model_token),
         "releases " + NameOf(request));
  }

  void Close(Client& client) {
    client.real->StopRenewing();
    for (Request& request : requests_) request.open &= request.client != &client;
    Send(client, CloseSession{}, CloseSession{}, "closes and reopens");
    Open(client);
  }

  // Runs a command on both sides, and awaits the grants that it causes in the machine. Returns the
  // backend's reply and the machine's.
  std::pair<Reply, Reply> Send(Client& client, const Operation& real, const Operation& model,
                               const std::string& what) {
    absl::StrAppend(&steps_, "; ", client.name, " ", what);
    Command& command = client.model;
    command.sequence = std::holds_alternative<CloseSession>(model) ? 0 : command.sequence + 1;
    command.operation = model;
    const machine::Applied applied = machine_.Apply(0, {command});
    Reply reply =
        Compare(client.real->Run(real, command.sequence), applied.replies[0], "the last step");
    for (const SessionEvent& event : applied.events) {
      const auto* const granted = std::get_if<LockGrantedEvent>(&event.body);
      for (Request& request : requests_) {
        if (granted == nullptr || !request.waits() ||
            request.client->model.session != event.session || request.sequence != granted->acquire)
          continue;
        const std::string grant = "the grant to " + NameOf(request);
        Grant(request,
              request.client->real->Await<LockGrantedEvent>(request.sequence, grant.c_str()).token,
              granted->token);
      }
    }
    return {std::move(reply), applied.replies[0]};
  }

  void Grant(Request& request, Revision token, Revision model_token) {
    Expect(token > floor_, "a token does not rise");
    request = {request.client, request.sequence, true, token, model_token};
  }

  Reply Compare(const absl::StatusOr<Reply>& real, const Reply& model, const char* what) {
    if (!Ok(real.status(), what)) return {};
    Expect(KindOf(*real) == KindOf(model),
           absl::StrCat(what, " gets ", KindOf(*real), ", and not ", KindOf(model)));
    return *real;
  }

  void CompareState() {
    const Reply model = machine_.Query(subject_.Read());
    const LockHolder due = HolderIn(model);
    const LockHolder shown =
        HolderIn(Compare(clients_[0].real->Run(subject_.Read(), 0), model, "a read"));
    Expect((shown.session == 0) == (due.session == 0), "a read is wrong about whether it is held");
    for (const Request& request : requests_) {
      if (request.waits()) {
        Expect(!request.client->real->Find<LockGrantedEvent>(request.sequence),
               NameOf(request) + " is granted out of turn");
      } else if (request.holds() && mode_ == LockMode::kExclusive) {
        Expect(shown.token == request.token && shown.value == due.value,
               "a read lacks the token or the value of " + NameOf(request));
      }
    }
  }

  std::string NameOf(const Request& request) const {
    return absl::StrCat("r", &request - requests_.data());
  }

  raft::Prng random_;
  machine::Machine machine_;
  std::array<Client, 3> clients_{{{"A"}, {"B"}, {"C"}}};
  Subject subject_;
  LockMode mode_ = LockMode::kExclusive;  // kShared: readers and writers
  std::vector<Request> requests_;
  Revision floor_ = 0;  // the backend's highest token before this step
  std::string steps_;
};

}  // namespace

absl::Status CheckRandomCommands(const BackendContractOptions& options, const std::string& rule) {
  RandomCommands commands(options, rule);
  for (int round = 0; round < kRounds; ++round) {
    commands.RunRound(round);
    if (const absl::Status fault = commands.result(); !fault.ok()) {
      return {fault.code(),
              absl::StrCat(fault.message(), " (seed ", options.seed, ", ", commands.steps(), ")")};
    }
  }
  return absl::OkStatus();
}

}  // namespace tenure::for_testing::backend_contract
