// Stands in for the header of an Abseil that has a log: those that came after Debian 12's.
#include "absl/base/log_severity.h"
namespace absl {
void SetMinLogLevel(absl::LogSeverityAtLeast severity);
}
