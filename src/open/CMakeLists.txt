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

tenure_layer(open PART replica
  DEPS tenure_config tenure_local tenure_member tenure_storage ${light})
tenure_define_parts(tenure_open GRPC HTTP2 K8S SQLITE)
tenure_layer(replica PART replica DEPS tenure_open)
# A link line may name libtenure_all without libtenure_replica.
set_property(GLOBAL APPEND PROPERTY TENURE_LAYERS_OF_all tenure_open)
tenure_layer(all PART all DEPS tenure_open ${heavy})
tenure_define_parts(tenure_all GRPC ETCD)
target_link_options(tenure_all INTERFACE -Wl,--undefined=tenure_all_is_linked)
