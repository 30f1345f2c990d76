// Parses the URI of an etcd.
#ifndef TENURE_BACKENDS_ETCD_URI_H_
#define TENURE_BACKENDS_ETCD_URI_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "tenure/etcd/connect.h"

namespace tenure::etcd {

struct EtcdUri {
  std::vector<std::string> endpoints;  // as written; Connect validates them
  ConnectOptions options;
};

// The settings of `uri` override those of `defaults`. No error repeats a setting's value.
absl::StatusOr<EtcdUri> ParseEtcdUri(absl::string_view uri, ConnectOptions defaults = {});

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_URI_H_
