#include "backends/etcd/rules/request.h"

#include <utility>
#include <variant>

namespace tenure::etcd {

std::optional<Request> RequestOf(const Command& command, const Caller& caller) {
  Request request{.id = {caller.instance, command.sequence}};
  const auto add = [&](Name name, const auto& asked) -> Claim& {
    request.wait_ns = asked.wait_ns;
    request.names.push_back(std::move(name));
    return request.claims.emplace_back(Claim{
        .id = request.id, .session = caller.session, .label = caller.label, .value = asked.value});
  };
  if (const auto* one = std::get_if<AcquireLock>(&command.operation)) {
    Claim& claim = add({ObjectKind::kLock, one->name}, *one);
    claim.owner = one->owner;
    claim.mode = one->mode;
    claim.permits = one->permits;
    claim.total = one->total;
    claim.delay_ns = one->delay_ns;
    request.reentrant = one->reentrant;
  } else if (const auto* all = std::get_if<AcquireAll>(&command.operation)) {
    for (const LockInSet& lock : all->locks) {
      Claim& claim = add({ObjectKind::kLock, lock.name}, *all);
      claim.owner = all->owner;
      claim.mode = lock.mode;
      claim.delay_ns = lock.mode == LockMode::kExclusive ? all->delay_ns : 0;
      claim.part = static_cast<std::uint32_t>(request.claims.size() - 1);
      claim.parts = static_cast<std::uint32_t>(all->locks.size());
    }
    request.is_set = true;
  } else if (const auto* campaign = std::get_if<Campaign>(&command.operation)) {
    add({ObjectKind::kElection, campaign->name}, *campaign).priority = campaign->priority;
  } else if (const auto* begin = std::get_if<Begin>(&command.operation)) {
    const Name operation{ObjectKind::kOperation, begin->key, begin->scope};
    Claim& claim =
        add(begin->lock.empty() ? operation : Name{ObjectKind::kLock, begin->lock}, *begin);
    claim.operation = operation;
    claim.lock = begin->lock;
    if (!begin->lock.empty()) request.names.push_back(operation);
    request.begin = *begin;
  } else if (const auto* await = std::get_if<AwaitOperation>(&command.operation)) {
    request.names.push_back({ObjectKind::kOperation, await->key, await->scope});
    request.wait_ns = await->wait_ns;
  } else {
    return std::nullopt;
  }
  return request;
}

}  // namespace tenure::etcd
