# Before glibc 2.34, res_send is in a library of its own. It is a macro there, which check_cxx_symbol_exists would accept.
include(CheckCXXSourceCompiles)
check_cxx_source_compiles([[
  #include <resolv.h>
  int main() { return res_send(nullptr, 0, nullptr, 0); }]] TENURE_RESOLVER_IS_IN_LIBC)
set(resolver_library "")
if(NOT TENURE_RESOLVER_IS_IN_LIBC)
  set(resolver_library resolv)
endif()

# What both network transports share.
tenure_layer(transport_streams PART net
  DEPS tenure_transport tenure_loop tenure_base absl::strings OpenSSL::Crypto OpenSSL::SSL Threads::Threads
    ${resolver_library})
# OpenSSL's macros put __FILE__ into the object. Without the tree's path in it, ccache shares the object between trees.
target_compile_options(tenure_transport_streams PRIVATE "-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=")
