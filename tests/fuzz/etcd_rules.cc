// Fuzzes the rules of the backend over etcd with any keys and values. A user with write access to
// the prefix can put them there.
//
// The input's first byte chooses the commands: see RunEtcdRules. Each line after it is one write: a
// byte that chooses its place, the rest of its key, and "=" with a value. Without "=" it is a
// deletion. Revisions come from etcd, so they are in order.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "backends/etcd/rules/changes.h"
#include "backends/etcd/rules/describe.h"
#include "backends/etcd/rules/holds.h"
#include "backends/etcd/rules/retention.h"
#include "backends/etcd/rules/waits.h"
#include "backends/etcd/schema/coding.h"
#include "backends/etcd/schema/txn.h"
#include "tests/fuzz/target.h"

namespace tenure::fuzz {
namespace {

using etcd::Claim;
using etcd::Decision;
using etcd::EtcdRevision;
using etcd::Facts;
using etcd::KeyValue;
using etcd::Name;
using etcd::Queue;

// A line ends with two bytes, so that a value can have either.
constexpr char kLineEnd[] = ";\n";
constexpr std::size_t kWritesMax = 16;
constexpr etcd::Scales kScales{
    .base = 1000, .unix_ms = 1'700'000'000'000, .clock_min_s = 100, .clock_max_s = 102};

// The places, by their byte: '0' to '3' are the paths of these names, '4' to '7' their folders, and
// '8' is the folder of the sessions.
std::vector<Name> FuzzedNames() {
  return {{ObjectKind::kLock, "a"},
          {ObjectKind::kLock, "a/b"},
          {ObjectKind::kElection, "e"},
          {ObjectKind::kOperation, "k", "s"}};
}

template <typename T>
std::string LineOf(absl::string_view key, const T& value) {
  return absl::StrCat(key, "=", etcd::Encode(value), kLineEnd);
}

// The caller's requests have the id "me.1". `n` is the value of most numbers.
void AddRuleSeeds(std::int64_t n, std::vector<std::string>& seeds) {
  const auto u = static_cast<std::uint64_t>(n);
  const Claim plain{.session = 7, .owner = "o", .delay_ns = n, .since_unix_ms = n, .more_holds = u};
  const Claim reader{.session = 8, .mode = LockMode::kShared, .part = 1, .parts = 2, .fence = u};
  const Claim seated{.mode = LockMode::kPermits, .permits = u, .total = 4, .seats = {{u, u}}};
  Claim attempt{.operation = FuzzedNames()[3], .lock = "a", .attempt_ns = n, .ends_unix_ms = n};
  etcd::Record record{.fingerprint = "f", .attempts = u, .retention_s = n, .expires_s = n};
  seeds.push_back(LineOf("0h/me.1", plain) + LineOf("0d", etcd::Delay{{}, n, n}) +
                  "4tenure.lock.me.1=v;\n0h/me.1;\n4tenure.lock.me.1;\n" +
                  LineOf("8me/1.0", etcd::Notice{.hold = plain, .token = u, .broken = true}));
  seeds.push_back(LineOf("0h/x.1", reader) + LineOf("0w/me.1", reader) + LineOf("1w/me.1", plain) +
                  LineOf("0b", etcd::LastBreak{.token = u, .at_unix_ms = n}));
  seeds.push_back(LineOf("0h/x.1", seated) + LineOf("0h/me.2", seated) + LineOf("0w/me.1", seated));
  seeds.push_back(LineOf("2h/me.2", plain) + LineOf("2w/x.1", plain) + "6tenure.election.me.2=v");
  seeds.push_back("47a=go;\n" + LineOf("0c/me.1", plain) + "4tenure.lock.me.1=;\n47a");
  seeds.push_back(LineOf("3h/me.1", attempt) + LineOf("0h/me.1", attempt) + LineOf("3o", record));
  attempt.overdue = record.settled = true;
  seeds.push_back(LineOf("3h/x.1", attempt) + LineOf("3w/me.1", plain) + LineOf("3o", record));
  record.done = true;
  seeds.push_back(LineOf("3o", record));
}

std::vector<std::string> EtcdRuleSeeds() {
  std::vector<std::string> seeds;
  for (const std::int64_t n :
       {std::int64_t{0}, std::int64_t{2}, std::int64_t{-1},
        std::numeric_limits<std::int64_t>::min(), std::numeric_limits<std::int64_t>::max()})
    AddRuleSeeds(n, seeds);
  for (std::size_t i = 0; i < seeds.size(); ++i) seeds[i].insert(0, 1, "01234"[i % 5]);
  return seeds;
}

// An etcd with the writes of one input.
class FuzzedStore {
 public:
  explicit FuzzedStore(absl::string_view input) {
    for (const Name& name : FuzzedNames()) queues_.emplace_back(keys_.Of(name));
    for (const absl::string_view line : absl::StrSplit(input, kLineEnd, absl::SkipEmpty())) {
      if (events_.size() < kWritesMax) Apply(line);
    }
    for (const auto& [key, kv] : present_) {
      if (absl::StartsWith(key, keys_.sessions().key))
        notices_.push_back(etcd::ValueOf<etcd::Notice>(kv));
    }
  }

