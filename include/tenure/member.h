// SPDX-License-Identifier: Apache-2.0
// All that Member::Start needs: the class Member (running_member.h), and the interfaces of a
// transport and a storage. A program that only calls StartMember needs just tenure.h.
#ifndef TENURE_MEMBER_H_
#define TENURE_MEMBER_H_

#include "tenure/running_member.h"
#include "tenure/storage.h"
#include "tenure/transport.h"

#endif  // TENURE_MEMBER_H_
