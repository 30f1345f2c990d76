# The backend over Kubernetes' Leases, against a fake API server on virtual time.
if(NOT TARGET tenure_k8s_core OR NOT TARGET tenure_testing)
  return()
endif()
tenure_test(k8s_sim_test NO_THREADS SHARDS 2 USES_TREE
  SOURCES backend_test.cc fake_server.cc go_candidate.cc lease_test.cc outage_test.cc released_data_test.cc
    simulation_test.cc
  DEPS tenure_k8s_core tenure_backend_contract tenure_groups tenure_testing nlohmann_json::nlohmann_json)
