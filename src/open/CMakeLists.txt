# The entry points Open, StartMember and StartReplica. Two libraries have them, and differ only in grpc_parts.h.
set(light)
foreach(layer IN ITEMS tenure_k8s_curl tenure_remote_http2 tenure_storage_sqlite)
  if(TARGET ${layer})
    list(APPEND light ${layer})
  endif()
endforeach()
set(heavy)
foreach(layer IN ITEMS tenure_remote_grpc tenure_etcd_grpc)
  if(TARGET ${layer})
    list(APPEND heavy ${layer})
  endif()
endforeach()

tenure_layer(open PART replica SOURCES member_supervisor.cc open.cc readiness_check.cc replica.cc replica_log.cc schemes.cc uri.cc
  takeover/file_content.cc takeover/file_journal.cc takeover/inherited_sessions.cc takeover/processes.cc takeover/session_file.cc
  DEPS tenure_config tenure_local tenure_member tenure_storage ${light})
tenure_define_parts(tenure_open HTTP2 K8S SQLITE)
tenure_layer(replica PART replica SOURCES no_grpc_parts.cc DEPS tenure_open)
# A link line may name libtenure_all without libtenure_replica.
set_property(GLOBAL APPEND PROPERTY TENURE_LAYERS_OF_all tenure_open)
tenure_layer(all PART all SOURCES grpc_parts.cc DEPS tenure_open ${heavy})
tenure_define_parts(tenure_all GRPC ETCD)
target_link_options(tenure_all INTERFACE -Wl,--undefined=tenure_all_is_linked)
