// Fuzzes what the backend over etcd parses: its URI, keys, etcd's responses and stored values.
#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "backends/etcd/rules/describe.h"
#include "backends/etcd/rules/retention.h"
#include "backends/etcd/schema/coding.h"
#include "backends/etcd/schema/key_space.h"
#include "backends/etcd/uri.h"
#include "tests/fuzz/target.h"

namespace tenure::fuzz {
namespace {

using etcd::ClaimId;
using etcd::KeyRange;
using etcd::KeySpace;
using etcd::Name;
using etcd::NameKeys;

// ---- URIs

std::vector<std::string> EtcdUriSeeds() {
  return {"etcd://a:1, b:2/app/", "etcd://[::1]:2379?tokens=etcd&require_tls=true",
          "etcd://h:1/p?tls_cert=c&tls_key=k&tls_ca=a&user=u&password_file=f", "etcd://u:p@h:1"};
}

void ReadEtcdUri(absl::string_view text) {
  const absl::StatusOr<etcd::EtcdUri> uri = etcd::ParseEtcdUri(text);
  if (!uri.ok()) return Require(absl::IsInvalidArgument(uri.status()), "a bad URI is invalid");
  const auto back = etcd::ParseEtcdUri(
      absl::StrCat("etcd://", absl::StrJoin(uri->endpoints, ","), ",/", uri->options.prefix, "?"));
  Require(
      back.ok() && back->endpoints == uri->endpoints && back->options.prefix == uri->options.prefix,
      "endpoints and prefix round-trip");
}

// ---- Keys

bool IsIn(const KeyRange& range, const std::string& key) {
  return range.key <= key && key < range.end;
}

// The lines are: the prefix, two names and two scopes. The first name is also read as a key.
std::vector<std::string> EtcdKeySeeds() {
  return {"app/\na\na/b\ns\ns!",
          "\na!\na\"\n\n ",
          "\xff\n\xff\n\xff\xff\n\xff",
          "p/\n__tenure/lock/a\"20b!h/ab.17",
          "p/\n__tenure/operation/s\"00!k!o",
          "p/\n__tenure/election/\"41\"+1 !w/ab.017",
          "p/\na/b/tenure.lock.ab.17\na",
          "p/\na/tenure.election.ab.+1\na",
          "p/\na/694d77aa9e38260f\na"};
}

// Each key has one spelling. Otherwise a rule would compare or delete another key than it has read.
void CheckAnyKey(const KeySpace& keys, const std::string& key) {
  if (const std::optional<Name> name = keys.NameOf(key))
    Require(IsIn(keys.Of(*name).all(), key), "a key lies among the keys of its name");
  if (const auto ticket = keys.TicketOf(key))
    Require(keys.Of(ticket->first).Ticket(ticket->second) == key, "a ticket has one spelling");
  if (const std::optional<ClaimId> id = etcd::ClaimIdOf(key)) {
    Require(absl::EndsWith(key, absl::StrCat(id->instance, ".", id->slot)),
            "an id has one spelling");
  }
  Require(!keys.IsSession(key) || IsIn(keys.sessions(), key), "a session lies among the sessions");
}

void CheckKeysOfName(const KeySpace& keys, const Name& name, const ClaimId& id) {
  const NameKeys own = keys.Of(name);
  for (const std::string& key : {own.Chosen(id), own.Holder(id), own.Waiter(id)})
    Require(keys.NameOf(key) == name && etcd::ClaimIdOf(key) == id, "a claim's key round-trips");
  for (const std::string& key :
       {own.broken(), own.Chosen(id), own.delay(), own.Holder(id), own.record(), own.Waiter(id)}) {
    const bool holds = key == own.Chosen(id) || key == own.delay() || key == own.Holder(id);
    Require(IsIn(own.all(), key) && IsIn(own.held(), key) == holds &&
                IsIn(own.waiters(), key) == (key == own.Waiter(id)),
            "each range of a name has its keys only");
    Require(!keys.TicketOf(key).has_value(), "a name's own key is no ticket");
  }
  if (!own.has_tickets() || absl::StartsWith(name.name + "/", etcd::kOwnFolder)) return;
  const std::string ticket = own.Ticket(id);
  Require(keys.TicketOf(ticket) == std::pair(name, id), "a ticket round-trips");
  Require(!keys.NameOf(ticket).has_value() && !IsIn(own.foreign(), ticket),
          "a ticket is neither a name's own key nor foreign");
}

void CheckOrderOfNames(const KeySpace& keys, const Name& a, const Name& b) {
  const NameKeys first = keys.Of(a), second = keys.Of(b);
  Require((a < b) == (first.all().end <= second.all().key), "keys are sorted like their names");
  Require(IsIn(keys.NamesFrom(a), second.record()) ==
              (a.scope == b.scope && absl::StartsWith(b.name, a.name)),
          "the range of a prefix has the names that begin with it");
}

void CheckOrderOfNumbers(const KeySpace& keys, const std::string& instance, std::uint64_t a,
                         std::uint64_t b) {
  Require(etcd::FloorOf(etcd::FloorBytes(a)) == a, "a floor round-trips");
  Require((etcd::FloorBytes(a) < etcd::FloorBytes(b)) == (a < b), "floors are sorted");
  Require(IsIn(keys.Receipts(instance, 0, a), keys.Receipt({instance, b})) == (b <= a),
          "receipts are sorted");
  const std::string notice = keys.NoticeOf({instance, a}, static_cast<std::uint32_t>(b));
  Require(IsIn(keys.SessionAndNotices(instance), notice) && !keys.IsSession(notice),
          "a notice lies with its session");
  const auto now_s = static_cast<std::int64_t>(a / 2), expires_s = static_cast<std::int64_t>(b / 2);
  Require(IsIn(keys.ExpiriesThrough(now_s),
               keys.Expiry(expires_s, {ObjectKind::kOperation, "k"})) == (expires_s <= now_s),
          "expiries are sorted");
}

void ReadEtcdKeys(absl::string_view input) {
  std::vector<std::string> lines = absl::StrSplit(input, absl::MaxSplits('\n', 4));
  lines.resize(5);
  const KeySpace keys(lines[0]);
  const std::string key = lines[0] + lines[1];
  CheckAnyKey(keys, key);
  const NameKeys lock = keys.Of({ObjectKind::kLock, lines[2]});
  Require(!lock.IsForeign(key) || IsIn(lock.foreign(), key), "a foreign key lies in its range");

  const ClaimId id{"0123456789abcdef01234567", 0, etcd::FloorOf(lines[1])};
  CheckOrderOfNumbers(keys, id.instance, id.sequence, etcd::FloorOf(lines[2]));
  for (const ObjectKind kind : {ObjectKind::kLock, ObjectKind::kElection, ObjectKind::kOperation}) {
    const bool scoped = kind == ObjectKind::kOperation;
    const Name a{kind, lines[1], scoped ? lines[3] : ""}, b{kind, lines[2], scoped ? lines[4] : ""};
    CheckKeysOfName(keys, a, id);
    CheckOrderOfNames(keys, a, b);
    CheckOrderOfNames(keys, b, a);
  }
}

// ---- Responses and values

std::vector<std::string> EtcdMessageSeeds() {
  constexpr std::int64_t kMax = std::numeric_limits<std::int64_t>::max();
  const etcd::Header header{1, 2, 3, 4};
  const etcd::KeyValue kv{"key", 5, 6, 2, "value", kMax};
  const etcd::Claim claim{.id = {"ab", 7, 3},
                          .session = 3,
                          .label = "l",
                          .mode = LockMode::kPermits,
                          .seats = {{0, 2}, {300, 1}},
                          .operation = {ObjectKind::kOperation, "k", "s"}};
  return {etcd::Encode(etcd::TxnResponse{header, true, {{{{kv, kv}, true}}, {}}}),
          etcd::Encode(etcd::LeaseResponse{header, 9, -1, {"a", "b"}}),
          etcd::Encode(etcd::WatchResponse{1, true, true, 4, "why", {{true, kv}, {false, kv}}}),
          etcd::Encode(etcd::MemberListResponse{{{2, "e0", {"http://h:1"}, true}}}),
          etcd::Encode(etcd::StatusResponse{header, "3.4.23", 2, 8, 7, {"NOSPACE"}}),
          etcd::Encode(claim),
          etcd::Encode(etcd::Notice{{}, claim.operation, claim, 5, "by", true}),
          etcd::Encode(etcd::Record{{}, "print", 2, "point", true, true, "out", 60, kMax, true}),
          etcd::Encode(etcd::ClockState{{}, 9, kMax, etcd::kClockLeaseS}),
          etcd::FloorBytes(300) + etcd::Encode(etcd::SessionInfo{"label", 10})};
}

template <typename T>
T ParseAndRoundTrip(absl::string_view bytes) {
  T parsed = etcd::Parse<T>(bytes).value_or(T());
  const std::string encoded = etcd::Encode(parsed);
  const std::optional<T> back = etcd::Parse<T>(encoded);
  Require(back.has_value() && etcd::Encode(*back) == encoded, "a message round-trips");
  return parsed;
}

template <typename... Messages>
void RoundTripEach(absl::string_view bytes) {
  (ParseAndRoundTrip<Messages>(bytes), ...);
}

void ReadEtcdMessages(absl::string_view bytes) {
  RoundTripEach<etcd::TxnResponse, etcd::LeaseResponse, etcd::WatchResponse,
                etcd::AuthenticateResponse, etcd::Meta, Name, etcd::Claim, etcd::Delay,
                etcd::LastBreak, etcd::Notice, etcd::Record, etcd::SessionInfo>(bytes);
  (void)etcd::FloorOf(bytes);
  (void)etcd::SessionInfoOf(bytes);

  const auto own = ParseAndRoundTrip<etcd::StatusResponse>(bytes);
  ClusterStatus status;
  etcd::DescribeEtcd(own.header, ParseAndRoundTrip<etcd::MemberListResponse>(bytes), own, status);

  ParseAndRoundTrip<etcd::ClockState>(bytes);
  const auto clock = etcd::ValueOf<etcd::ClockState>({.value = std::string(bytes)});
  for (const std::int64_t remaining_s : {std::int64_t{1}, etcd::kClockLeaseS, clock.clock_lease}) {
    const std::optional<etcd::ClockState> later = etcd::AdvanceClock(clock, remaining_s);
    Require(!later.has_value() || later->time_s >= clock.time_s, "the clock never goes back");
  }
}

}  // namespace

const Target kEtcdUris = {"etcd_uris", EtcdUriSeeds, ReadEtcdUri};
const Target kEtcdKeys = {"etcd_keys", EtcdKeySeeds, ReadEtcdKeys};
const Target kEtcdMessages = {"etcd_messages", EtcdMessageSeeds, ReadEtcdMessages};

}  // namespace tenure::fuzz
