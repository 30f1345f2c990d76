// The table of tenure::replica.
#include "open/grpc_parts.h"

[[gnu::weak]] tenure::GrpcParts tenure::LinkedGrpcParts() { return {}; }
