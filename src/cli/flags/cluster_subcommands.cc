// The flags of the subcommands that query or change the cluster: watch, break, forget, status,
// inspect, quota, limit, init and member.
#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/strings/str_cat.h"
#include "cli/flags/subcommand.h"
#include "config/limit_values.h"

namespace tenure::cli {
namespace {

class Watch final : public Subcommand {
 public:
  Watch(CLI::App& program, std::string* endpoints)
      : Subcommand(program, "watch",
                   "Print each change of a lock, an election or a value as a JSON object") {
    CLI::App* const watch = app();
    watch->require_subcommand(0, 1);
    watch->fallthrough();
    CLI::App* watch_lock = watch->add_subcommand("lock", "A lock")->fallthrough();
    election_ = watch->add_subcommand("election", "An election")->fallthrough();
    prefix_ =
        watch->add_subcommand("prefix", "All locks whose names begin with NAME")->fallthrough();
    value_ = watch->add_subcommand("value", "A shared value")->fallthrough();
    for (CLI::App* what : {watch_lock, election_, prefix_, value_}) {
      what->add_option("NAME,--name", flags_.name, "Its name")->required();
    }
    watch
        ->add_option("--after", flags_.after,
                     "Continue after the line with this revision. Without it, the first line is "
                     "the current state")
        ->type_name("REVISION")
        ->transform(WithoutLeadingZeros);
    AddDuration(watch, "--timeout", &flags_.timeout,
                "How long to wait for the first answer. After that there is no limit");
    AddEndpoints(watch, endpoints);
    watch->footer(
        "Each line has kind, name, event, revision, token, session, label, value,\n"
        "cluster_time_seconds and holder. event is state (the current state), granted, value,\n"
        "released, handed_over, lost, broken, or gap: earlier changes are no longer kept.\n"
        "For a prefix, lines also have lock, owner, permits and seat, and state has no holder.\n"
        "For a value, event is state, set, erased or gap. Each line but a gap has revision, "
        "value,\n"
        "value_base64, label, and value_revision for --if-revision.\n"
        "Ends with status 0 after a signal, or when nobody reads the output any more.");
  }
  Invocation Finish(const std::string& endpoints, std::vector<std::string> /*command*/) override {
    if (app()->get_subcommands().empty()) {
      return Usage("watch",
                   "missing subcommand; write lock NAME, election NAME, prefix NAME or value NAME");
    }
    flags_.endpoints = endpoints;
    flags_.what = Chosen() == election_ ? WatchFlags::What::kElection
                  : Chosen() == prefix_ ? WatchFlags::What::kPrefix
                  : Chosen() == value_  ? WatchFlags::What::kValue
                                        : WatchFlags::What::kLock;
    return flags_;
  }

 private:
  WatchFlags flags_;
  CLI::App* value_ = nullptr;
  CLI::App* prefix_ = nullptr;
  CLI::App* election_ = nullptr;
};

void AddKeyScope(CLI::App* app, KeyScope& keys) {
  app->add_option("--scope", keys.scope, "The scope of the keys")->type_name("TEXT");
  app->add_option_function<std::string>(
         "--caller", [&keys](const std::string& caller) { keys.caller = caller; },
         "The caller, if the service gives each one keys of its own")
      ->type_name("TEXT");
}

class Break final : public Subcommand {
 public:
  Break(CLI::App& program, std::string* endpoints)
      : Subcommand(program, "break",
                   "Take a lock, the lead of an election or an attempt from its holder") {
    CLI::App* const broken = app();
    broken->require_subcommand(0, 1);
    broken->fallthrough();
    CLI::App* break_lock =
        broken->add_subcommand("lock", "A lock, or a semaphore's permits")->fallthrough();
    break_lock->add_option("NAME,--name", flags_.name, "The lock's name")->required();
    CLI::Option* const delay = break_lock->add_flag(
        "--delay", flags_.delay, "End a lock_delay, which holds the lock back after a loss");
    break_lock
        ->add_flag("--reservation", flags_.reservation,
                   "End the lock's reservation. A holder keeps the lock")
        ->excludes(delay);
    election_ = broken->add_subcommand("election", "The lead of an election")->fallthrough();
    election_->add_option("NAME,--name", flags_.name, "The election's name")->required();
    key_ = broken->add_subcommand("key", "The attempt at an operation")->fallthrough();
    key_->add_option("KEY,--key,--name", flags_.name, "The operation's key")->required();
    AddKeyScope(key_, flags_.keys);
    broken
        ->add_option(
            "--token", flags_.token,
            "Act only on the grant, delay or reservation with this token (see `tenure inspect`)")
        ->type_name("TOKEN")
        ->transform(WithoutLeadingZeros)
        ->check([](const std::string& text) {
          const bool number = text.find_first_not_of("0123456789") == std::string::npos;
          const bool zero = text.find_first_not_of('0') == std::string::npos;
          return std::string(number && !zero ? "" : "a token is a number above 0");
        });
    broken
        ->add_option("--reason", flags_.reason,
                     "Why. The holder and `tenure inspect` see it, with your name")
        ->type_name("TEXT");
    broken->add_flag("--json", flags_.json, "One JSON object");
    AddDuration(broken, "--timeout", &flags_.timeout, "How long to wait for an answer");
    AddEndpoints(broken, endpoints);
    broken->footer(
        "The holder is told, and `tenure lock`, `elect` and `once` end their COMMAND. `tenure\n"
        "inspect` shows who broke it and why. A break counts as a loss, so a lock_delay begins.\n"
        "Exit status: 75 if there is no holder, or no delay or reservation to end.");
  }
  Invocation Finish(const std::string& endpoints, std::vector<std::string> /*command*/) override {
    if (app()->get_subcommands().empty()) {
      return Usage("break", "missing subcommand; write lock NAME, election NAME or key KEY");
    }
    flags_.endpoints = endpoints;
    flags_.what = Chosen() == election_ ? BreakFlags::What::kElection
                  : Chosen() == key_    ? BreakFlags::What::kKey
                                        : BreakFlags::What::kLock;
    return flags_;
  }

