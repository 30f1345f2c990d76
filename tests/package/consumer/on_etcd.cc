// A program that links tenure::etcd alone. It gives no endpoint, so it needs no etcd.
#include "tenure/etcd/connect.h"

int main() { return absl::IsInvalidArgument(tenure::etcd::Connect({}).status()) ? 0 : 1; }
