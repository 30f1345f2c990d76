// SPDX-License-Identifier: Apache-2.0
// One line of a member's log, with its level and fields (docs/reference/logs.md).
#ifndef TENURE_LOG_RECORD_H_
#define TENURE_LOG_RECORD_H_

#include "tenure/internal/toolchain.h"

#include <cstdint>
#include <string>
#include <vector>

namespace tenure {

// A record has no time, so let your logger add it. `message` and the fields can have any bytes, so
// escape them before you write them.
struct LogRecord {
  enum class Level : std::uint8_t {
    kDebug = 0,    // details that help to find a fault
    kInfo = 1,     // a normal event, such as a change of leader
    kWarning = 2,  // something failed or was lost, and the member continues
    kError = 3,    // the member cannot do its work until somebody acts
  };
  // A fact that a log system can filter by, such as {"term", "7"}. `value` can be any bytes that a
  // client chose.
  struct Field {
    std::string key;
    std::string value;

    friend bool operator==(const Field&, const Field&) = default;
  };

  Level level = Level::kInfo;
  std::string member = {};   // the name of the member or replica that logs
  std::string message = {};  // one line for people, without `member`; its wording may change
  std::vector<Field> fields = {};
};

}  // namespace tenure

#endif  // TENURE_LOG_RECORD_H_