 private:
  BreakFlags flags_;
  CLI::App* election_ = nullptr;
  CLI::App* key_ = nullptr;
};

class Forget final : public Subcommand {
 public:
  Forget(CLI::App& program, std::string* endpoints)
      : Subcommand(program, "forget",
                   "Remove a stored outcome, so that the next caller runs COMMAND again") {
    CLI::App* const forget = app();
    forget->require_subcommand(0, 1);
    forget->fallthrough();
    CLI::App* const key =
        forget->add_subcommand("key", "The outcome of an operation")->fallthrough();
    key->add_option("KEY,--key,--name", flags_.key, "The operation's key")->required();
    AddKeyScope(key, flags_.keys);
    AddDuration(forget, "--timeout", &flags_.timeout, "How long to wait for an answer");
    AddEndpoints(forget, endpoints);
    forget->footer("Also succeeds if nothing is stored. Exit status: 75 while COMMAND runs.");
  }
  Invocation Finish(const std::string& endpoints, std::vector<std::string> /*command*/) override {
    if (app()->get_subcommands().empty())
      return Usage("forget", "missing subcommand; write key KEY");
    flags_.endpoints = endpoints;
    return flags_;
  }

 private:
  ForgetFlags flags_;
};

class Status final : public Subcommand {
 public:
  Status(CLI::App& program, std::string* endpoints)
      : Subcommand(program, "status",
                   "Show the cluster: members, leader, term, revision, sessions, locks") {
    CLI::App* const status = app();
    status->add_flag("--json", flags_.json, "One JSON object");
    status->add_flag(
        "--ready", flags_.ready,
        "Print nothing; exit with 0 if a lock could be granted now, or with 69 and the reason");
    status->add_flag(
        "--probe", flags_.probe,
        "Like --ready, for a platform's readiness probe of one member. Also exit with 0 "
        "while the member only waits for later members to start, or the cluster runs without it");
    status->add_flag("--may-stop-one", flags_.may_stop_one,
                     "Like --ready, but exit with 75 if no member may be stopped now");
    AddDuration(status, "--timeout", &flags_.timeout, "How long to wait for an answer");
    AddEndpoints(status, endpoints);
    status->footer(
        "Asks all members in --endpoints and shows the leader's answer. To see what one member "
        "sees, or whether it is ready, ask it alone. --ready, --probe and --may-stop-one ask "
        "only this host's member of TENURE_CLUSTER, unless you give --endpoints or "
        "TENURE_ENDPOINTS.");
  }
  bool Probes() const override { return flags_.ready || flags_.probe || flags_.may_stop_one; }
  Invocation Finish(const std::string& endpoints, std::vector<std::string> /*command*/) override {
    flags_.endpoints = endpoints;
    return flags_;
  }

