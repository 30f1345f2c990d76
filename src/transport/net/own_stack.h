// Keeps the state of a name lookup out of a child of fork().
#ifndef TENURE_TRANSPORT_NET_OWN_STACK_H_
#define TENURE_TRANSPORT_NET_OWN_STACK_H_

#include "absl/functional/function_ref.h"

namespace tenure::net {

// Runs `work` on a thread whose stack Tenure has allocated, and waits for it. Without room for that
// thread, it runs `work` itself.
//
// In a forked child, glibc gives the stacks of the parent's threads to new threads
// (reclaim_stacks in sysdeps/nptl/fork.h). Such a stack has the resolver's state, with its socket.
// The child would take the parent's answers, or close a descriptor that it has opened since. A
// stack from pthread_attr_setstack(3) stays its owner's.
void RunOnOwnStack(absl::FunctionRef<void()> work);

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_NET_OWN_STACK_H_
