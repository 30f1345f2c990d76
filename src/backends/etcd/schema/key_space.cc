#include "backends/etcd/schema/key_space.h"

#include <algorithm>
#include <array>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "backends/etcd/schema/txn.h"
#include "base/sha256.h"

namespace tenure::etcd {
namespace {

// By ObjectKind, which has no number 3.
constexpr std::array<absl::string_view, 5> kKindFolders = {"lock/", "election/", "operation/", "",
                                                           "value/"};
constexpr std::array<absl::string_view, 2> kTicketMarks = {"tenure.lock.", "tenure.election."};

// An escaped name ends with kEnd. Bytes up to kEscape are written as kEscape and two hex digits. So
// escaped names are sorted like the names, and none is the beginning of another.
constexpr char kEnd = '!';
constexpr char kEscape = '"';

void AppendEscaped(absl::string_view name, std::string& key) {
  for (const char c : name) {
    if (static_cast<unsigned char>(c) > kEscape) {
      key += c;
    } else {
      absl::StrAppendFormat(&key, "%c%02x", kEscape, c);
    }
  }
}

// Moves an escaped name from the front of `key` to `name`. False if there is none, or if
// AppendEscaped would spell it differently.
bool ConsumeEscaped(absl::string_view& key, std::string& name) {
  const std::size_t end = key.find(kEnd);
  if (end == key.npos) return false;
  const absl::string_view escaped = key.substr(0, end);
  key.remove_prefix(end + 1);
  for (std::size_t i = 0; i < escaped.size(); ++i) {
    if (escaped[i] != kEscape) {
      name += escaped[i];
      continue;
    }
    int byte = 0;
    if (!absl::SimpleHexAtoi(escaped.substr(i + 1, 2), &byte)) return false;
    name += static_cast<char>(byte);
    i += 2;
  }
  std::string again;
  AppendEscaped(name, again);
  return again == escaped;
}

std::string TextOf(const ClaimId& id) { return absl::StrCat(id.instance, ".", id.slot); }

// Accepts only what TextOf writes. With "a.01" as a.1, rules would compare a key that is not there.
std::optional<ClaimId> ParseId(absl::string_view text) {
  const std::size_t dot = text.find('.');
  ClaimId id{std::string(text.substr(0, dot))};
  if (dot == text.npos || !absl::SimpleAtoi(text.substr(dot + 1), &id.slot) || TextOf(id) != text)
    return std::nullopt;
  return id;
}

std::size_t IndexOf(ObjectKind kind) { return static_cast<std::size_t>(kind); }

}  // namespace

std::string InstanceOf(const InstanceKey& key) {
  constexpr std::size_t kBytesKept = 12;
  return HexSha256Of(absl::StrCat(key.high, ".", key.low)).substr(0, 2 * kBytesKept);
}

std::optional<ClaimId> ClaimIdOf(absl::string_view key) {
  return ParseId(key.substr(key.rfind('/') + 1));
}

// ---- NameKeys

std::string NameKeys::Chosen(const ClaimId& id) const {
  return absl::StrCat(path_, "c/", TextOf(id));
}
std::string NameKeys::Holder(const ClaimId& id) const {
  return absl::StrCat(path_, "h/", TextOf(id));
}
std::string NameKeys::Waiter(const ClaimId& id) const {
  return absl::StrCat(path_, "w/", TextOf(id));
}

KeyRange NameKeys::all() const { return Under(path_); }
KeyRange NameKeys::all_chosen() const { return Under(path_ + "c/"); }
KeyRange NameKeys::holders() const { return Under(path_ + "h/"); }
KeyRange NameKeys::waiters() const { return Under(path_ + "w/"); }

std::string NameKeys::Ticket(const ClaimId& id) const {
  return absl::StrCat(folder_, kTicketMarks.at(IndexOf(name_.kind)), TextOf(id));
}

bool NameKeys::IsForeign(absl::string_view key) const {
  constexpr std::size_t kLeaseDigitsMax = 16;
  return absl::ConsumePrefix(&key, folder_) && !key.empty() && key.size() <= kLeaseDigitsMax &&
         key.find_first_not_of("0123456789abcdef") == key.npos;
}

// ---- KeySpace

KeyRange KeySpace::sessions() const { return Under(own_ + "session/"); }

bool KeySpace::IsSession(absl::string_view key) const {
  return absl::ConsumePrefix(&key, sessions().key) && !absl::StrContains(key, '/');
}

std::string KeySpace::Session(absl::string_view instance) const {
  return absl::StrCat(own_, "session/", instance);
}

KeyRange KeySpace::SessionAndNotices(absl::string_view instance) const {
  return {Session(instance), Session(instance) + "0"};  // '0' follows '/'
}

std::string KeySpace::NoticeOf(const ClaimId& id, std::uint32_t part) const {
  return absl::StrCat(Session(id.instance), "/", id.sequence, ".", part);
}

std::string KeySpace::Receipt(const ClaimId& id) const {
  return absl::StrCat(own_, "receipt/", id.instance, "/", absl::Hex(id.sequence, absl::kZeroPad16));
}

Sequence KeySpace::ReceiptSequenceOf(absl::string_view key) const {
  Sequence sequence = 0;
  const bool is_one = absl::ConsumePrefix(&key, own_) && absl::StartsWith(key, "receipt/") &&
                      absl::SimpleHexAtoi(key.substr(key.rfind('/') + 1), &sequence);
  return is_one ? sequence : 0;
}

std::string KeySpace::LeaseKey(absl::string_view instance, LeaseId lease) const {
  return absl::StrCat(LeaseKeys(instance).key, absl::Hex(lease));
}

KeyRange KeySpace::LeaseKeys(absl::string_view instance) const {
  return Under(absl::StrCat(lease_keys().key, instance, "/"));
}

KeyRange KeySpace::lease_keys() const { return Under(own_ + "lease/"); }

std::string KeySpace::InstanceOfSession(absl::string_view key) const {
  return std::string(absl::StripPrefix(key, sessions().key));
}

KeyRange KeySpace::Receipts(absl::string_view instance, Sequence first, Sequence last) const {
  return {Receipt({std::string(instance), first}), Receipt({std::string(instance), last}) + '\0'};
}

std::string KeySpace::PathWithoutEnd(const Name& name) const {
  std::string path = absl::StrCat(own_, kKindFolders.at(IndexOf(name.kind)));
  if (name.kind == ObjectKind::kOperation) {
    AppendEscaped(name.scope, path);
    path += kEnd;
  }
  AppendEscaped(name.name, path);
  return path;
}

NameKeys KeySpace::Of(const Name& name) const {
  return {name, PathWithoutEnd(name) + kEnd, absl::StrCat(prefix_, name.name, "/")};
}

KeyRange KeySpace::NamesFrom(const Name& start) const { return Under(PathWithoutEnd(start)); }

KeyRange KeySpace::ScopesFrom(const std::string& start) const {
  std::string path = absl::StrCat(own_, kKindFolders.at(IndexOf(ObjectKind::kOperation)));
  AppendEscaped(start, path);
  return Under(path);
}

std::optional<Name> KeySpace::NameOf(absl::string_view key) const {
  if (!absl::ConsumePrefix(&key, own_)) return std::nullopt;
  for (std::size_t kind = 0; kind < kKindFolders.size(); ++kind) {
    if (kKindFolders[kind].empty() || !absl::ConsumePrefix(&key, kKindFolders[kind])) continue;
    Name name{static_cast<ObjectKind>(kind), ""};
    if (name.kind == ObjectKind::kOperation && !ConsumeEscaped(key, name.scope)) break;
    if (!ConsumeEscaped(key, name.name)) break;
    return name;
  }
  return std::nullopt;
}

std::optional<std::pair<Name, ClaimId>> KeySpace::TicketOf(absl::string_view key) const {
  if (!absl::ConsumePrefix(&key, prefix_) || absl::StartsWith(key, kOwnFolder)) return std::nullopt;
  const std::size_t slash = key.rfind('/');
  if (slash == key.npos) return std::nullopt;
  absl::string_view last = key.substr(slash + 1);
  for (std::size_t kind = 0; kind < kTicketMarks.size(); ++kind) {
    if (!absl::ConsumePrefix(&last, kTicketMarks[kind])) continue;
    std::optional<ClaimId> id = ParseId(last);
    if (!id.has_value()) break;
    return {{{static_cast<ObjectKind>(kind), std::string(key.substr(0, slash))}, *std::move(id)}};
  }
  return std::nullopt;
}

std::string KeySpace::Expiry(std::int64_t expires_s, const Name& operation) const {
  return absl::StrCat(own_, "expiry/", absl::Hex(expires_s, absl::kZeroPad16), "/",
                      PathWithoutEnd(operation).substr(own_.size()));
}

KeyRange KeySpace::ExpiriesThrough(std::int64_t time_s) const {
  const std::string folder = own_ + "expiry/";
  // '0' follows '/'
  return {folder, absl::StrCat(folder, absl::Hex(time_s, absl::kZeroPad16), "0")};
}

}  // namespace tenure::etcd
