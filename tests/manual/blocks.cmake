#   tenure_manual_blocks(<program> <name>... [REPLACE <text> <replacement>])
#       Lets the program's code include each of these blocks of the manual as "blocks/<name>.inc".
#
# CMake writes the files while it configures, so a tool that only parses the code finds them. A file whose block has not
# changed keeps its time, so an edit of the prose compiles nothing.
function(tenure_manual_blocks program)
  cmake_parse_arguments(PARSE_ARGV 1 BLOCKS "" "" "REPLACE")
  set(folder ${PROJECT_BINARY_DIR}/tests/manual)
  foreach(name IN LISTS BLOCKS_UNPARSED_ARGUMENTS)
    execute_process(COMMAND ${tenure_block_script} ${name} OUTPUT_VARIABLE text COMMAND_ERROR_IS_FATAL ANY)
    if(BLOCKS_REPLACE)
      string(REPLACE ${BLOCKS_REPLACE} text "${text}")
    endif()
    file(CONFIGURE OUTPUT ${folder}/blocks/${name}.inc CONTENT "@text@" @ONLY)
  endforeach()
  target_include_directories(${program} PRIVATE ${folder})
endfunction()

set(tenure_block_script ${CMAKE_CURRENT_LIST_DIR}/block.sh)

# A block may stand on any page, so an edit of each one makes CMake configure again.
execute_process(COMMAND ${tenure_block_script} --pages OUTPUT_VARIABLE tenure_pages COMMAND_ERROR_IS_FATAL ANY)
string(REGEX MATCHALL "[^\n]+" tenure_pages "${tenure_pages}")
list(TRANSFORM tenure_pages PREPEND ${PROJECT_SOURCE_DIR}/)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${tenure_block_script} ${tenure_pages})
