// A shared value for C.
#ifndef TENURE_C_VALUE_H_
#define TENURE_C_VALUE_H_

#include "tenure/c.h"
#include "tenure/reply.h"

struct tenure_value {
  tenure::StoredValue stored;
};

#endif  // TENURE_C_VALUE_H_
