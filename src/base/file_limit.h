// The process's limit of open files.
#ifndef TENURE_BASE_FILE_LIMIT_H_
#define TENURE_BASE_FILE_LIMIT_H_

#include <sys/resource.h>

namespace tenure {

inline void RaiseSoftFileLimit() {
  rlimit files = {};
  if (getrlimit(RLIMIT_NOFILE, &files) != 0) return;
  files.rlim_cur = files.rlim_max;
  setrlimit(RLIMIT_NOFILE, &files);
}

}  // namespace tenure

#endif  // TENURE_BASE_FILE_LIMIT_H_