 private:
  StatusFlags flags_;
};

class Inspect final : public Subcommand {
 public:
  Inspect(CLI::App& program, std::string* endpoints)
      : Subcommand(program, "inspect", "Show locks, elections, groups, sessions and keys") {
    CLI::App* const inspect = app();
    inspect->require_subcommand(0, 1);
    inspect->fallthrough();
    inspect->add_flag("--json", flags_.json, "One JSON object");
    AddDuration(inspect, "--timeout", &flags_.timeout, "How long to wait for an answer");
    AddEndpoints(inspect, endpoints);
    locks_ =
        inspect->add_subcommand("locks", "All locks that are held or waited for")->fallthrough();
    lock_ = inspect->add_subcommand("lock", "One lock: who holds it, who waits")->fallthrough();
    lock_->add_option("NAME,--name", flags_.name, "The lock's name")->required();
    sessions_ = inspect->add_subcommand("sessions", "All sessions")->fallthrough();
    keys_ = inspect->add_subcommand("keys", "All operations of a scope")->fallthrough();
    key_ = inspect->add_subcommand("key", "One operation, and its outcome")->fallthrough();
    elections_ =
        inspect->add_subcommand("elections", "All elections that are led or campaigned for")
            ->fallthrough();
    election_ =
        inspect->add_subcommand("election", "One election: who leads, who campaigns, what happened")
            ->fallthrough();
    election_->add_option("NAME,--name", flags_.name, "The election's name")->required();
    key_->add_option("KEY,--key,--name", flags_.name, "The operation's key")->required();
    groups_ = inspect->add_subcommand("groups", "All work groups")->fallthrough();
    group_ = inspect->add_subcommand("group", "One work group: its members, and who owns what")
                 ->fallthrough();
    group_->add_option("NAME,--name", flags_.name, "The group's name")->required();
    routed_ =
        group_
            ->add_option("--key", routed_key_, "Show only the partition of this key, and its owner")
            ->type_name("TEXT");
    holders_ = inspect->add_subcommand("holders", "Every holder of a lock, also each sharer")
                   ->fallthrough();
    for (CLI::App* what : {groups_, holders_}) {
      what->add_option("PREFIX,--name", flags_.prefix, "Only names that begin with this");
    }
    for (CLI::App* what : {keys_, key_}) AddKeyScope(what, flags_.keys);
  }
  Invocation Finish(const std::string& endpoints, std::vector<std::string> /*command*/) override {
    if (app()->get_subcommands().empty()) {
      return Usage("inspect",
                   "missing subcommand; write locks, lock NAME, elections, election NAME, "
                   "groups, group NAME, holders, sessions, keys or key KEY");
    }
    flags_.endpoints = endpoints;
    if (routed_->count() > 0) flags_.key = routed_key_;
    flags_.what = Chosen() == locks_       ? InspectFlags::What::kLocks
                  : Chosen() == lock_      ? InspectFlags::What::kLock
                  : Chosen() == sessions_  ? InspectFlags::What::kSessions
                  : Chosen() == elections_ ? InspectFlags::What::kElections
                  : Chosen() == election_  ? InspectFlags::What::kElection
                  : Chosen() == groups_    ? InspectFlags::What::kGroups
                  : Chosen() == group_     ? InspectFlags::What::kGroup
                  : Chosen() == holders_   ? InspectFlags::What::kHolders
                  : Chosen() == keys_      ? InspectFlags::What::kKeys
                                           : InspectFlags::What::kKey;
    return flags_;
  }

