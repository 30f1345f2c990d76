#include "member/membership/address_book.h"

#include <algorithm>
#include <utility>

namespace tenure::member {

AddressBook::AddressBook(absl::Span<const Peer> listed) {
  for (const Peer& peer : listed) AddFirst(peer.name, peer.address);
}

void AddressBook::AddFromLog(const std::string& name, const std::string& address) {
  const std::string before = std::exchange(entries_[name].logged, address);
  if (before == address) return;
  if (before.empty()) {
    AddLast(name, address);
  } else {
    AddFirst(name, address);
  }
}

bool AddressBook::AddFirst(const std::string& name, const std::string& address) {
  std::vector<std::string>& addresses = entries_[name].addresses;
  if (!addresses.empty() && addresses.front() == address) return false;
  std::erase(addresses, address);
  addresses.insert(addresses.begin(), address);
  if (addresses.size() > kKept) addresses.pop_back();
  return true;
}

bool AddressBook::AddLast(const std::string& name, const std::string& address) {
  std::vector<std::string>& addresses = entries_[name].addresses;
  if (Knows(name, address)) return false;
  if (addresses.size() == kKept) addresses.pop_back();
  addresses.push_back(address);
  return true;
}

bool AddressBook::Knows(const std::string& name, const std::string& address) const {
  const auto entry = entries_.find(name);
  if (entry == entries_.end()) return false;
  const std::vector<std::string>& addresses = entry->second.addresses;
  return std::ranges::contains(addresses, address);
}

Peer AddressBook::Of(const std::string& name) const {
  Peer peer{name, ""};
  const auto entry = entries_.find(name);
  if (entry == entries_.end() || entry->second.addresses.empty()) return peer;
  const std::vector<std::string>& addresses = entry->second.addresses;
  peer.address = addresses.front();
  peer.earlier.assign(addresses.begin() + 1, addresses.end());
  return peer;
}

}  // namespace tenure::member
