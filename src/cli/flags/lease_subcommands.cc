// The flags of the subcommands that run COMMAND under a lease: lock, once, elect and work.
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "cli/flags/subcommand.h"
#include "tenure/work_group.h"

namespace tenure::cli {
namespace {

// Returns the list of exit statuses for the end of --help. `done` completes "75 not ... in time",
// for example with "acquired". `own` lists the subcommand's additional exit statuses.
std::string ExitStatuses(absl::string_view done, absl::string_view own = "") {
  return absl::StrCat(
      "Exit status: COMMAND's own (128+n if signal n ended it; 126, 127 if it cannot be run or "
      "found),\n64 usage, 69 no cluster answers, ",
      own, "75 not ", done,
      " in time,\n76 lost while running, 77 lost, and a process that COMMAND started may run on.");
}

// Checks the flags that these subcommands share, and moves `command` into `flags`. Returns an
// error message, or "" if they are valid.
std::string CheckLeaseFlags(LeaseFlags& flags, const char* subcommand, const char* what,
                            std::vector<std::string> command) {
  if (flags.ttl < absl::Seconds(1)) {
    return absl::StrCat("--ttl: ", absl::FormatDuration(flags.ttl),
                        " is too short; leases last one second at least");
  }
  if (flags.ttl == absl::InfiniteDuration()) {
    return "--ttl: must be finite; a cluster grants at most its --ttl-max, 60s by default";
  }
  if (flags.name.empty()) return absl::StrCat("the ", what, " must not be empty");
  if (command.empty()) {
    return absl::StrCat("no COMMAND: write `tenure ", subcommand, " ", flags.name,
                        " -- COMMAND...`");
  }
  flags.command = std::move(command);
  return "";
}

Invocation CheckLock(LockFlags flags, const std::string& permits, bool try_once,
                     std::vector<std::string> command) {
  if (try_once) flags.wait = absl::ZeroDuration();
  if (!permits.empty()) {
    const std::vector<absl::string_view> parts = absl::StrSplit(permits, '/');
    if (parts.size() != 2 || !absl::SimpleAtoi(parts[0], &flags.permits) ||
        !absl::SimpleAtoi(parts[1], &flags.total) || flags.permits == 0 ||
        flags.permits > flags.total) {
      return Usage("lock", absl::StrCat("--permits: '", permits,
                                        "' is not K/N, K of N permits, with K from 1 to N"));
    }
  }
  if (flags.lock_delay > absl::ZeroDuration() && (flags.shared || flags.total > 0)) {
    return Usage("lock", "--lock-delay: cannot be combined with --shared or --permits");
  }
  const bool reserves = !flags.reservation.empty() || flags.reserve_for.has_value();
  if (reserves && (flags.shared || flags.total > 0))
    return Usage("lock", "a reservation cannot be combined with --shared or --permits");
  if (flags.reserve_for > absl::Hours(24))
    return Usage("lock", "--reserve-for: a reservation lasts 24h at most");
  const std::string error = CheckLeaseFlags(flags, "lock", "lock's NAME", std::move(command));
  if (!error.empty()) return Usage("lock", error);
  return flags;
}

Invocation CheckOnce(OnceFlags flags, std::vector<std::string> command) {
  for (const int status : flags.outcomes) {
    if (status < 0 || status > 255) {
      return Usage("once", "--outcomes: exit statuses are numbers from 0 to 255, as 0,3");
    }
  }
  if (flags.retention <= absl::ZeroDuration() || flags.retention == absl::InfiniteDuration()) {
    return Usage("once", "--retention: must be finite and above zero, such as 24h");
  }
  if (flags.retention > absl::Hours(36'525 * 24)) {
    return Usage("once", "--retention: an outcome is kept for 100 years, 36525d, at most");
  }
  const std::string error = CheckLeaseFlags(flags, "once", "KEY", std::move(command));
  if (!error.empty()) return Usage("once", error);
  return flags;
}

Invocation CheckElect(ElectFlags flags, std::vector<std::string> command) {
  if (flags.wait == absl::ZeroDuration()) {
    return Usage("elect", "--wait: must be above zero, such as 30s or inf");
  }
  const std::string error = CheckLeaseFlags(flags, "elect", "election's NAME", std::move(command));
  if (!error.empty()) return Usage("elect", error);
  return flags;
}

Invocation CheckWork(WorkFlags flags, std::vector<std::string> command) {
  if (flags.partitions < 1 || flags.partitions > kPartitionsMax)
    return Usage("work", absl::StrCat("--partitions: must be from 1 to ", kPartitionsMax));
  if (flags.weight < 1 || flags.weight > kWeightMax)
    return Usage("work", absl::StrCat("--weight: must be from 1 to ", kWeightMax));
  if (flags.restart_delay == absl::InfiniteDuration())
    return Usage("work", "--restart-delay: must be finite");
  const std::string error = CheckLeaseFlags(flags, "work", "group's NAME", std::move(command));
  if (!error.empty()) return Usage("work", error);
  return flags;
}

void AddTtlAndGrace(CLI::App* app, LeaseFlags* flags) {
  AddDuration(app, "--ttl", &flags->ttl,
              "The lease: how long others wait if this process vanishes. At least 1s");
  AddDuration(
      app, "--grace", &flags->grace,
      "How long before the end of the lease COMMAND gets SIGTERM. A quarter of the TTL at most");
}

void AddLease(CLI::App* app, LeaseFlags* flags) {
  AddTtlAndGrace(app, flags);
  app->add_flag("--until-idle", flags->until_idle,
                "Wait also for the processes that COMMAND leaves running, and pass signals on to "
                "all of them");
}

class Lock final : public Subcommand {
 public:
  Lock(CLI::App& program, std::string* endpoints)
      : Subcommand(program, "lock",
                   "Run COMMAND while holding a lock: tenure lock NAME [flags] -- COMMAND...") {
    CLI::App* const lock = app();
    lock->add_option("NAME,--name", flags_.name, "The lock's name")->required();
    CLI::Option* wait_option =
        AddDuration(lock, "--wait", &flags_.wait, "How long to wait for the lock; inf: for ever");
    lock->add_flag("--try", try_once_, "Do not wait")->excludes(wait_option);
    CLI::Option* shared_option =
        lock->add_flag("--shared", flags_.shared, "Share the lock with others that use --shared");
    lock->add_option("--permits", permits_, "Take K of the N permits of a semaphore")
        ->type_name("K/N")
        ->excludes(shared_option);
    AddDuration(lock, "--lock-delay", &flags_.lock_delay,
                "After a loss of this holder, nobody gets the lock for this long, so that its last "
                "writes can finish. 1h at most");
    AddReservation(lock);
    AddLease(lock, &flags_);
    lock->add_option("--value", flags_.value, "Text that `tenure inspect` shows")
        ->type_name("TEXT");
    AddEndpoints(lock, endpoints);
    lock->footer(absl::StrCat(
        "COMMAND finds its fencing token in TENURE_FENCING_TOKEN and the lock's name in "
        "TENURE_NAME.\n"
        "With --permits, TENURE_SEATS has the numbers of its seats, from 0 on: 0-2,5.\n",
        ExitStatuses("acquired"),
        "\nWith --must-be-reserved, 75 also means that the reservation is over."));
  }
  bool RunsCommand() const override { return true; }
  Invocation Finish(const std::string& endpoints, std::vector<std::string> command) override {
    flags_.endpoints = endpoints;
    if (app()->count("--reserve-for") > 0) flags_.reserve_for = reserve_for_;
    return CheckLock(std::move(flags_), permits_, try_once_, std::move(command));
  }

 private:
  void AddReservation(CLI::App* lock) {
    CLI::Option* const id =
        lock->add_option("--reservation", flags_.reservation,
                         "Pass a reservation with this id, and use the id for --reserve-for")
            ->type_name("ID")
            ->check([](const std::string& text) { return text.empty() ? "name an id" : ""; });
    lock->add_flag("--must-be-reserved", flags_.must_be_reserved,
                   "Run COMMAND only if the lock is still reserved under that id")
        ->needs(id);
    AddDuration(lock, "--reserve-for", &reserve_for_,
                "Before and after COMMAND, reserve the lock for this long, 24h at most. 0 ends the "
                "reservation after COMMAND, whatever its exit status")
        ->default_str("");
  }

  LockFlags flags_;
  absl::Duration reserve_for_;
  bool try_once_ = false;
  std::string permits_;
};

class Once final : public Subcommand {
 public:
  Once(CLI::App& program, std::string* endpoints)
      : Subcommand(
            program, "once",
            "Run COMMAND to completion once per key: tenure once KEY [flags] -- COMMAND...") {
    CLI::App* const once = app();
    once->add_option("KEY,--key,--name", flags_.name, "The operation's key")->required();
    once->add_option("--scope", flags_.scope, "Keeps these keys apart from those of other uses")
        ->type_name("TEXT");
    once->add_option_function<std::string>(
            "--fingerprint", [this](const std::string& text) { flags_.fingerprint = text; },
            "Identifies the operation in place of COMMAND's words, and may be empty. The same key "
            "with another fingerprint is refused")
        ->type_name("TEXT");
    once->add_option("--lock", flags_.lock,
                     "Also hold this lock, so that runs for different keys do not overlap. All "
                     "callers of a key must name the same")
        ->check(CLI::Validator(
            [](const std::string& name) { return name.empty() ? "name a lock" : std::string(); },
            "", ""))
        ->type_name("NAME");
    once->add_option("--outcomes", flags_.outcomes,
                     "Store only these exit statuses of COMMAND, as 0,3; after any other the next "
                     "caller runs it again")
        ->delimiter(',')
        ->transform(WithoutLeadingZeros)
        ->check(CLI::Validator(
            [](const std::string& status) {
              return status.empty() ? "name at least one exit status, as 0,3" : std::string();
            },
            "", ""))
        ->type_name("STATUSES");
    AddDuration(once, "--retention", &flags_.retention, "How long the outcome is kept");
    AddDuration(once, "--wait", &flags_.wait,
                "How long to wait while another process runs it; inf: for ever");
    AddLease(once, &flags_);
    AddEndpoints(once, endpoints);
    once->footer(absl::StrCat(
        "Later callers with this KEY get COMMAND's exit status and up to 65,408 bytes of its\n"
        "standard output. If a signal ends COMMAND, or it cannot be run, the next caller runs it.\n"
        "COMMAND finds its fencing token in TENURE_FENCING_TOKEN, and a key to pass on to other\n"
        "services in TENURE_UNIQUE_KEY.\n",
        ExitStatuses(
            "done",
            "73 another COMMAND or fingerprint,\n74 the output cannot be written whole, ")));
  }
  bool RunsCommand() const override { return true; }
  Invocation Finish(const std::string& endpoints, std::vector<std::string> command) override {
    flags_.endpoints = endpoints;
    return CheckOnce(std::move(flags_), std::move(command));
  }

 private:
  OnceFlags flags_;
};

class Elect final : public Subcommand {
 public:
  Elect(CLI::App& program, std::string* endpoints)
      : Subcommand(
            program, "elect",
            "Run COMMAND while leading an election: tenure elect NAME [flags] -- COMMAND...") {
    CLI::App* const elect = app();
    elect->add_option("NAME,--name", flags_.name, "The election's name")->required();
    elect
        ->add_option("--value", flags_.value,
                     "What observers see of the leader, such as its address")
        ->type_name("TEXT");
    elect
        ->add_option("--priority", flags_.priority,
                     "The candidate with the greatest priority is elected first. Up to 255. It "
                     "never deposes a leader")
        ->type_name("N")
        ->transform(WithoutLeadingZeros);
    AddDuration(elect, "--wait", &flags_.wait, "How long to be a candidate; inf: for ever");
    AddLease(elect, &flags_);
    AddEndpoints(elect, endpoints);
    elect->footer(absl::StrCat(
        "COMMAND finds its fencing token in TENURE_FENCING_TOKEN and the election's name in\n"
        "TENURE_NAME. When it ends, the next candidate leads.\n",
        ExitStatuses("elected")));
  }
  bool RunsCommand() const override { return true; }
  Invocation Finish(const std::string& endpoints, std::vector<std::string> command) override {
    flags_.endpoints = endpoints;
    return CheckElect(std::move(flags_), std::move(command));
  }

 private:
  ElectFlags flags_;
};

class Work final : public Subcommand {
 public:
  Work(CLI::App& program, std::string* endpoints)
      : Subcommand(
            program, "work",
            "Run COMMAND for each owned partition: tenure work NAME --partitions=N -- COMMAND...") {
    CLI::App* const work = app();
    work->add_option("NAME,--name", flags_.name, "The group's name")->required();
    work->add_option("--partitions", flags_.partitions,
                     "The number of partitions; the same for all members")
        ->type_name("N")
        ->transform(WithoutLeadingZeros)
        ->required();
    work->add_option("--weight", flags_.weight,
                     "Members get partitions in proportion to their weights. 1 by default")
        ->type_name("N")
        ->transform(WithoutLeadingZeros);
    work->add_option("--partitions-max", flags_.partitions_max,
                     "The most partitions that this member takes. No limit by default")
        ->type_name("N")
        ->transform(WithoutLeadingZeros);
    AddDuration(work, "--tie-delay", &flags_.tie_delay,
                "For this long, a new member loses each tie with a present owner; inf: for ever");
    work->add_option("--value", flags_.value,
                     "What observers see of this member, such as its address")
        ->type_name("TEXT");
    AddDuration(
        work, "--drain-timeout", &flags_.drain_timeout,
        "When a partition moves, COMMAND gets SIGTERM, and this much later SIGKILL; inf: never");
    AddDuration(work, "--restart-delay", &flags_.restart_delay,
                "If COMMAND ends by itself, it runs again after this delay");
    work->add_option("--id", flags_.id,
                     "Names this member across restarts, such as its host. Only the newest member "
                     "with an id has a share")
        ->type_name("TEXT");
    AddTtlAndGrace(work, &flags_);
    AddEndpoints(work, endpoints);
    work->footer(
        "COMMAND finds its partition in TENURE_PARTITION, from 0 on, and its fencing token in\n"
        "TENURE_FENCING_TOKEN. It also gets TENURE_PARTITIONS and TENURE_NAME.\n"
        "SIGTERM or SIGINT ends each COMMAND and leaves the group. A second signal kills them.\n"
        "Exit status: 0 after a signal, 64 usage or another number of partitions, 69 the cluster "
        "or\n"
        "this machine cannot run it, 76 a watchdog died, 77 a process that COMMAND started may run "
        "on,\n"
        "126, 127 COMMAND cannot be run or found.");
  }
  bool RunsCommand() const override { return true; }
  Invocation Finish(const std::string& endpoints, std::vector<std::string> command) override {
    flags_.endpoints = endpoints;
    return CheckWork(std::move(flags_), std::move(command));
  }

 private:
  WorkFlags flags_;
};

}  // namespace

std::unique_ptr<Subcommand> MakeWork(CLI::App& program, std::string* endpoints) {
  return std::make_unique<Work>(program, endpoints);
}
std::unique_ptr<Subcommand> MakeLock(CLI::App& program, std::string* endpoints) {
  return std::make_unique<Lock>(program, endpoints);
}
std::unique_ptr<Subcommand> MakeOnce(CLI::App& program, std::string* endpoints) {
  return std::make_unique<Once>(program, endpoints);
}
std::unique_ptr<Subcommand> MakeElect(CLI::App& program, std::string* endpoints) {
  return std::make_unique<Elect>(program, endpoints);
}

}  // namespace tenure::cli
