// Applies what a test says about the link between two nodes to all addresses on those nodes.
#ifndef TENURE_TESTING_NODE_LINKS_H_
#define TENURE_TESTING_NODE_LINKS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "tenure/testing/network.h"

namespace tenure::for_testing {

// Addresses have numbers: 0, 1, 2, ... in the order of their first use.
using Address = std::uint32_t;

// A node is known by the address of its clients, which is its name. If `from` or `to` is no node,
// a call concerns only the link between those two addresses.
class NodeLinks {
 public:
  explicit NodeLinks(NetworkImpl& network) : network_(network) {}

  void AddNode(Address node);
  // A transport on `node` listens at `address`. Another node may have had that address before.
  void AddAddress(Address node, Address address);

  void SetOptions(Address from, Address to, const LinkOptions& options);
  void SetUp(Address from, Address to, bool up);
  void SetClogged(Address from, Address to, bool clogged);
  void Isolate(Address node);
  // Call it with NetworkImpl::MendAll.
  void ForgetFaults();

  // The addresses that the three setters have got, and that no node or transport has ever had.
  std::vector<Address> UnknownAddresses() const;

 private:
  struct State {
    std::optional<LinkOptions> options = {};
    bool up = true;
    bool clogged = false;
  };
  using Ends = std::pair<Address, Address>;

  // The links between addresses that `from` and `to` stand for.
  std::vector<Ends> LinksOf(Address from, Address to);
  // The state of the link between two nodes, or null if either is no node.
  State* StateOf(Address from, Address to);
  // Gives the links of `address` the states of its node's links, or takes their faults away.
  void Apply(Address address, bool joins);

  NetworkImpl& network_;
  std::map<Address, std::set<Address>> addresses_of_;  // by node
  std::map<Address, Address> node_of_;                 // by address
  std::map<Ends, State> states_;
  std::set<Address> isolated_;
  std::set<Address> named_;
};

}  // namespace tenure::for_testing

#endif  // TENURE_TESTING_NODE_LINKS_H_
