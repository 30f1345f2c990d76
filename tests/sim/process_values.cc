// A client's reads and writes of shared values. All clients use one name, and then move on to the
// next. That keeps each history short enough for the checker.
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "tenure/errors.h"
#include "tests/sim/process.h"

namespace tenure::sim {

void Process::UseValue(Slot& slot) {
  const SharedValue value = slot.session.shared_value(all_.NextValueName());
  if (Chance(0.6)) return WriteValue(value);
  value.Get(absl::Seconds(5), IfAlive([this, asked = now()](absl::StatusOr<StoredValue> read) {
              if (!read.ok()) return;
              std::int64_t number = 0;
              if (read->revision != 0 && !absl::SimpleAtoi(read->bytes, &number))
                return scene_.Violated("values", absl::StrCat(read->name, " has ", read->bytes));
              scene_.marks.Visit("value read");
              all_.values_.Read(read->name, number, asked, now());
              seen_value_ = {read->name, number, read->revision};
            }));
}

void Process::WriteValue(const SharedValue& value) {
  WriteOptions options{.timeout = Random(absl::Milliseconds(20), absl::Seconds(5))};
  std::optional<std::int64_t> expected;
  if (Chance(0.5)) {
    if (seen_value_.name != value.name()) seen_value_ = {value.name()};
    options.if_revision = seen_value_.revision;
    expected = seen_value_.number;
  }
  if (Chance(0.5)) options.if_held = RandomHold();
  const auto number = static_cast<std::int64_t>(Chance(0.15) ? 0 : ++all_.last_id_);
  const checker::ValueHistory::Id write =
      all_.values_.Writing(value.name(), number, expected, now());
  auto done = IfAlive([this, write, number, name = value.name(),
                       held = options.if_held](const absl::StatusOr<Revision>& revision) {
    if (absl::IsAborted(revision.status())) {
      scene_.marks.Visit("value had another revision");
      return all_.values_.FoundOtherRevision(write, now());
    }
    if (KindOf(revision.status()) == ErrorKind::kUncertain)
      return scene_.marks.Visit("value written without an answer");
    if (!revision.ok()) {
      if (held.has_value() && absl::IsFailedPrecondition(revision.status()))
        scene_.marks.Visit("fenced write refused");
      return all_.values_.HadNoEffect(write);
    }
    all_.values_.Written(write, now());
    seen_value_ = {name, number, *revision};
    if (!held.has_value()) return scene_.marks.Visit("value written");
    if (held->name == kSemaphore) return scene_.Violated("values", "a permit has guarded a write");
    scene_.marks.Visit("fenced write done");
    if (number != 0) all_.values_.Fenced(held->name, held->token, *revision);
  });
  if (number != 0) return value.Set(absl::StrCat(number), std::move(options), std::move(done));
  value.Erase(std::move(options), [done = std::move(done)](const absl::Status& erased) mutable {
    done(erased.ok() ? absl::StatusOr<Revision>(0) : erased);
  });
}

// One of the last grants of any client, which may have ended. Or a permit.
std::optional<tenure::Hold> Process::RandomHold() {
  if (Chance(0.2)) {
    for (const Share* share : all_.Shares()) {
      if (share->permits > 0) return tenure::Hold{ObjectKind::kLock, kSemaphore, share->token};
    }
  }
  const std::deque<tenure::Hold>& grants = all_.last_grants_;
  if (grants.empty()) return std::nullopt;
  return grants[scene_.world.RandomBelow(grants.size())];
}

}  // namespace tenure::sim
