# Defines the target Libevent::event, unless it exists. Debian's libevent has no CMake package configuration.
if(NOT TARGET Libevent::event)
  find_path(TENURE_BUILD_HTTP_INCLUDE_DIR event2/http.h)
  find_library(TENURE_BUILD_HTTP_LIBRARY event)
  mark_as_advanced(TENURE_BUILD_HTTP_INCLUDE_DIR TENURE_BUILD_HTTP_LIBRARY)
  if(TENURE_BUILD_HTTP_INCLUDE_DIR AND TENURE_BUILD_HTTP_LIBRARY)
    add_library(Libevent::event UNKNOWN IMPORTED)
    set_target_properties(Libevent::event PROPERTIES IMPORTED_LOCATION "${TENURE_BUILD_HTTP_LIBRARY}"
      INTERFACE_INCLUDE_DIRECTORIES "${TENURE_BUILD_HTTP_INCLUDE_DIR}")
  endif()
endif()
