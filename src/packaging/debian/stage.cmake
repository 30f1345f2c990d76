# CPack runs this script between installing into its staging directory and packing. It adds what only the Debian
# packages have. As install rules, the files in /etc would leave the prefix of `cmake --install`.
if(NOT CPACK_GENERATOR STREQUAL "DEB")
  return()
endif()

function(tenure_stage file path)
  configure_file(${CMAKE_CURRENT_FUNCTION_LIST_DIR}/${file} ${CPACK_TEMPORARY_DIRECTORY}/${path}
    COPYONLY NO_SOURCE_PERMISSIONS)
endfunction()

tenure_stage(copyright development/usr/share/doc/libtenure-dev/copyright)
if(EXISTS ${CPACK_TEMPORARY_DIRECTORY}/c_library)
  tenure_stage(copyright c_library/usr/share/doc/libtenure-c1/copyright)
  tenure_stage(copyright c_development/usr/share/doc/libtenure-c-dev/copyright)
  tenure_stage(copyright python/usr/share/doc/python3-tenure/copyright)
endif()
if(EXISTS ${CPACK_TEMPORARY_DIRECTORY}/c_system_openssl)
  tenure_stage(copyright c_system_openssl/usr/share/doc/libtenure-c1-system-openssl/copyright)
endif()

set(usr ${CPACK_TEMPORARY_DIRECTORY}/program/usr)
if(EXISTS ${usr})
  tenure_stage(copyright program/usr/share/doc/tenure/copyright)
  tenure_stage(tenure.service program/usr/lib/systemd/system/tenure.service)
  tenure_stage(sysusers.conf program/usr/lib/sysusers.d/tenure.conf)
  tenure_stage(tenure.conf program/etc/tenure/tenure.conf)
  tenure_stage(needrestart.conf program/etc/needrestart/conf.d/tenure.conf)
  # Debian's zsh reads site-functions only below /usr/local.
  file(RENAME ${usr}/share/zsh/site-functions ${usr}/share/zsh/vendor-completions)
  if(EXISTS ${usr}/share/man/man1/tenure.1)
    execute_process(COMMAND gzip -9n ${usr}/share/man/man1/tenure.1 COMMAND_ERROR_IS_FATAL ANY)
  endif()
endif()

# The builder's umask must not decide who can read the installed directories.
execute_process(COMMAND find ${CPACK_TEMPORARY_DIRECTORY} -mindepth 1 -type d -exec chmod 755 {} +
  COMMAND_ERROR_IS_FATAL ANY)
