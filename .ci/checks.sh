# shellcheck shell=bash disable=SC2034
# The checks and their parts, for .ci/run and .ci/release. docs/internals/contributing.md says which change calls for which.
# The parts of `main` and `neighbours` share the build of the preset `release`, and `packages` gets its objects from ccache.

release_checks=(main neighbours packages sanitizers platforms)
declare -A parts_of=(
  [main]="lint tidy tests simulator changed_includes"
  [sanitizers]="asan fuzzers tsan"
  [neighbours]="integration kubernetes http2 python compat models benchmarks"
  [packages]="installed embedding without_cmake site wheel"
  [platforms]="debian13 newest"
  [weekly]="grpc coverage includes debian12 debian13_all newest_all from_source mutants"
)

step() {
  echo "=== after $SECONDS s: $*"
  "$@"
}
run_block() { bash -ec "$(tests/manual/block.sh "$1" || echo false)"; }
# Runs the tests whose members follow TENURE_TEST_TRANSPORT.
repeat_with_transport() {  # TRANSPORT --all|--slow
  export TENURE_TEST_TRANSPORT=$1
  step tests/run.sh --preset release "$2" tenure_stress {backends,commands,examples,flood,process,process_fork,thread_limit}_test
}

# ---- Every change ----------------------------------------------------------------------------------
part_always() {
  part_lint
  # The tests with the real clock mostly wait. clang-tidy uses that time, at a priority that yields to each of them.
  set -m
  chrt --idle 0 .ci/tidy >build/logs/tidy.log 2>&1 &
  tidy=$!
  set +m
  trap 'kill -- -$tidy 2>/dev/null || true' EXIT
  step tests/run.sh
  step tests/run.sh --further
  step tests/sim/run.sh trial 20
  step wait $tidy || { cat build/logs/tidy.log; return 1; }
}

# ---- main ------------------------------------------------------------------------------------------
part_lint() { step .ci/lint; }
part_tidy() { step .ci/tidy; }
part_tests() { step env TENURE_TEST_TRANSPORT=grpc tests/run.sh --preset release; }
part_simulator() { step tests/sim/run.sh; }
part_changed_includes() { step .ci/includes "$(tail -n 1 tests/process/releases/commits.txt)"; }

# ---- sanitizers ------------------------------------------------------------------------------------
part_asan() { step tests/run.sh --preset asan; }
part_fuzzers() { step tests/fuzz/run.sh; }
part_tsan() {
  step tests/run.sh --preset tsan
  step tests/package/sanitizer.sh
}

# ---- neighbours ------------------------------------------------------------------------------------
part_integration() {
  step tests/setup.sh tools
  step tests/run.sh --preset release --slow -- -E '^(platform|leases)_'
  # These cases now find the newer etcd.
  step tests/run.sh --preset release etcd_process_test -- -R '^etcd_process_test.*AUserKeepsThousandsOfLocks'
  step tests/cases.sh conformance_test 'Etcd/*/one'
}
part_kubernetes() {
  step tests/setup.sh tools
  step tests/run.sh --preset release --slow platform_test platform_scripts leases_test
}
part_http2() {
  repeat_with_transport http2 --all
  step tests/build.sh release conformance_test
  step tests/cases.sh conformance_test 'Remote/*'
}
part_python() {
  step tests/build.sh release tenure_part_c tenure_program http_service_program
  step tests/python/current.sh build/release
}
part_compat() { step tests/process/released.sh; }
part_models() { step tests/models/run.sh --slow tests/models/*.pml; }
part_benchmarks() {
  step tests/build.sh release bench/all
  step python3 tests/bench/redis_clients_test.py build/release/bin/tenure_load
  step build/release/bin/tenure_compare --bin=build/release/bin --shapes=rate-busy --systems=http2 --rounds=1
  step bench/instructions/run.sh
}

# ---- packages --------------------------------------------------------------------------------------
part_installed() {
  step tests/setup.sh tools
  # ccache ignores -Werror here. Only a build that has it may store objects, or else a warning would pass the next time.
  step tests/build.sh release installed_targets replica_program
  export CCACHE_READONLY=1
  step tests/package/from_source.sh
  for test in run conan warnings; do step "tests/package/$test.sh" build/package; done
  step run_block build_with_profile
  step tests/package/debian.sh build/profiled
  step cpack --config build/profiled/CPackConfig.cmake -B build/debs
  step .ci/debian bookworm tests/package/bare_packages.sh build/debs/*.deb
  step .ci/debian bookworm tests/package/bare_image.sh build/release/bin/{tenure,replica}
}
part_embedding() {
  step cmake --preset package --log-level=WARNING
  step tests/package/embedding.sh build/package
}
part_without_cmake() { step tests/package/without_cmake.sh; }
part_site() {
  step run_block build_site
  step tests/site/site_test.py build/site
  step tests/setup.sh tools
  step build/tools/bin/actionlint
}
part_wheel() {
  step src/packaging/python/build.sh
  step .ci/debian bookworm tests/package/bare_wheel.sh build/dist/*.whl
  step tests/package/wheel.sh
}

# ---- platforms -------------------------------------------------------------------------------------
part_debian13() { step .ci/debian trixie 'tests/toolchain.sh && .ci/readme && .ci/pqxx && .ci/arm64'; }
part_newest() { step .ci/newest; }

# ---- weekly ----------------------------------------------------------------------------------------
part_grpc() { repeat_with_transport grpc --slow; }
part_coverage() { step .ci/coverage; }
part_mutants() { step tests/mutants/run.sh; }
part_includes() { step .ci/includes; }
part_debian12() { step .ci/debian bookworm 'tests/toolchain.sh && .ci/readme'; }
part_debian13_all() { step .ci/debian trixie 'tests/toolchain.sh && .ci/install && .ci/arm64 --all'; }
part_newest_all() { step .ci/newest --all; }
part_from_source() {
  step tests/manual/tutorial.sh --build
  step tests/package/pip_from_git.sh
}
