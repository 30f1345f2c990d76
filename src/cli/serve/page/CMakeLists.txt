# The status page. The program contains the files of web/ as strings.
target_sources(tenure_cli PRIVATE group_reads.cc page_json.cc status_page.cc)

set(web_files)
foreach(name IN ITEMS api.js app.js dom.js group_views.js history_reader.js history_view.js icon.svg index.html
    parts.js place.js state_views.js style.css time.js)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS web/${name})
  file(READ web/${name} content)
  string(APPEND web_files "{\"${name}\", R\"web_file(${content})web_file\"},\n")
endforeach()
file(CONFIGURE OUTPUT generated/web_files.inc CONTENT @web_files@ @ONLY)
target_include_directories(tenure_cli PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/generated)
