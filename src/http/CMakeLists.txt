cairn_layer(http EXCEPTIONS
  SOURCES health_routes.cc http_message.cc http_server.cc query.cc route_table.cc
  DEPENDS cairn::env cairn::port Boost::headers)
cairn_test(http SOURCES http_server_test.cc query_test.cc route_table_test.cc DEPENDS cairn::env_testing)
