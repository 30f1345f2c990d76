// SPDX-License-Identifier: Apache-2.0
// Makes tenure::testing an alias of GoogleTest's namespace ::testing, and makes the test kit's
// names visible there. So `testing::Test` stays unambiguous after `using namespace tenure`.
#ifndef TENURE_TESTING_NAMESPACE_H_
#define TENURE_TESTING_NAMESPACE_H_

#include "tenure/internal/toolchain.h"

namespace tenure::for_testing {}
namespace testing {
using namespace ::tenure::for_testing;
}
namespace tenure {
namespace testing = ::testing;
}

#endif  // TENURE_TESTING_NAMESPACE_H_
