// SPDX-License-Identifier: Apache-2.0
// StartMember with options (tenure/start_member.h), together with the name grpc::TransportOptions.
#ifndef TENURE_GRPC_START_MEMBER_H_
#define TENURE_GRPC_START_MEMBER_H_

#include "tenure/grpc/transport.h"
#include "tenure/start_member.h"

#endif  // TENURE_GRPC_START_MEMBER_H_
