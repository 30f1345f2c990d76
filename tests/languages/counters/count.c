// Increments a counter under a lock, until the test says "end". The test keeps the counter, and
// answers each line. The other counters do the same.
#include <inttypes.h>
#include <stdio.h>
#include <tenure/c.h>

int main(int argc, char** argv) {
  tenure_open_options options;
  tenure_open_options_init(&options, sizeof options);
  options.ttl_ms = 3000;
  tenure_coordinator* coordinator;
  if (argc != 2 || tenure_open(tenure_text(argv[1]), &options, &coordinator, nullptr)) return 1;
  setvbuf(stdout, nullptr, _IOLBF, 0);
  for (bool more = true; more;) {
    tenure_guard* guard;
    if (tenure_lock(coordinator, tenure_text("counter"), nullptr, &guard, nullptr)) continue;
    long count;
    printf("read %" PRIu64 "\n", tenure_guard_token(guard));
    more = scanf("%ld", &count) == 1;
    if (more) {
      printf("write %ld\n", count + 1);
      more = scanf("%ld", &count) == 1;
      printf("valid %d\n", tenure_guard_check(guard, nullptr) == TENURE_OK);
    }
    tenure_guard_free(guard);
  }
  tenure_coordinator_free(coordinator);
  return 0;
}
