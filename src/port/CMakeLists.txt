cairn_layer(port
  SOURCES client_hello.cc client_loops.cc client_table.cc connection_census.cc far_connection.cc first_bytes.cc
          port_multiplexer.cc zone_traffic.cc
  DEPENDS cairn::env cairn::security)
cairn_test(port
  SOURCES client_hello_test.cc client_table_test.cc connection_census_test.cc first_bytes_test.cc port_multiplexer_test.cc
          port_multiplexer_limits_test.cc port_multiplexer_tls_test.cc
  DEPENDS cairn::env_testing OpenSSL::SSL)
