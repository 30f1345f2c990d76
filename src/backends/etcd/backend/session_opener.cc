#include "backends/etcd/backend/session_opener.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "backends/etcd/rules/checks.h"
#include "backends/etcd/schema/coding.h"
#include "backends/etcd/schema/txn.h"
#include "tenure/own_backend.h"

namespace tenure::etcd {

absl::StatusOr<Meta> MetaOf(const KeyValue* kv) {
  if (kv == nullptr) return Meta();
  const auto meta = ValueOf<Meta>(*kv);
  if (meta.format == kFormat) return meta;
  return absl::UnimplementedError(absl::StrCat("the key ", kv->key, " has format ", meta.format,
                                               ", and this Tenure knows only format ", kFormat,
                                               ": upgrade this client, or choose another prefix"));
}

Task<absl::StatusOr<TxnResponse>> SessionOpener::ReadMeta(RetryState& retry) {
  const std::string key = context_.keys.meta();
  absl::StatusOr<TxnResponse> response =
      co_await context_.client.Run({.success = {Read({key})}}, retry);
  if (!response.ok() || FirstKey(*response, 0) != nullptr) co_return response;
  // This key stays for good, so it must not get into a stranger's etcd.
  const OneCluster::Seen seen{response->header, key};
  const absl::Status one = co_await context_.one_cluster.Check(seen, /*epoch=*/0, retry);
  if (!one.ok()) co_return one;
  Meta meta{.format = kFormat};
  if (!context_.etcd_tokens) {
    // Tokens go on from the wall clock, as those of a new Tenure cluster do.
    const absl::StatusOr<Revision> first = FirstTokenAt(context_.wall_clock());
    if (!first.ok()) co_return first.status();
    meta.base = *first - std::min(*first - 1, static_cast<Revision>(response->header.revision));
  }
  const Txn create{{Absent(key)}, {Write(key, Encode(meta)), Read({key})}, {Read({key})}};
  response = co_await context_.client.Run(create, retry);
  if (response.ok() && response->succeeded) response->responses.erase(response->responses.begin());
  co_return response;
}

// `seen` is the highest token that this client knew to be possible before it read `meta` at
// `revision`.
absl::Status SessionOpener::Admit(const Meta& meta, EtcdRevision revision, Revision seen) {
  if (context_.etcd_tokens && meta.base != 0) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the first session under the prefix '", context_.keys.prefix(),
        "' chose tokens from the wall clock: ", "leave out tokens=etcd, or choose another prefix"));
  }
  const Revision now = meta.base + static_cast<Revision>(revision);
  if (now < seen) {
    return absl::FailedPreconditionError(absl::StrCat(
        "etcd has gone back from revision ", seen, " to ", now, ", so tokens would repeat: ",
        meta.base == 0 ? "with tokens=etcd, a restore must raise etcd's revision"
                       : "after a restore, delete the key " + context_.keys.meta(),
        " (docs/operate/etcd_operating.md)"));
  }
  if (!IsSameMeta(std::exchange(meta_, meta), meta)) context_.client.ResetRevision(revision);
  return absl::OkStatus();
}

Task<absl::StatusOr<OpenedSession>> SessionOpener::Open(const InstanceKey& key,
                                                        const OpenSession& open,
                                                        RetryState& retry) {
  const Revision seen =
      meta_.format == 0 ? 0 : meta_.base + static_cast<Revision>(context_.client.revision());
  const absl::StatusOr<TxnResponse> read = co_await ReadMeta(retry);
  if (!read.ok()) co_return read.status();
  const absl::StatusOr<Meta> meta = MetaOf(FirstKey(*read, 0));
  if (!meta.ok()) co_return meta.status();
  if (absl::Status admitted = Admit(*meta, read->header.revision, seen); !admitted.ok())
    co_return admitted;

  const absl::StatusOr<LeaseResponse> lease =
      co_await context_.client.GrantLease(std::min(CeilSeconds(open.ttl_ns), kTtlMaxS), retry);
  if (!lease.ok()) co_return lease.status();
  const std::string instance = InstanceOf(key);
  const std::string own = context_.keys.Session(instance);
  const std::string value = FloorBytes(0) + Encode(SessionInfo{open.label, lease->ttl_s});
  const Txn create{{Absent(own), CreatedAt(context_.keys.meta(), meta->created)},
                   {Write(own, value, lease->id), Read({own})},
                   {Read({own})}};
  const absl::StatusOr<TxnResponse> created = co_await context_.client.Run(create, retry);
  if (!created.ok() && !absl::IsNotFound(created.status())) co_return created.status();
  const KeyValue* const stored =
      created.ok() ? FirstKey(*created, created->responses.size() - 1) : nullptr;
  if (stored == nullptr)
    co_return absl::UnavailableError(
        "etcd's data changed, or the new lease expired, while the session was opened");
  // After an error, the key ends with its lease.
  const OneCluster::Seen written{created->header, own, stored->create_revision};
  const absl::Status one = co_await one_cluster_.Check(
      written, meta->base + static_cast<Revision>(meta->created), retry);
  if (!one.ok()) co_return one;

  OpenedSession opened{{meta->base + static_cast<Revision>(stored->create_revision), instance,
                        open.label, stored->lease},
                       *meta};
  opened.ttl_s = SessionInfoOf(stored->value).ttl_s;
  // Not the term in the grant's answer, which the member reads later.
  opened.term = stored->lease == lease->id ? read->header.raft_term : 0;
  opened.revision = created->header.revision;
  co_return opened;
}

}  // namespace tenure::etcd