  const etcd::KeySpace& keys() const { return keys_; }
  const std::vector<etcd::Event>& events() const { return events_; }
  const std::vector<Queue>& queues() const { return queues_; }
  const std::vector<etcd::Notice>& notices() const { return notices_; }
  // Commands for the other names are left out, because they would be the same for all inputs.
  bool IsWritten(const Name& name) const { return written_.contains(name); }

  std::vector<const Queue*> QueuesOf(const std::vector<Name>& names) const {
    std::vector<const Queue*> found;
    for (const Name& name : names) {
      found.push_back(&*std::find_if(queues_.begin(), queues_.end(),
                                     [&](const Queue& queue) { return queue.name() == name; }));
    }
    return found;
  }

  etcd::OpResponse Read(const etcd::Range& range) const {
    std::map<std::string, KeyValue> found;
    for (const auto& [deleted, kv] : events_) {
      if (kv.mod_revision > range.revision || !Has(range.keys, kv.key)) continue;
      found.erase(kv.key);
      if (!deleted && kv.mod_revision >= range.min_mod_revision) found[kv.key] = kv;
    }
    etcd::OpResponse response;
    for (const auto& [key, kv] : found) response.range.kvs.push_back(kv);
    return response;
  }

 private:
  static bool Has(const etcd::KeyRange& range, const std::string& key) {
    return key == range.key || (range.key < key && key < range.end);
  }

  std::string Place(unsigned char byte) const {
    if (byte == '8') return keys_.sessions().key;
    const etcd::NameKeys& keys = queues_[byte % 4].keys();
    return (byte & 4) == 0 ? keys.path() : keys.folder();
  }

  void Apply(absl::string_view line) {
    const std::pair<std::string, std::string> text =
        absl::StrSplit(line.substr(1), absl::MaxSplits('=', 1));
    const bool deleted = !absl::StrContains(line.substr(1), '=');
    const std::string key = Place(static_cast<unsigned char>(line[0])) + text.first;
    // Two writes share a revision, as a holder and its ticket do.
    const auto revision = static_cast<EtcdRevision>(2 + events_.size() / 2);
    KeyValue& kv = present_.try_emplace(key, KeyValue{key, revision}).first->second;
    kv.mod_revision = revision;
    kv.value = text.second;
    kv.lease = line[0] & 0x40;
    events_.push_back({deleted, kv});
    for (Queue& queue : queues_) {
      const bool foreign = queue.keys().has_tickets() && Has(queue.keys().foreign(), key);
      if (!foreign && !Has(queue.keys().all(), key)) continue;
      deleted ? queue.Erase(key) : queue.Set(kv);
      written_.insert(queue.name());
    }
    if (deleted) present_.erase(key);
  }

