#include "member/upkeep/history_reporter.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "machine/codec.h"
#include "member/bootstrap/servers.h"

namespace tenure::member {
namespace {

// The history's times are this exact, compared with the leader's wall clock.
constexpr std::int64_t kWallClockErrorMaxNs = 100'000'000;
// A leader notices within this time that its wall clock was set.
constexpr absl::Duration kWallClockCheckEvery = absl::Seconds(10);
constexpr std::uint64_t kLoggedRecordsPerSecond = 50;

const raft::Server* FindByName(const std::vector<raft::Server>& servers, const std::string& name) {
  const auto found = std::ranges::find_if(
      servers, [&name](const raft::Server& server) { return server.id.name == name; });
  return found == servers.end() ? nullptr : &*found;
}

const raft::Server* FindById(const std::vector<raft::Server>& servers, const MemberId& id) {
  const auto found =
      std::ranges::find_if(servers, [&id](const raft::Server& server) { return server.id == id; });
  return found == servers.end() ? nullptr : &*found;
}

// What has changed for one member of the new configuration. Empty if nothing has.
std::string ChangeOfMember(const raft::Server& server, bool votes,
                           const raft::Configuration& before) {
  const std::string& name = server.id.name;
  const raft::Server* const voter = FindById(before.voters, server.id);
  const raft::Server* const was = voter != nullptr ? voter : FindById(before.learners, server.id);
  const char* const role = votes ? "a voter" : "a learner";
  if (was == nullptr) {
    const raft::Server* const learner = FindByName(before.learners, name);
    const bool known = FindByName(before.voters, name) != nullptr ||
                       (learner != nullptr && learner->id.incarnation != kNotJoined);
    return absl::StrCat(name, known ? " returns without its data, as " : " joins as ", role);
  }
  if ((voter != nullptr) != votes) return absl::StrCat(name, " becomes ", role);
  return was->address == server.address ? "" : absl::StrCat(name, " moves to ", server.address);
}

std::string ChangeOfMembers(const raft::Configuration& before, const raft::Configuration& after) {
  std::vector<std::string> changes;
  for (const bool votes : {true, false}) {
    for (const raft::Server& server : votes ? after.voters : after.learners) {
      std::string change = ChangeOfMember(server, votes, before);
      if (!change.empty()) changes.push_back(std::move(change));
    }
    for (const raft::Server& server : votes ? before.voters : before.learners) {
      const std::string& name = server.id.name;
      if (FindByName(after.voters, name) == nullptr && FindByName(after.learners, name) == nullptr)
        changes.push_back(absl::StrCat(name, " is removed"));
    }
  }
  return absl::StrJoin(changes, "; ");
}

std::string LineOf(const HistoryRecord& record) {
  const auto quoted = [](const std::string& text) {
    return absl::StrCat("'", absl::Utf8SafeCEscape(text), "'");
  };
  const bool of_session = record.subject == HistorySubject::kSession;
  std::string line = absl::StrCat(HistoryName(record.subject), " ",
                                  of_session ? absl::StrCat(record.session) : quoted(record.name),
                                  " ", HistoryName(record.event));
  if (record.session != 0) absl::StrAppend(&line, ", holder ", quoted(record.label));
  if (record.token != 0) absl::StrAppend(&line, ", token ", record.token);
  if (!record.reason.empty()) absl::StrAppend(&line, ": ", absl::Utf8SafeCEscape(record.reason));
  return line;
}

std::vector<LogRecord::Field> FieldsOf(const HistoryRecord& record) {
  std::vector<LogRecord::Field> fields = {{"subject", HistoryName(record.subject)},
                                          {"event", HistoryName(record.event)}};
  if (!record.name.empty()) fields.push_back({"name", record.name});
  if (record.session != 0) {
    fields.push_back({"session", absl::StrCat(record.session)});
    fields.push_back({"label", record.label});
  }
  if (record.token != 0) fields.push_back({"token", absl::StrCat(record.token)});
  return fields;
}

}  // namespace

// ---- The wall clock

// Cluster time stops while the leader is paused or the cluster is idle. The monotonic clock shows
// that without a reading of the wall clock.
bool HistoryReporter::MayBeWrong(std::int64_t stamp_ns) const {
  const std::int64_t lost_ns = Now().HolderElapsedNs(read_at_) - (stamp_ns - read_stamp_ns_);
  return lost_ns > kWallClockErrorMaxNs || Now().Reached(check_at_);
}

void HistoryReporter::OnStall(std::int64_t stalled_ns) {
  // If only that report has waited, another one could wait as long again, and so on for ever.
  if (!leading() || core().last_index() == stall_index_) return;
  stalled_ns_ = stalled_ns;
  AwaitWallClock();
}

void HistoryReporter::ProposeWallClock(std::int64_t stamp_ns, bool first) {
  machine::WallClockReading reading{.unix_ns = absl::ToUnixNanos(host_.WallClock())};
  const __int128 error_ns = __int128{reading.unix_ns} - read_unix_ns_ - (stamp_ns - read_stamp_ns_);
  if (first || awaited_ || error_ns > kWallClockErrorMaxNs || error_ns < -kWallClockErrorMaxNs) {
    const Term term = core().term();
    if (first) {
      reading.leader = self().name;
      reading.term = term;
    }
    reading.stalled_ns = first ? 0 : stalled_ns_;
    raft::Propose propose;
    propose.kind = raft::EntryKind::kWallClock;
    propose.payload = std::make_shared<const std::string>(machine::EncodeWallClockReading(reading));
    propose.stamp_ns = stamp_ns;
    const auto proposed = host_.Step(std::move(propose)).proposed;
    if (!proposed.has_value()) return;
    if (reading.stalled_ns != 0) stall_index_ = proposed->index;
    reading_term_ = term;
    awaited_ = false;
    stalled_ns_ = 0;
    read_unix_ns_ = reading.unix_ns;
  } else {
    read_unix_ns_ += stamp_ns - read_stamp_ns_;  // the last reading still holds
  }
  read_at_ = Now();
  read_stamp_ns_ = stamp_ns;
  check_at_ = Now() + kWallClockCheckEvery;
}

// ---- Members

std::string HistoryReporter::OnConfiguration(
    std::shared_ptr<const raft::Configuration> configuration) {
  const auto before = std::exchange(configuration_, std::move(configuration));
  return before == nullptr ? "" : ChangeOfMembers(*before, *configuration_);
}

// ---- The log

void HistoryReporter::LogNews(const machine::HistoryNews& news) {
  if (!leading() || host_.applied() + 1 < core().term_start_index()) return;
  LogOmitted();
  omitted_ += news.more;
  for (const HistoryRecord& record : news.records) {
    if (record.subject == HistorySubject::kCluster) {
      // The member logs the other changes of the cluster when it makes them.
      if (record.event == HistoryEvent::kStalled)
        Log(LogRecord::Level::kWarning, record.reason, FieldsOf(record));
    } else if (++logged_ > kLoggedRecordsPerSecond) {
      ++omitted_;
    } else {
      Log(IsLoss(record.event) ? LogRecord::Level::kWarning : LogRecord::Level::kInfo,
          LineOf(record), FieldsOf(record));
    }
  }
}

void HistoryReporter::LogOmitted() {
  if (!Now().Reached(second_ends_)) return;
  second_ends_ = Now() + absl::Seconds(1);
  logged_ = 0;
  if (omitted_ == 0) return;
  Log(LogRecord::Level::kWarning,
      absl::StrCat(omitted_, " more events are not in this log: see `tenure history`"),
      {{"event", "omitted"}, {"count", absl::StrCat(omitted_)}});
  omitted_ = 0;
}

}  // namespace tenure::member
