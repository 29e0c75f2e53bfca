cairn_layer(state EXCEPTIONS JOINS otel
  COLD cluster_state.cc document_reader.cc document_writer.cc plan.cc written_state.cc snapshot_writer.cc snapshots.cc yaml_tree.cc
  DEPENDS cairn::backup cairn::cluster cairn::groups cairn::security cairn::json absl::str_format yaml-cpp)
cairn_test(state SOURCES document_test.cc plan_test.cc snapshots_test.cc written_state_test.cc)
