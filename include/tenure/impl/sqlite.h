// The implementation of a member's storage on disk. It needs cluster.h. Link sqlite3.
// Include it in exactly one file of your program, best one with no other code
// (docs/start/without_cmake.md).
#ifndef TENURE_IMPL_SQLITE_H_
#define TENURE_IMPL_SQLITE_H_

#ifndef TENURE_WITH_SQLITE
#error "Compile all of Tenure's parts with -DTENURE_WITH_SQLITE, so that client.h uses this one"
#endif

#include "tenure/impl/begin.inc"
// The layers:
#include "storage/storage_sqlite_sources.inc"
// The end of the layers.
#include "tenure/impl/end.inc"

#endif  // TENURE_IMPL_SQLITE_H_
