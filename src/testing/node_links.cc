#include "testing/node_links.h"

#include "testing/network_impl.h"

namespace tenure::for_testing {

void NodeLinks::AddNode(Address node) {
  AddAddress(node, node);
  for (const Address isolated : isolated_) {
    if (isolated == node) continue;
    SetUp(isolated, node, false);
    SetUp(node, isolated, false);
  }
}

void NodeLinks::AddAddress(Address node, Address address) {
  if (const auto earlier = node_of_.find(address); earlier != node_of_.end()) {
    if (earlier->second == node) return;
    Apply(address, /*joins=*/false);
    addresses_of_[earlier->second].erase(address);
  }
  node_of_[address] = node;
  addresses_of_[node].insert(address);
  Apply(address, /*joins=*/true);
}

void NodeLinks::Apply(Address address, bool joins) {
  for (const auto& [nodes, state] : states_) {
    for (const auto& [from, to] : LinksOf(nodes.first, nodes.second)) {
      if (from != address && to != address) continue;
      if (state.options.has_value() && joins) network_.SetLinkOptions(from, to, *state.options);
      if (!state.up) network_.SetLink(from, to, !joins);
      if (state.clogged) network_.SetClogged(from, to, joins);
    }
  }
}

std::vector<NodeLinks::Ends> NodeLinks::LinksOf(Address from, Address to) {
  named_.insert({from, to});
  if (!addresses_of_.contains(from) || !addresses_of_.contains(to)) return {{from, to}};
  std::vector<Ends> links;
  for (const Address source : addresses_of_[from]) {
    for (const Address target : addresses_of_[to]) links.emplace_back(source, target);
  }
  return links;
}

NodeLinks::State* NodeLinks::StateOf(Address from, Address to) {
  return addresses_of_.contains(from) && addresses_of_.contains(to) ? &states_[{from, to}]
                                                                    : nullptr;
}

void NodeLinks::SetOptions(Address from, Address to, const LinkOptions& options) {
  if (State* const state = StateOf(from, to)) state->options = options;
  for (const auto& [source, target] : LinksOf(from, to))
    network_.SetLinkOptions(source, target, options);
}

void NodeLinks::SetUp(Address from, Address to, bool up) {
  if (State* const state = StateOf(from, to)) state->up = up;
  for (const auto& [source, target] : LinksOf(from, to)) network_.SetLink(source, target, up);
}

void NodeLinks::SetClogged(Address from, Address to, bool clogged) {
  if (State* const state = StateOf(from, to)) state->clogged = clogged;
  for (const auto& [source, target] : LinksOf(from, to))
    network_.SetClogged(source, target, clogged);
}

void NodeLinks::Isolate(Address node) {
  isolated_.insert(node);
  for (const auto& [other, addresses] : addresses_of_) {
    if (other == node) continue;
    SetUp(node, other, false);
    SetUp(other, node, false);
  }
}

void NodeLinks::ForgetFaults() {
  isolated_.clear();
  for (auto& [nodes, state] : states_) state = {.options = state.options};
}

std::vector<Address> NodeLinks::UnknownAddresses() const {
  std::vector<Address> unknown;
  for (const Address address : named_) {
    if (!node_of_.contains(address)) unknown.push_back(address);
  }
  return unknown;
}

}  // namespace tenure::for_testing
