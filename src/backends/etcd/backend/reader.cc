#include "backends/etcd/backend/reader.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "absl/strings/match.h"
#include "backends/etcd/backend/session_opener.h"
#include "backends/etcd/rules/describe.h"
#include "backends/etcd/rules/retention.h"
#include "backends/etcd/schema/coding.h"
#include "backends/etcd/schema/txn.h"
#include "base/require.h"

namespace tenure::etcd {
namespace {

constexpr std::uint32_t kPageMax = 1000;
constexpr std::size_t kPageBytesMax = 1 << 20;  // of shared values
// A record can have 64 KiB, so this many keys stay below 32 MiB.
constexpr std::int64_t kKeysAtOnce = 500;
constexpr std::int64_t kKeysOnlyAtOnce = 10'000;

std::size_t PageSize(std::uint32_t limit) { return std::clamp<std::uint32_t>(limit, 1, kPageMax); }

// Adds `entry` to a page. False if the page is full.
template <typename T>
bool AddTo(std::vector<T>& page, bool& more, std::uint32_t limit, T entry) {
  more = page.size() == PageSize(limit);
  if (!more) page.push_back(std::move(entry));
  return !more;
}

void CountClaims(const KeySpace& keys, const std::vector<std::string>& leased,
                 SessionDescription& session) {
  for (const std::string& key : leased) {
    const std::optional<Name> name = keys.NameOf(key);
    const std::optional<ClaimId> id = ClaimIdOf(key);
    if (name.has_value() && id.has_value())
      ++(key == keys.Of(*name).Holder(*id) ? session.locks : session.waits);
  }
}

bool InUse(const Queue& queue) { return queue.AnyClaim() != nullptr || queue.delay().has_value(); }

}  // namespace

Task<absl::StatusOr<Reply>> Reader::Run(const Operation& operation, bool brief) {
  brief_ = brief;
  const absl::Status status = co_await Dispatch(operation);
  if (!status.ok()) co_return status;
  co_return std::move(reply_);
}

Task<absl::Status> Reader::Dispatch(const Operation& operation) {
  if (const auto* get = std::get_if<GetLock>(&operation))
    return Get({ObjectKind::kLock, get->name}, 0);
  if (const auto* get = std::get_if<GetElection>(&operation))
    return Get({ObjectKind::kElection, get->name}, get->after);
  if (const auto* get = std::get_if<GetOperation>(&operation))
    return Get({ObjectKind::kOperation, get->key, get->scope}, 0);
  if (const auto* list = std::get_if<ListLocks>(&operation))
    return ListNames({ObjectKind::kLock, list->prefix}, list->after, list->limit);
  if (const auto* list = std::get_if<ListElections>(&operation))
    return ListNames({ObjectKind::kElection, list->prefix}, list->after, list->limit);
  if (const auto* list = std::get_if<ListOperations>(&operation)) {
    if (!list->of_callers)
      return ListNames({ObjectKind::kOperation, "", list->scope}, list->after, list->limit);
    return List(ObjectKind::kOperation, context_.keys.ScopesFrom(list->scope + "/"), list->limit);
  }
  if (const auto* list = std::get_if<ListHolders>(&operation)) return List(list->query);
  if (const auto* read = std::get_if<ReadValues>(&operation)) return List(*read);
  if (const auto* list = std::get_if<ListSessions>(&operation)) return List(*list);
  Require(std::holds_alternative<GetStatus>(operation), "CheckOperation refuses the other reads");
  return Status();
}

Task<absl::StatusOr<TxnResponse>> Reader::ReadNow(std::vector<Op> reads) {
  Txn txn{.success = std::move(reads)};
  txn.success.push_back(Read({context_.keys.meta()}));
  absl::StatusOr<TxnResponse> response = co_await context_.client.Run(txn, retry_);
  if (!response.ok()) co_return response;
  const absl::StatusOr<Meta> meta = MetaOf(FirstKey(*response, txn.success.size() - 1));
  if (!meta.ok()) co_return meta.status();
  const OneCluster::Seen seen{response->header, context_.keys.meta(), meta->created};
  const absl::Status one = co_await context_.one_cluster.Check(seen, /*epoch=*/0, retry_);
  if (!one.ok()) co_return one;
  response->responses.pop_back();
  scales_ = {meta->base, context_.UnixMs()};
  clock_.Fill(scales_);
  reply_.revision = scales_.RevisionOf(response->header.revision);
  co_return response;
}

Task<absl::Status> Reader::Get(Name name, Revision after) {
  Queue queue(context_.keys.Of(name));
  std::vector<Op> reads = {Read(queue.keys().all())};
  if (queue.keys().has_tickets()) reads.push_back(Read(queue.keys().foreign()));
  const absl::StatusOr<TxnResponse> response = co_await ReadNow(std::move(reads));
  if (!response.ok()) co_return response.status();
  for (const OpResponse& each : response->responses) queue.SetAll(each.range.kvs);
  if (queue.record().has_value()) {
    const absl::Duration age_max =
        clock_.MayHaveExpired(queue) ? absl::Seconds(1) : absl::Minutes(1);
    const absl::Status read = co_await clock_.Read(age_max, retry_);
    read.IgnoreError();  // the record then counts as kept
    clock_.Fill(scales_);
  }
  if (name.kind == ObjectKind::kLock) reply_.result = DescribeLock(queue, scales_, /*whole=*/true);
  if (name.kind == ObjectKind::kOperation)
    reply_.result = DescribeOperation(queue, scales_, /*whole=*/true);
  if (name.kind == ObjectKind::kElection) {
    ElectionDescription election = DescribeElection(queue, scales_, /*whole=*/true);
    election.gap = after != 0;  // only observers get changes
    reply_.result = std::move(election);
  }
  co_return absl::OkStatus();
}

Task<absl::Status> Reader::Scan(KeyRange keys, bool keys_only, Visit visit) {
  Range range{.keys = std::move(keys),
              .limit = keys_only ? kKeysOnlyAtOnce : kKeysAtOnce,
              .keys_only = keys_only};
  std::optional<Queue> queue;
  for (bool more = true; more;) {
    const Txn txn{.success = {{range}}};
    absl::StatusOr<TxnResponse> response;
    if (range.revision == 0) {
      response = co_await ReadNow(txn.success);
    } else {
      response = co_await context_.client.Run(txn, retry_);
    }
    if (!response.ok()) co_return response.status();
    if (range.revision == 0) range.revision = response->header.revision;
    const RangeResponse& page = response->responses[0].range;
    for (const KeyValue& kv : page.kvs) {
      if (!queue.has_value() || !absl::StartsWith(kv.key, queue->keys().path())) {
        const std::optional<Name> name = context_.keys.NameOf(kv.key);
        if (!name.has_value()) continue;
        if (queue.has_value() && !visit(*queue)) co_return absl::OkStatus();
        queue.emplace(context_.keys.Of(*name));
      }
      queue->Set(kv);
    }
    more = page.more && !page.kvs.empty();
    if (more) range.keys.key = page.kvs.back().key + '\0';
  }
  if (queue.has_value()) visit(*queue);
  co_return absl::OkStatus();
}

Task<absl::Status> Reader::ListNames(const Name& start, std::string after, std::uint32_t limit) {
  KeyRange keys = context_.keys.NamesFrom(start);
  keys.key =
      std::max(keys.key, context_.keys.Of({start.kind, std::move(after), start.scope}).all().end);
  return List(start.kind, std::move(keys), limit);
}

Task<absl::Status> Reader::List(ObjectKind kind, KeyRange keys, std::uint32_t limit) {
  Visit visit;
  if (kind == ObjectKind::kLock) {
    visit = [this, limit, &page = reply_.result.emplace<LockList>()](const Queue& queue) {
      return !InUse(queue) ||
             AddTo(page.locks, page.more, limit, DescribeLock(queue, scales_, /*whole=*/false));
    };
  } else if (kind == ObjectKind::kElection) {
    visit = [this, limit, &page = reply_.result.emplace<ElectionList>()](const Queue& queue) {
      return !InUse(queue) || AddTo(page.elections, page.more, limit,
                                    DescribeElection(queue, scales_, /*whole=*/false));
    };
  } else {
    const absl::Status read = co_await clock_.Read(absl::Seconds(1), retry_);
    read.IgnoreError();  // all records then count as kept
    visit = [this, limit, &page = reply_.result.emplace<OperationList>()](const Queue& queue) {
      return LiveRecord(queue, scales_) == nullptr ||
             AddTo(page.operations, page.more, limit,
                   DescribeOperation(queue, scales_, /*whole=*/false));
    };
  }
  co_return co_await Scan(std::move(keys), /*keys_only=*/false, std::move(visit));
}

Task<absl::Status> Reader::List(const ReadValues& read) {
  const Name name{ObjectKind::kValue, read.name};
  KeyRange keys = context_.keys.Of(name).all();
  if (read.by_prefix) {
    keys = context_.keys.NamesFrom(name);
    keys.key = std::max(keys.key, context_.keys.Of({name.kind, read.after}).all().end);
  }
  ValueList& page = reply_.result.emplace<ValueList>();
  std::size_t bytes = 0;
  const Visit visit = [&](const Queue& queue) {
    if (!queue.value().has_value()) return true;
    page.more = bytes >= kPageBytesMax;
    const LockHolder value = DescribeHolder(queue, scales_);
    bytes += queue.name().name.size() + value.value.size() + value.label.size();
    return !page.more &&
           AddTo(page.values, page.more, read.limit,
                 StoredValue{queue.name().name, value.value, value.token, value.label});
  };
  co_return co_await Scan(std::move(keys), /*keys_only=*/false, visit);
}

Task<absl::Status> Reader::List(const HolderQuery& query) {
  const Name name{ObjectKind::kLock, query.name};
  KeyRange keys = query.by_prefix ? context_.keys.NamesFrom(name) : context_.keys.Of(name).held();
  keys.key = std::max(keys.key, context_.keys.Of({ObjectKind::kLock, query.after_lock}).path());
  HolderList& page = reply_.result.emplace<HolderList>();
  Visit visit = [&](const Queue& queue) {
    const bool resumed = queue.name().name == query.after_lock;
    for (const Claim* hold : queue.AllHolders()) {
      LockHolder holder = DescribeHold(*hold, scales_);
      // A lock appears once, even if it has got another exclusive holder since the last page.
      if (resumed && (hold->mode == LockMode::kExclusive || holder.token <= query.after_token))
        continue;
      const std::uint64_t seat = hold->seats.empty() ? 0 : hold->seats[0].first;
      if (!AddTo(page.holders, page.more, query.limit,
                 {queue.name().name, std::move(holder), seat}))
        return false;
    }
    return true;
  };
  const absl::Status scanned =
      co_await Scan(std::move(keys), /*keys_only=*/false, std::move(visit));
  page.revision = reply_.revision;
  co_return scanned;
}

// Only the list is of one revision. Each session's leases are asked for the rest.
Task<absl::Status> Reader::List(const ListSessions& list) {
  std::vector<Op> reads = {Read(context_.keys.sessions()), Read(context_.keys.lease_keys())};
  absl::StatusOr<TxnResponse> response = co_await ReadNow(std::move(reads));
  if (!response.ok()) co_return response.status();
  std::vector<KeyValue>& sessions = response->responses[0].range.kvs;
  std::erase_if(sessions, [&](const KeyValue& kv) {
    return !context_.keys.IsSession(kv.key) || scales_.RevisionOf(kv.create_revision) <= list.after;
  });
  std::ranges::sort(sessions, {}, &KeyValue::create_revision);
  SessionList& page = reply_.result.emplace<SessionList>();
  page.more = sessions.size() > PageSize(list.limit);
  if (page.more) sessions.resize(PageSize(list.limit));
  for (const KeyValue& kv : sessions) {
    const SessionInfo info = SessionInfoOf(kv.value);
    const std::int64_t ttl_s = std::clamp<std::int64_t>(info.ttl_s, 0, kClockLeaseS);
    SessionDescription& session = page.sessions.emplace_back(
        SessionDescription{scales_.RevisionOf(kv.create_revision), info.label, ttl_s * kSecondNs});
    std::vector<LeaseId> leases = {kv.lease};
    const KeyRange further = context_.keys.LeaseKeys(context_.keys.InstanceOfSession(kv.key));
    for (const KeyValue& marker : response->responses[1].range.kvs) {
      if (marker.key.starts_with(further.key)) leases.push_back(marker.lease);
    }
    for (const LeaseId id : leases) {
      const absl::StatusOr<LeaseResponse> lease = co_await context_.client.AskLease(
          Method::kLeaseTimeToLive, id, retry_, /*with_keys=*/true);
      if (absl::IsNotFound(lease.status())) continue;
      if (!lease.ok()) co_return lease.status();
      if (id == kv.lease)
        session.expires_in_ns = std::clamp<std::int64_t>(lease->ttl_s, 0, ttl_s) * kSecondNs;
      CountClaims(context_.keys, lease->keys, session);
    }
  }
  co_return absl::OkStatus();
}

Task<absl::Status> Reader::Status() {
  std::vector<Op> reads;
  if (!brief_) reads.push_back(ReadKeys(context_.keys.sessions()));
  const absl::StatusOr<TxnResponse> response = co_await ReadNow(std::move(reads));
  if (!response.ok()) co_return response.status();
  ClusterStatus& status = reply_.result.emplace<ClusterStatus>();
  if (!brief_) {
    for (const KeyValue& kv : response->responses[0].range.kvs)
      status.sessions += context_.keys.IsSession(kv.key);
    Visit count = [&status](const Queue& queue) {
      status.locks += InUse(queue);
      return true;
    };
    const absl::Status counted = co_await Scan(context_.keys.NamesFrom({ObjectKind::kLock, ""}),
                                               /*keys_only=*/true, std::move(count));
    if (!counted.ok()) co_return counted;
  }
  const absl::StatusOr<MemberListResponse> members = co_await context_.client.ListMembers(retry_);
  // Since etcd 3.5, only the user root may ask for this.
  const absl::StatusOr<StatusResponse> own = co_await context_.client.AskStatus(retry_);
  DescribeEtcd(response->header, members.value_or(MemberListResponse()),
               own.value_or(StatusResponse()), status);
  status.cluster.low = scales_.base;
  status.revision = reply_.revision;
  co_return absl::OkStatus();
}

}  // namespace tenure::etcd