  const etcd::KeySpace keys_{"p/"};
  std::map<std::string, KeyValue> present_;
  std::vector<etcd::Event> events_;
  std::vector<Queue> queues_;
  std::vector<etcd::Notice> notices_;
  std::set<Name> written_;
};

void CheckTxn(const etcd::Txn& txn) {
  std::set<std::string> written;
  for (const etcd::Op& op : txn.success) {
    const auto* const put = std::get_if<etcd::Put>(&op.request);
    const auto* const erase = std::get_if<etcd::Delete>(&op.request);
    if (put == nullptr && erase == nullptr) continue;
    const std::string& key = put != nullptr ? put->key : erase->keys.key;
    Require(absl::StartsWith(key, "p/"), "a rule writes only under the prefix");
    Require(written.insert(key).second, "a Txn writes no key twice, which etcd would refuse");
  }
}

void CheckRequestDecision(const etcd::Request& request, const Facts& facts,
                          const Decision& decision) {
  CheckTxn(decision.txn);
  if (!etcd::IsGrant(decision.reply) || decision.txn.success.empty() || request.reentrant) return;
  for (std::size_t i = 0; i < request.claims.size(); ++i) {
    Require(request.claims[i].mode != LockMode::kExclusive || facts.queues[i]->holders().empty(),
            "an exclusive grant has no holder beside it");
  }
}

void DecideRequests(const FuzzedStore& store, Facts facts, std::int64_t wait_ns) {
  const auto lock = [&](LockMode mode, std::uint64_t permits, bool reentrant) {
    return AcquireLock{"a", wait_ns, "v", mode, permits, 2 * permits, 0, "o", reentrant};
  };
  const auto begin = [&](const char* with) { return Begin{"s", "k", "f", 5, 5, wait_ns, with}; };
  for (const Operation& operation : std::vector<Operation>{
           lock(LockMode::kExclusive, 0, false), lock(LockMode::kExclusive, 0, true),
           lock(LockMode::kShared, 0, true), lock(LockMode::kPermits, 2, false),
           AcquireAll{{{"a", LockMode::kShared}, {"a/b"}}, wait_ns, "", "", false, 5},
           Campaign{"e", wait_ns}, begin(""), begin("a"), AwaitOperation{"s", "k", wait_ns}}) {
    Command command;
    command.sequence = 1;
    command.operation = operation;
    etcd::Request request = etcd::RequestOf(command, facts.caller).value();
    request.id.slot = 1;
    for (etcd::Claim& claim : request.claims) claim.id = request.id;
    facts.queues = store.QueuesOf(request.names);
    if (!store.IsWritten(request.names[0]) && !store.IsWritten(request.names.back())) continue;
    CheckRequestDecision(request, facts, etcd::Arrive(request, facts));
    CheckTxn(etcd::Advance(request, /*expired=*/wait_ns == 0, store.notices(), facts).txn);
    CheckTxn(etcd::Cancel(request.id, /*queued=*/wait_ns != 0, facts).txn);
  }
}

void DecideChanges(const FuzzedStore& store, Facts facts, Revision token) {
  for (const Operation& operation : std::vector<Operation>{
           ReleaseLock{"a", token}, Downgrade{"a", token}, Proclaim{"e", token, "v"},
           Resign{"e", token}, HandOver{"e", token, 7, 1}, Checkpoint{"s", "k", token, "p"},
           Extend{"s", "k", token}, FinishAttempt{"s", "k", token}, Forget{"s", "k"},
           BreakLock{ObjectKind::kLock, "", "a", token},
           BreakLock{ObjectKind::kOperation, "s", "k", token}}) {
    facts.queues = store.QueuesOf({etcd::NameOfChange(operation).value()});
    if (store.IsWritten(facts.queues[0]->name())) CheckTxn(etcd::Decide(operation, facts).txn);
  }
  CheckTxn(etcd::MarkOverdue(token, facts).txn);
}

void DescribeAndSweep(const FuzzedStore& store) {
  for (const Queue& queue : store.queues()) {
    (void)etcd::DescribeLock(queue, kScales, /*whole=*/true);
    (void)etcd::DescribeElection(queue, kScales, /*whole=*/true);
    (void)etcd::DescribeOperation(queue, kScales, /*whole=*/true);
  }
  const Queue& operation = store.queues().back();
  for (const std::int64_t expires_s :
       {std::int64_t{1}, operation.record().value_or(etcd::Record()).expires_s}) {
    const KeyValue entry{store.keys().Expiry(expires_s, operation.name())};
    CheckTxn(etcd::Sweep(store.keys(), kScales, entry, operation));
  }
}

void FindChanges(const FuzzedStore& store, const etcd::Subject& subject) {
  const etcd::ChangeFinder finder(store.keys(), subject, store.events());
  std::vector<etcd::OpResponse> results;
  for (const etcd::Op& read : finder.reads())
    results.push_back(store.Read(std::get<etcd::Range>(read.request)));
  Revision last = 0;
  for (const Change& change : finder.Find(results, kScales))
    Require(std::exchange(last, change.revision) <= change.revision, "changes are in order");
}

void RunEtcdRules(absl::string_view input) {
  if (input.empty()) return;
  const bool waits = (input[0] & 1) != 0, later = (input[0] & 2) != 0, fresh = (input[0] & 4) == 0;
  const FuzzedStore store(input.substr(1));
  const etcd::Caller caller{7, "me", "label", 64};
  const Facts facts{store.keys(), caller, kScales, {}, fresh};
  DecideRequests(store, facts, waits ? kWaitForever : 0);
  // The token is that of the first two writes, or of the next two.
  DecideChanges(store, facts, kScales.RevisionOf(later ? 3 : 2));
  DescribeAndSweep(store);
  const std::vector<Name> names = FuzzedNames();
  for (const etcd::Subject& subject : {etcd::Subject{names[0]}, {names[0], true}, {names[2]}})
    FindChanges(store, subject);
}

}  // namespace

const Target kEtcdRules = {"etcd_rules", EtcdRuleSeeds, RunEtcdRules};

}  // namespace tenure::fuzz
