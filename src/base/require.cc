#include "base/require.h"

#include <cstdio>
#include <cstdlib>

namespace tenure {

void Broken(const char* what) {
  std::fprintf(
      stderr,
      "tenure: this does not hold: %s. It is a defect of the program. The process ends here, "
      "so that its data stays as it is; please report this line.\n",
      what);
  std::abort();
}

}  // namespace tenure
