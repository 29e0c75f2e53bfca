cairn_layer(operations JOINS backup
  COLD append.cc authorized_operations.cc catalog.cc group_changes.cc schema_topic_access.cc tenant_changes.cc topic_changes.cc
  DEPENDS cairn::cluster cairn::groups cairn::archive cairn::port cairn::security)
cairn_test_with_server(changes_test.cc)
