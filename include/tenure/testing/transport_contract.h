// SPDX-License-Identifier: Apache-2.0
// Checks your own Transport and Link against the rules in transport.h and link.h. Each rule has a
// label there, such as [delivery]. Part of tenure::testing. It works with any test framework:
//
//   absl::Status status = Summary(CheckTransport({.new_transport = NewMyTransport}));
//
// docs/internals/own_parts.md has a whole example.
//
// A wrong transport does not make a check hang. Each check runs on a thread of its own, and fails
// if a call takes longer than `timeout`. If the call still does not return, the suite abandons that
// thread with its transports. So what those transports use must stay alive after such a failure.
// The suite cannot survive a transport that crashes the process.
#ifndef TENURE_TESTING_TRANSPORT_CONTRACT_H_
#define TENURE_TESTING_TRANSPORT_CONTRACT_H_

#include "tenure/internal/toolchain.h"

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/link.h"
#include "tenure/loop.h"
#include "tenure/testing/contract.h"
#include "tenure/testing/namespace.h"
#include "tenure/transport.h"

namespace tenure::for_testing {

// The client's end of a transport, as OpenRemote (remote.h) takes it.
struct ClientSide {
  std::shared_ptr<Loop> loop = {};
  LinkFactory links = {};
};

// The suite calls the three functions on its own threads, one call at a time.
struct TransportContractOptions {
  // Creates a transport that is not started. Each needs its own Loop, and all must reach each
  // other.
  std::function<std::unique_ptr<Transport>()> new_transport = {};
  // Creates the end of one client, with its own Loop. Null: the rules for clients are not checked.
  std::function<ClientSide()> new_client_side = {};
  // Returns an unused address of the form host:port, another one at each call. Null: the suite
  // reserves free TCP ports of 127.0.0.1. A transport needs SO_REUSEADDR to bind such a port.
  std::function<std::string()> new_address = {};

  // The longest time for each call, and for each event that must happen. Only a broken rule takes
  // this long. At least 1 ms.
  DurationArg timeout = absl::Seconds(20);
  // How long the suite watches for a call that must not happen. From 1 ms to 1 h.
  DurationArg quiet_time = absl::Milliseconds(50);
  // The number of messages of 16 KiB that the suite sends to a receiver that does not read: 128 MiB
  // by default. Raise it if your queues and the network's buffers together hold that much.
  std::size_t flood_messages = 8192;
};

// The labels of all rules, in the order in which CheckTransport checks them.
std::vector<std::string> TransportRules();

// Checks the rule with this label, on new transports. Blocks, so do not call it on a Loop. Every
// check also fails if it sees a forbidden call to a sink; the message then names that other rule.
//   kUnimplemented    The rule needs `new_client_side`. Or it needs a stuck receiver, and the Loops
//                     are those of a World (world.h), which share one thread
//   kInvalidArgument  There is no such rule, `new_transport` is null, or a time is out of range
RuleResult CheckTransportRule(const TransportContractOptions& options, absl::string_view rule);

// Checks all rules. A correct transport on loopback takes a few seconds.
std::vector<RuleResult> CheckTransport(const TransportContractOptions& options);

}  // namespace tenure::for_testing

#endif  // TENURE_TESTING_TRANSPORT_CONTRACT_H_
