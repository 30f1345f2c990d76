# Black-box tests of clusters of real processes.
if(NOT TARGET tenure_program OR NOT TARGET count_under_lock_program)
  return()
endif()
add_library(process_harness STATIC cluster.cc ../support/process.cc ../support/relay.cc)
tenure_test_code(process_harness)
target_include_directories(process_harness PUBLIC ${PROJECT_SOURCE_DIR})
target_compile_definitions(process_harness PRIVATE TENURE_BIN_DIR="${PROJECT_BINARY_DIR}/bin")
tenure_define_parts(process_harness HTTP2)
target_link_libraries(process_harness
  PRIVATE tenure_build_flags
  PUBLIC tenure_cli nlohmann_json::nlohmann_json GTest::gtest)
add_dependencies(process_harness tenure_program count_under_lock_program)

# A client whose journal the linearizability checker reads.
tenure_program(journaling_client
  SOURCES journaling_client.cc
  DEPS tenure::all gRPC::grpc++ absl::synchronization)
tenure_test_code(journaling_client_program)

tenure_test(process_test
  SOURCES certificates_test.cc clients_test.cc cluster_test.cc crowd_test.cc data_test.cc edges_test.cc elect_test.cc
    history_test.cc lock_test.cc member_test.cc once_test.cc released_test.cc restart_test.cc rolling_restart_test.cc
    serve_test.cc status_test.cc start_options_test.cc strangers_test.cc tls_test.cc limit_test.cc
    config_test.cc first_start_test.cc released_cluster_test.cc released_data_test.cc
    ../manual/references/flags_test.cc ../manual/references/metrics_test.cc ../manual/references/settings_test.cc
  DEPS process_harness tenure_cli_flags tenure_checker tenure_remote_grpc tenure::all
  MAIN PROCESS USES_TREE
  HEAVY */ReleasedClusterTest.* MetricsReferenceTest.* FirstStartTest.* SlowLinkTest.* HistoryTest.* OpenFileLimitTest.*
    RollingRestartTest.LastInMemoryMemberDelaysExitAfterSigtermUntilTimeoutOrSecondSigterm LockTest.LockDelayAppliesAlthoughHolderGaveUpBeforeClusterExpiredItsLease
    ClusterTest.L1_RaftLeaderPausedLongerThanLeaseRevokesNoLockWhenItResumes MemberCommandTest.InvalidOrTimedOutMembershipChangesGiveOneLineError
    RestartTest.T10_L22_ClusterRestartedWithoutStateDelaysGrantsAndIssuesHigherTokens
    MalformedInputTest.X2_GarbageAndOversizedMessagesCloseTheConnectionAndUseLittleMemory BadCertificateTest.*
    TlsTest.LockStaysHeldWhileCertificatesAndAuthorityAreReplacedUnderLoad TlsTest.UnusableTlsFilesAreLoggedAndPreviousCertificateStaysInUse*
    TlsTest.NewMembersWithCertificatesOfDifferentDomainsBothReportMismatch* OnceTest.OutputIsPrintedAndStatusIs76IfClusterDiesWhileCommandRuns*
    GracefulTerminationTest.LostLeaseKillsChildOfCommandThatIsStillCleaningUpAfterSigterm*
    GracefulTerminationTest.LostLeaseSendsSigtermToDescendantOutsideProcessGroup*)
add_dependencies(process_test journaling_client_program)

tenure_test(commands_test SOURCES backup_test.cc bench_test.cc history_command_test.cc lists_test.cc log_test.cc
    reservation_test.cc value_test.cc work_test.cc
  DEPS process_harness tenure::all PROCESS USES_TREE
  SLOW */ProxiesTest.* SlowLinkTest.* PeerLinkTest.HangingNameLookup*)
if(TENURE_BUILD_SQLITE)
  target_sources(commands_test PRIVATE full_disks_test.cc)
endif()
tenure_program(job_replica SOURCES job_replica.cc DEPS tenure::all)
tenure_test_code(job_replica_program)
target_sources(commands_test PRIVATE scheduled_job_test.cc)
add_dependencies(commands_test job_replica_program)
if(TARGET replica_program)
  target_sources(commands_test PRIVATE session_file_test.cc)
  add_dependencies(commands_test replica_program)
endif()
if(TARGET tenure_monitoring AND TENURE_BUILD_HTTP2 AND TENURE_BUILD_SQLITE)
  target_sources(commands_test PRIVATE health_test.cc ../support/certificates.cc)
  target_link_libraries(commands_test PRIVATE tenure_cli gRPC::grpc++ absl::synchronization OpenSSL::Crypto)
  tenure_manual_blocks(commands_test health_enable_http_server)
endif()

if(TENURE_BUILD_HTTP2)
  # Opens many connections from one thread.
  tenure_program(flood SOURCES flood.cc DEPS tenure_transport_http2 tenure_machine)
  # Runs alone, because it uses nearly all processor time.
  tenure_test(flood_test SOURCES flood_test.cc
    DEPS process_harness tenure::all PROCESS USES_TREE RUN_SERIAL SLOW *)
  set_target_properties(flood_program PROPERTIES EXCLUDE_FROM_ALL ON)
  add_dependencies(flood_test flood_program)

  # A separate binary, because the test process itself must not use gRPC.
  tenure_test(process_fork_test SOURCES fork_test.cc transports_test.cc
    DEPS process_harness tenure::all gRPC::grpc++ PROCESS)
endif()
