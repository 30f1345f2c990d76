// Resolves the name of dns://NAME:PORT for its client.
#ifndef TENURE_OPEN_DNS_LOOKUP_H_
#define TENURE_OPEN_DNS_LOOKUP_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "backends/remote/remote_backend.h"
#include "tenure/loop.h"

namespace tenure {

// Asks DNS anew at each call. While the name server fails, it gives the last known addresses.
backends::NameOptions::LookUp LookUpInDns(Loop& loop, std::string name);
// Blocks.
absl::StatusOr<std::vector<std::string>> LookUpOnce(const std::string& name);

}  // namespace tenure

#endif  // TENURE_OPEN_DNS_LOOKUP_H_