 private:
  InspectFlags flags_;
  CLI::App* locks_ = nullptr;
  CLI::App* lock_ = nullptr;
  CLI::App* sessions_ = nullptr;
  CLI::App* keys_ = nullptr;
  CLI::App* key_ = nullptr;
  CLI::App* groups_ = nullptr;
  CLI::App* group_ = nullptr;
  CLI::App* holders_ = nullptr;
  CLI::Option* routed_ = nullptr;
  std::string routed_key_;
  CLI::App* elections_ = nullptr;
  CLI::App* election_ = nullptr;
};

class Members final : public Subcommand {
 public:
  Members(CLI::App& program, std::string* endpoints)
      : Subcommand(program, "member",
                   "Change the members: list, add, remove, promote, transfer, recover") {
    CLI::App* const member = app();
    member->require_subcommand(0, 1);
    member->fallthrough();
    member->add_flag("--json", flags_.json, "One JSON object");
    AddDuration(member, "--timeout", &flags_.timeout, "How long to wait until the change is done");
    AddEndpoints(member, endpoints);
    member->add_subcommand("list", "All members, as `tenure status` shows them")->fallthrough();
    add_ = member
               ->add_subcommand("add",
                                "Add a member, which votes when it has caught up. First start it "
                                "with a --cluster list that contains it")
               ->fallthrough();
    add_->add_option("MEMBER,--name", added_, "Its name and its address: n4=host:port")
        ->type_name("ID=ADDR")
        ->required();
    add_->add_option("--replace", flags_.replaced, "Remove this member in the same change")
        ->type_name("ID");
    remove_ =
        member
            ->add_subcommand("remove", "Remove a member, which then stops. It can be down already")
            ->fallthrough();
    remove_->add_option("ID,--name", flags_.name, "Its name")->required();
    promote_ = member->add_subcommand("promote", "Make a learner a voter when it has caught up")
                   ->fallthrough();
    promote_->add_option("ID,--name", flags_.name, "Its name")->required();
    transfer_ = member
                    ->add_subcommand("transfer",
                                     "Hand leadership over to ID, or to the member that lags least")
                    ->fallthrough();
    transfer_->add_option("ID,--name", flags_.name, "Its name");
    recover_ = member
                   ->add_subcommand("recover",
                                    "The last resort after a majority lost its data: begin a new "
                                    "cluster with the data of ID")
                   ->fallthrough();
    recover_->add_option("ID,--name", flags_.name, "Its name")->required();
    recover_
        ->add_option("--lost", flags_.lost, "Voters that never come back with their data: n1,n3")
        ->delimiter(',')
        ->type_name("IDS");
    recover_->add_flag("--new", flags_.assert_new,
                       "Assert that no process still holds a lock. Without it, the cluster grants "
                       "nothing for the longest TTL");
  }
  Invocation Finish(const std::string& endpoints, std::vector<std::string> /*command*/) override {
    if (app()->get_subcommands().empty()) {
      return Usage("member",
                   "missing subcommand; write list, add, remove, promote, transfer or recover");
    }
    flags_.endpoints = endpoints;
    flags_.what = Chosen() == add_        ? MemberFlags::What::kAdd
                  : Chosen() == remove_   ? MemberFlags::What::kRemove
                  : Chosen() == promote_  ? MemberFlags::What::kPromote
                  : Chosen() == transfer_ ? MemberFlags::What::kTransfer
                  : Chosen() == recover_  ? MemberFlags::What::kRecover
                                          : MemberFlags::What::kList;
    if (Chosen() == add_) return WithAdded();
    return flags_;
  }

 private:
  Invocation WithAdded() {
    const std::size_t equals = added_.find('=');
    if (equals == std::string::npos || equals == 0 || equals + 1 == added_.size() ||
        added_.find(':', equals) == std::string::npos) {
      return Usage("member", absl::StrCat("'", added_, "' is not ID=HOST:PORT"));
    }
    flags_.name = added_.substr(0, equals);
    flags_.address = added_.substr(equals + 1);
    return flags_;
  }

  MemberFlags flags_;
  std::string added_;
  CLI::App* add_ = nullptr;
  CLI::App* remove_ = nullptr;
  CLI::App* promote_ = nullptr;
  CLI::App* transfer_ = nullptr;
  CLI::App* recover_ = nullptr;
};

class Quotas final : public Subcommand {
 public:
  Quotas(CLI::App& program, std::string* endpoints)
      : Subcommand(program, "quota", "Set or show the quotas of clients") {
    CLI::App* const quota = app();
    quota->require_subcommand(0, 1);
    quota->fallthrough();
    client_ = quota->add_subcommand("client", "Set the quota of one client, or of every client")
                  ->fallthrough();
    client_->add_option("NAME,--name", flags_.quota.whose, "Its name, or '*' for each other client")
        ->required();
    AddLimit(client_, "--sessions", &flags_.quota.sessions, "Sessions");
    names_ =
        quota->add_subcommand("names", "Set a quota for a prefix of names, shared by all clients")
            ->fallthrough();
    names_->add_option("PREFIX,--name", prefix_, "The prefix of the names, or '*'")->required();
    for (CLI::App* what : {client_, names_}) {
      AddLimit(what, "--locks", &flags_.quota.locks,
               "Locks, elections and attempts that are held or waited for");
      AddLimit(what, "--bytes", &flags_.quota.bytes,
               "Bytes of idempotency keys and their outcomes");
      AddLimit(what, "--commands-per-second", &flags_.quota.commands_per_second,
               "Commands per second, not counting necessary renewals and releases");
    }
    quota->add_flag("--json", flags_.json, "One JSON object");
    AddDuration(quota, "--timeout", &flags_.timeout, "How long to wait for an answer");
    AddEndpoints(quota, endpoints);
    quota->footer(
        "A new quota replaces the previous one. A quota without limits is removed.\n"
        "Clients keep what they already hold.");
  }
  Invocation Finish(const std::string& endpoints, std::vector<std::string> /*command*/) override {
    flags_.endpoints = endpoints;
    flags_.list = app()->get_subcommands().empty();
    flags_.quota.of_names = !flags_.list && Chosen() == names_;
    if (flags_.quota.of_names) flags_.quota.whose = prefix_ == "*" ? "" : prefix_;
    return flags_;
  }

