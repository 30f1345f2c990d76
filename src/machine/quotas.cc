#include "machine/quotas.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "machine/limit_rules.h"

namespace tenure::machine {
namespace {

constexpr char kDefaultClient[] = "*";

bool Before(const Quota& a, const Quota& b) {
  return std::tie(a.of_names, a.whose) < std::tie(b.of_names, b.whose);
}

}  // namespace

std::string NameOfKey(absl::string_view scope, absl::string_view key) {
  return scope.empty() ? std::string(key) : absl::StrCat(scope, "/", key);
}

bool IsDnsName(absl::string_view name) {
  absl::ConsumeSuffix(&name, ".");
  if (!absl::StrContains(name, '.') || absl::StrContains(name, "..")) return false;
  absl::ConsumePrefix(&name, "*.");
  return !name.empty() && name.front() != '.' && name.back() != '.' &&
         std::ranges::all_of(name, [](unsigned char c) {
           return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.';
         });
}

std::string CanonicalName(absl::string_view name) {
  return IsDnsName(name) ? absl::AsciiStrToLower(absl::StripSuffix(name, ".")) : std::string(name);
}

const Quota* QuotaOf(absl::Span<const Quota> quotas, absl::string_view client) {
  const Quota* found = nullptr;
  for (const Quota& quota : quotas) {
    if (quota.of_names || client.empty()) continue;
    if (quota.whose == client) return &quota;
    if (quota.whose == kDefaultClient) found = &quota;
  }
  return found;
}

const QuotaUse* UseOfPrefix(absl::Span<const QuotaUse> uses, const Quota& quota) {
  const auto* const same = std::ranges::find_if(uses, [&quota](const QuotaUse& use) {
    return use.quota.of_names && use.quota.whose == quota.whose;
  });
  return same == uses.end() ? nullptr : same;
}

std::string Describe(const Quota& quota, absl::string_view client) {
  if (!quota.of_names) return absl::StrCat("the client ", client.empty() ? quota.whose : client);
  return quota.whose.empty() ? "all names"
                             : absl::StrCat("the names that begin with '", quota.whose, "'");
}

bool Quotas::Has(const Quota& quota) const {
  return std::ranges::binary_search(all, quota, Before);
}

bool Quotas::Set(const Quota& quota) {
  const auto place = std::ranges::lower_bound(all, quota, Before);
  const bool there = Has(quota);
  const bool limits =
      quota.sessions != 0 || quota.locks != 0 || quota.bytes != 0 || quota.commands_per_second != 0;
  if (there && limits) {
    *place = quota;
    return false;
  }
  if (there) {
    all.erase(place);
  } else if (limits) {
    all.insert(place, quota);
  }
  return there || limits;
}

std::vector<QuotaUse> Quotas::List() const {
  std::vector<QuotaUse> list;
  list.reserve(all.size());
  for (std::size_t i = 0; i < all.size(); ++i)
    list.push_back({all[i], all[i].of_names ? names_[i] : Quota()});
  // The quota "*" covers many clients: report the highest usage among them.
  for (const auto& [client, used] : clients_) {
    const Quota* const quota = QuotaOf(all, client);
    if (quota == nullptr) continue;
    Quota& most = list[static_cast<std::size_t>(quota - all.data())].used;
    most.sessions = std::max(most.sessions, used.sessions);
    most.locks = std::max(most.locks, used.locks);
    most.bytes = std::max(most.bytes, used.bytes);
  }
  return list;
}

void Quotas::MakeNamesCanonical() {
  for (Quota& quota : std::exchange(all, {})) {
    const std::string name = quota.of_names ? quota.whose : CanonicalName(quota.whose);
    const bool canonical = std::exchange(quota.whose, name) == name;
    if (canonical || !Has(quota)) Set(quota);
  }
}

void Quotas::ResetUsage(std::uint32_t version) {
  version_ = version;
  clients_.clear();
  names_.assign(all.size(), {});
}

void Quotas::CountClient(const std::string& client, Amount what, std::int64_t change) {
  if (!any() || client.empty()) return;
  const auto used = clients_.try_emplace(QuotaName(client, version_)).first;
  used->second.*what += static_cast<std::uint64_t>(change);
  if (used->second == Quota()) clients_.erase(used);
}

void Quotas::CountName(absl::string_view name, Amount what, std::int64_t change) {
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (Covers(all[i], name)) names_[i].*what += static_cast<std::uint64_t>(change);
  }
}

void Quotas::CountFor(const Quota& prefix_quota, Amount what, std::int64_t change) {
  names_[static_cast<std::size_t>(&prefix_quota - all.data())].*what +=
      static_cast<std::uint64_t>(change);
}

std::string Quotas::NoRoom(const Limit& limit, const std::string& client, std::uint64_t more,
                           absl::Span<const absl::string_view> names) const {
  const auto check = [&](const Quota& quota, const Quota& used, std::uint64_t added) {
    const std::uint64_t most = quota.*limit.amount;
    if (most == 0 || added == 0 || used.*limit.amount + added <= most) return std::string();
    return absl::StrCat("the quota of ", Describe(quota, client), " is ", most, " ", limit.what,
                        ", and ", used.*limit.amount, " are in use; ", limit.help,
                        ", or let an operator raise it (`tenure quota`)");
  };
  std::string why;
  const std::string known_as = QuotaName(client, version_);
  if (const Quota* const own = QuotaOf(all, known_as)) {
    const auto used = clients_.find(known_as);
    why = check(*own, used == clients_.end() ? Quota() : used->second, more);
  }
  for (std::size_t i = 0; i < all.size() && why.empty(); ++i) {
    const auto covered =
        std::ranges::count_if(names, [&](absl::string_view name) { return Covers(all[i], name); });
    why = check(all[i], names_[i], static_cast<std::uint64_t>(covered));
  }
  return why;
}

std::string Quotas::NoRoomForSession(const std::string& client) const {
  return NoRoom({&Quota::sessions, "sessions", "close some"}, client, 1, {});
}

std::string Quotas::NoRoomForLocks(const std::string& client,
                                   absl::Span<const absl::string_view> names) const {
  return NoRoom({&Quota::locks, "locks that are held or waited for", "release some"}, client,
                names.size(), names);
}

std::string Quotas::NoRoomForBytes(const std::string& client, absl::string_view name) const {
  const char* const what = version_ < kWholeRecordsVersion ? "bytes of outcomes and recovery points"
                           : version_ < kValuesVersion     ? "bytes of keys and their outcomes"
                                                           : "bytes of keys, outcomes and values";
  const char* const advice = version_ < kValuesVersion ? "wait until some expire"
                                                       : "erase values, or wait until keys expire";
  return NoRoom({&Quota::bytes, what, advice}, client, 1, {name});
}

}  // namespace tenure::machine
