# The page of the console, as a part of the program.
set(page_files "")
foreach(name index.html console.css icon.svg main.js dom.js format.js metrics.js charts.js overview.js topics.js groups.js records.js
             record_rows.js ask.js place.js download.js manage.js views.js pager.js summary.js runbook.js dialog.js group_actions.js
             produce.js session.js tables.js topic_page.js users.js balance.js transactions.js login.js tenants.js
             diff.js schemas.js schema_actions.js sorting.js tenant_actions.js user_actions.js queue_table.js queue_actions.js
             acl_rules.js clients.js group_page.js schema_text.js topic_tabs.js)
  list(APPEND page_files ${CMAKE_CURRENT_SOURCE_DIR}/page/${name})
endforeach()
# What the page shows beside an alert.
list(APPEND page_files ${PROJECT_SOURCE_DIR}/docs/ops/runbook.md)
set(page_files_cc ${CMAKE_CURRENT_BINARY_DIR}/page_files.cc)
add_custom_command(
  OUTPUT ${page_files_cc}
  COMMAND ${CMAKE_COMMAND} -DOUTPUT=${page_files_cc} "-DFILES=${page_files}" -P ${PROJECT_SOURCE_DIR}/cmake/EmbedFiles.cmake
  DEPENDS ${page_files} ${PROJECT_SOURCE_DIR}/cmake/EmbedFiles.cmake
  VERBATIM)

cairn_layer(console_page COLD ${page_files_cc})

cairn_layer(console JOINS monitoring
  SOURCES console.cc groups_endpoint.cc field_path.cc json_answer.cc newest_search.cc permissions_endpoint.cc json_escapes.cc record_filter.cc record_search.cc records_endpoint.cc records_json.cc
          records_query.cc search_endpoint.cc search_query.cc status_endpoint.cc status_json.cc topic_metrics_endpoint.cc
  DEPENDS cairn::console_page cairn::monitoring cairn::decoding PkgConfig::cairn_re2)
cairn_test_with_server(console_test.cc groups_endpoint_test.cc record_filter_test.cc search_test.cc)