 private:
  static void AddLimit(CLI::App* what, const std::string& flag, std::uint64_t* limit,
                       const std::string& help) {
    what->add_option(flag, *limit, help)
        ->type_name("N")
        ->transform(WithoutLeadingZeros)
        ->check([](const std::string& text) {
          const bool digits = text.find_first_not_of("0123456789") == std::string::npos;
          return digits ? "" : "write a whole number without a unit, or 0 for no limit";
        });
  }

  QuotaFlags flags_;
  std::string prefix_;
  CLI::App* client_ = nullptr;
  CLI::App* names_ = nullptr;
};

class Limit final : public Subcommand {
 public:
  Limit(CLI::App& program, std::string* endpoints)
      : Subcommand(program, "limit", "Set or show the limits of the cluster") {
    CLI::App* const limit = app();
    limit->add_option("SETTINGS", settings_, "New limits. Without any, all limits are shown")
        ->type_name("NAME=VALUE");
    limit->add_flag("--json", flags_.json, "One JSON object");
    AddDuration(limit, "--timeout", &flags_.timeout, "How long to wait for an answer");
    AddEndpoints(limit, endpoints);
    limit->footer(
        "Example: tenure limit key_memory_bytes=8GiB sessions=500000 keys=none ttl_min_ns=5s\n"
        "Sets all of the limits or none. Clients keep what they already hold.");
  }
  Invocation Finish(const std::string& endpoints, std::vector<std::string> /*command*/) override {
    const absl::StatusOr<ClusterLimits> limits = config::ParseLimits(settings_);
    if (!limits.ok()) return Usage("limit", limits.status().message());
    flags_.limits = *limits;
    flags_.endpoints = endpoints;
    return flags_;
  }

 private:
  LimitFlags flags_;
  std::vector<std::string> settings_;
};

class Init final : public Subcommand {
 public:
  Init(CLI::App& program, std::string* endpoints)
      : Subcommand(program, "init", "Create the cluster, and let it grant locks at once") {
    app()->add_flag(
        "--form", flags_.form,
        "Only create the cluster, and keep its wait. For members whose state in memory was lost");
    AddDuration(app(), "--timeout", &flags_.timeout, "How long to wait for the cluster");
    AddEndpoints(app(), endpoints);
    app()->footer(
        "If the members have no data and wait for an order, this command gives it. That is wrong\n"
        "if their volumes are missing, or if another set of these members runs.\n"
        "A new cluster waits for the longest TTL, because processes may still hold locks of an\n"
        "earlier cluster. This command asserts that none does, and ends the wait. It erases "
        "nothing.\n"
        "Run it once, when you set the cluster up. Never put it into a start script or a hook.");
  }
  Invocation Finish(const std::string& endpoints, std::vector<std::string> /*command*/) override {
    flags_.endpoints = endpoints;
    return flags_;
  }

 private:
  InitFlags flags_;
};

}  // namespace

std::unique_ptr<Subcommand> MakeInit(CLI::App& program, std::string* endpoints) {
  return std::make_unique<Init>(program, endpoints);
}
std::unique_ptr<Subcommand> MakeLimit(CLI::App& program, std::string* endpoints) {
  return std::make_unique<Limit>(program, endpoints);
}
std::unique_ptr<Subcommand> MakeQuota(CLI::App& program, std::string* endpoints) {
  return std::make_unique<Quotas>(program, endpoints);
}
std::unique_ptr<Subcommand> MakeWatch(CLI::App& program, std::string* endpoints) {
  return std::make_unique<Watch>(program, endpoints);
}
std::unique_ptr<Subcommand> MakeBreak(CLI::App& program, std::string* endpoints) {
  return std::make_unique<Break>(program, endpoints);
}
std::unique_ptr<Subcommand> MakeForget(CLI::App& program, std::string* endpoints) {
  return std::make_unique<Forget>(program, endpoints);
}
std::unique_ptr<Subcommand> MakeStatus(CLI::App& program, std::string* endpoints) {
  return std::make_unique<Status>(program, endpoints);
}
std::unique_ptr<Subcommand> MakeInspect(CLI::App& program, std::string* endpoints) {
  return std::make_unique<Inspect>(program, endpoints);
}
std::unique_ptr<Subcommand> MakeMembers(CLI::App& program, std::string* endpoints) {
  return std::make_unique<Members>(program, endpoints);
}

}  // namespace tenure::cli
