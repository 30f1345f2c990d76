// Where Tenure's values lie in etcd. src/backends/etcd/README.md has the table of keys.
#ifndef TENURE_BACKENDS_ETCD_SCHEMA_KEY_SPACE_H_
#define TENURE_BACKENDS_ETCD_SCHEMA_KEY_SPACE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/string_view.h"
#include "backends/etcd/schema/api.h"
#include "backends/etcd/schema/values.h"

namespace tenure::etcd {

// All keys but tickets begin with the prefix and this. So no name may.
inline constexpr char kOwnFolder[] = "__tenure/";

// What stands for an InstanceKey in keys, which others can read.
std::string InstanceOf(const InstanceKey& key);

// The keys of one name.
class NameKeys {
 public:
  const Name& name() const { return name_; }
  const std::string& path() const { return path_; }

  std::string broken() const { return path_ + "b"; }
  std::string Chosen(const ClaimId& id) const;
  std::string delay() const { return path_ + "d"; }
  std::string Holder(const ClaimId& id) const;
  std::string record() const { return path_ + "o"; }
  std::string value() const { return path_ + "v"; }
  std::string Waiter(const ClaimId& id) const;

  KeyRange all() const;
  // The chosen, the delay and the holders: all that can keep a request from being granted.
  KeyRange held() const { return {path_ + "c", path_ + "i"}; }
  KeyRange all_chosen() const;
  KeyRange holders() const;
  KeyRange waiters() const;

  // ---- The keys of etcd's own recipe for locks and elections (client/v3/concurrency), in which
  // the oldest key under "NAME/" holds. Operations and values take no part in it.

  bool has_tickets() const { return name_.kind <= ObjectKind::kElection; }
  // The key that other etcd clients wait for.
  std::string Ticket(const ClaimId& id) const;
  // Where other etcd clients put their keys. It also has keys of names such as "NAME/b".
  KeyRange foreign() const { return {folder_ + "0", folder_ + "g"}; }
  // True for the key of another client's request for this very name: "NAME/" and a lease in hex.
  bool IsForeign(absl::string_view key) const;
  const std::string& folder() const { return folder_; }

 private:
  friend class KeySpace;
  NameKeys(Name name, std::string path, std::string folder)
      : name_(std::move(name)), path_(std::move(path)), folder_(std::move(folder)) {}

  Name name_;
  std::string path_;
  std::string folder_;
};

class KeySpace {
 public:
  explicit KeySpace(std::string prefix) : prefix_(std::move(prefix)), own_(prefix_ + kOwnFolder) {}

  const std::string& prefix() const { return prefix_; }
  std::string meta() const { return own_ + "meta"; }
  std::string clock() const { return own_ + "clock"; }

  // ---- Sessions

  KeyRange sessions() const;  // with their notices
  bool IsSession(absl::string_view key) const;
  std::string Session(absl::string_view instance) const;
  KeyRange SessionAndNotices(absl::string_view instance) const;
  std::string NoticeOf(const ClaimId& id, std::uint32_t part) const;
  std::string Receipt(const ClaimId& id) const;
  // The inverse of Receipt. 0 for another key.
  Sequence ReceiptSequenceOf(absl::string_view key) const;
  KeyRange Receipts(absl::string_view instance, Sequence first, Sequence last) const;

  // Each further lease of a session has one key, which shows that the lease has not ended.
  std::string LeaseKey(absl::string_view instance, LeaseId lease) const;
  KeyRange LeaseKeys(absl::string_view instance) const;
  KeyRange lease_keys() const;  // of all sessions
  // The instance in a key of Session.
  std::string InstanceOfSession(absl::string_view key) const;

  // ---- Names. The keys of a kind are sorted like their names.

  NameKeys Of(const Name& name) const;
  // The keys of all names of `start`'s kind and scope that begin with `start.name`.
  KeyRange NamesFrom(const Name& start) const;
  // The keys of all operations whose scopes begin with `start`.
  KeyRange ScopesFrom(const std::string& start) const;
  // The name to which a key under NameKeys::path() belongs.
  std::optional<Name> NameOf(absl::string_view key) const;
  // The inverse of NameKeys::Ticket.
  std::optional<std::pair<Name, ClaimId>> TicketOf(absl::string_view key) const;

  // ---- The index of records by their expiry. The value of an entry is the record's Name.

  std::string Expiry(std::int64_t expires_s, const Name& operation) const;
  KeyRange ExpiriesThrough(std::int64_t time_s) const;

 private:
  std::string PathWithoutEnd(const Name& name) const;

  std::string prefix_;
  std::string own_;
};

// The id in a key of NameKeys::Chosen, Holder or Waiter. It has no sequence.
std::optional<ClaimId> ClaimIdOf(absl::string_view key);

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_SCHEMA_KEY_SPACE_H_
