// Remembers the addresses at which each other member may be reached. The static list, the
// configuration in the log and that member's own Hello may each give a different one.
#ifndef TENURE_MEMBER_MEMBERSHIP_ADDRESS_BOOK_H_
#define TENURE_MEMBER_MEMBERSHIP_ADDRESS_BOOK_H_

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/types/span.h"
#include "tenure/transport.h"

namespace tenure::member {

// Keeps several addresses for a name, the newest first. An older address is the fallback when the
// newer ones do not answer.
class AddressBook {
 public:
  // `listed`: the static list of members (--cluster).
  explicit AddressBook(absl::Span<const Peer> listed);

  // Records the member's address from the log's newest configuration. The first address that the
  // log gives for a name is tried after the static list's. When the log later changes it, the new
  // one is tried first.
  void AddFromLog(const std::string& name, const std::string& address);
  // Makes `address` the first one to try. For an address that the member itself or an operator
  // gave. Returns false if it was first already.
  bool AddFirst(const std::string& name, const std::string& address);
  // Makes `address` the last one to try. For an address that a third member reported. Returns
  // false, and changes nothing, if it is known already.
  bool AddLast(const std::string& name, const std::string& address);

  void ForgetAllBut(const std::set<std::string>& names) {
    std::erase_if(entries_, [&names](const auto& each) { return !names.contains(each.first); });
  }

  bool Knows(const std::string& name, const std::string& address) const;
  // The member's preferred address and its fallbacks. The address is empty if `name` is unknown.
  Peer Of(const std::string& name) const;

 private:
  static constexpr std::size_t kKept = 4;  // the most addresses kept for one name

  struct Entry {
    std::vector<std::string> addresses;
    std::string logged;
  };
  std::map<std::string, Entry> entries_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_MEMBERSHIP_ADDRESS_BOOK_H_
