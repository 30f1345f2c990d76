// The machine's part in the history: its settings, the wall clock, and events of the cluster.
#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "machine/machine_impl.h"

namespace tenure::machine {
namespace {

// A usual change of leader stops cluster time for less than this.
constexpr std::int64_t kStallMs = 2000;

std::string Describe(const HistorySettings& settings) {
  const std::string prefixes = absl::StrJoin(settings.prefixes, "', '");
  return absl::StrCat(
      "the history keeps ", settings.bytes_max, " bytes, and ordinary grants of ",
      settings.prefixes.empty() ? "no names" : absl::StrCat("the prefixes '", prefixes, "'"));
}

}  // namespace

void Machine::Impl::Run(const Command& command, const SetHistory& set, Reply& reply) {
  if (command.session != 0 || command.sequence != 0) {
    return Refuse(reply, ReplyCode::kInvalid,
                  "setting the history takes neither a session nor a sequence");
  }
  const HistorySettings& present = core.recorder.log().settings();
  HistorySettings settings = set.settings;
  if (set.keeps_bytes) settings.bytes_max = present.bytes_max;
  for (const std::string& prefix : present.prefixes) {
    if (set.keeps_prefixes && !std::ranges::contains(set.removed, prefix))
      settings.prefixes.push_back(prefix);
  }
  std::ranges::sort(settings.prefixes);
  settings.prefixes.erase(std::unique(settings.prefixes.begin(), settings.prefixes.end()),
                          settings.prefixes.end());
  if (const absl::Status valid = CheckHistorySettings(settings, core.limits.name_bytes_max);
      !valid.ok()) {
    return Refuse(reply, ReplyCode::kInvalid, valid.message());
  }
  reply.result = settings;
  if (settings == present) return;
  core.Raise();
  core.hash.Add(settings.bytes_max);
  for (const std::string& prefix : settings.prefixes) core.hash.AddBytes(prefix);
  core.recorder.SetSettings(settings);
  core.recorder.OnClusterEvent(HistoryEvent::kSettingChanged, Describe(settings));
}

void Machine::Impl::Read(const ReadHistory& read, Reply& reply) const {
  if (core.version < kHistoryVersion) {
    return Refuse(reply, ReplyCode::kVersion, "the history needs machine version ", kHistoryVersion,
                  "; this cluster's is ", core.version);
  }
  reply.result = core.recorder.log().Read(read.query);
}

void Machine::SetWallClock(const WallClockReading& reading) {
  Core& core = impl_->core;
  if (core.version < kHistoryVersion) return;
  HistoryLog& log = core.recorder.log();
  const std::int64_t expected_ms = log.UnixMs(core.now_ns);
  log.SetWallClock(reading.unix_ns, core.now_ns);
  if (core.recovered_unix_ms == kAwaitsWallClock) core.recovered_unix_ms = log.UnixMs(core.now_ns);
  // Without sessions, cluster time also stops in a cluster that works. A new leader may have ended
  // the last session already.
  const bool counts = expected_ms != 0 && (session_count() > 0 || log.HasUndatedLapse());
  const std::int64_t stalled_ms =
      std::max(reading.stalled_ns / 1'000'000, counts ? log.UnixMs(core.now_ns) - expected_ms : 0);
  if (stalled_ms >= kStallMs) {
    log.OnStall(stalled_ms, core.now_ns);
    RecordEvent(HistoryEvent::kStalled,
                absl::StrCat("no leader worked for about ",
                             absl::FormatDuration(absl::Seconds(stalled_ms / 1000)),
                             ", or a wall clock jumped"));
  }
  if (reading.leader.empty()) return;
  RecordEvent(HistoryEvent::kLeaderElected,
              absl::StrCat(reading.leader, " leads the cluster in term ", reading.term));
}

std::int64_t Machine::recovered_unix_ms() const {
  return std::max<std::int64_t>(impl_->core.recovered_unix_ms, 0);
}
std::int64_t Machine::restored_unix_ms() const { return impl_->core.restored_unix_ms; }

void Machine::ForgetWallClock() { impl_->core.recorder.log().ForgetWallClock(); }

void Machine::RecordEvent(HistoryEvent event, std::string reason) {
  impl_->core.recorder.OnClusterEvent(event, std::move(reason));
}

bool Machine::HasHistoryNews() const { return impl_->core.recorder.log().has_news(); }
HistoryNews Machine::PopHistoryNews() { return impl_->core.recorder.log().PopNews(); }

void Machine::SetMeter(Meter* meter) { impl_->core.recorder.SetMeter(meter); }

}  // namespace tenure::machine
