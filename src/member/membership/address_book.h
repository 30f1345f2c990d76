// The members' addresses. The static list, the log and the member itself may each give a different
// address.
#ifndef TENURE_MEMBER_MEMBERSHIP_ADDRESS_BOOK_H_
#define TENURE_MEMBER_MEMBERSHIP_ADDRESS_BOOK_H_

#include <cstddef>
#include <map>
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

  // Records the address in the newest configuration. The first address logged for a name ranks
  // below the static list's. A later change ranks first.
  void AddFromLog(const std::string& name, const std::string& address);
  // Puts an address from the member itself or an operator first. False if it was first already.
  bool AddFirst(const std::string& name, const std::string& address);
  // Puts an address that was learned second-hand last. False if it is known already.
  bool AddLast(const std::string& name, const std::string& address);

  bool Knows(const std::string& name, const std::string& address) const;
  // The result has no address if the name is unknown.
  Peer Of(const std::string& name) const;

 private:
  static constexpr std::size_t kKept = 4;  // addresses for each name

  struct Entry {
    std::vector<std::string> addresses;
    std::string logged;
  };
  std::map<std::string, Entry> entries_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_MEMBERSHIP_ADDRESS_BOOK_H_
