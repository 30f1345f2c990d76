#include "backends/etcd/backend/other_session.h"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "backends/etcd/backend/session_opener.h"
#include "backends/etcd/rules/decision.h"
#include "backends/etcd/schema/txn.h"
#include "tenure/reply_bytes.h"

namespace tenure::etcd {

Task<absl::StatusOr<Reply>> RunForOtherSession(Context& context, Call& call) {
  const Command& command = call.command();
  const ClaimId id{InstanceOf(command.key), command.sequence};
  const Txn read{.success = {Read({context.keys.meta()}), Read(context.keys.sessions()),
                             Read({context.keys.Receipt(id)}),
                             Read(context.keys.LeaseKeys(id.instance))}};
  const absl::StatusOr<TxnResponse> response = co_await context.client.Run(read, call.retry());
  if (!response.ok()) co_return response.status();
  const absl::StatusOr<Meta> meta = MetaOf(FirstKey(*response, 0));
  if (!meta.ok()) co_return meta.status();
  const Scales scales{meta->base};
  const std::vector<KeyValue>& all = response->responses[1].range.kvs;
  const auto session = std::ranges::find_if(all, [&](const KeyValue& kv) {
    return scales.RevisionOf(kv.create_revision) == command.session &&
           context.keys.IsSession(kv.key);
  });
  if (session == all.end())
    co_return Refusal(ReplyCode::kSessionEnded, "session ", command.session,
                      " has ended, or never was");
  if (session->key != context.keys.Session(id.instance))
    co_return Refusal(ReplyCode::kWrongKey, "session ", command.session,
                      " belongs to another instance");

  if (std::holds_alternative<CloseSession>(command.operation)) {
    std::vector<KeyValue> leased = response->responses[3].range.kvs;
    leased.insert(leased.begin(), *session);
    for (const KeyValue& kv : leased) {
      const absl::StatusOr<LeaseResponse> revoked =
          co_await context.client.AskLease(Method::kLeaseRevoke, kv.lease, call.retry());
      if (!revoked.ok() && !absl::IsNotFound(revoked.status())) co_return revoked.status();
    }
    Reply reply;
    reply.result = SessionClosed{};
    co_return reply;
  }
  if (const KeyValue* const receipt = FirstKey(*response, 2)) {
    absl::StatusOr<Reply> reply = ReplyFromBytes(receipt->value);
    if (reply.ok())
      co_return Stamped(*std::move(reply), scales.RevisionOf(receipt->create_revision));
  }
  co_return Refusal(ReplyCode::kInvalid, "on etcd, only the client that opened session ",
                    command.session, " can use it");
}

}  // namespace tenure::etcd
