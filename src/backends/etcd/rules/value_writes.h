// The rule for a write of a shared value.
#ifndef TENURE_BACKENDS_ETCD_RULES_VALUE_WRITES_H_
#define TENURE_BACKENDS_ETCD_RULES_VALUE_WRITES_H_

#include "backends/etcd/rules/decision.h"
#include "tenure/command.h"

namespace tenure::etcd {

// `facts.queues` has the value's name, and then that of WriteValue::if_held, if there is one.
Decision DecideWrite(const WriteValue& write, const Facts& facts);

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RULES_VALUE_WRITES_H_
