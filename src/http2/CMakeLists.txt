cairn_layer(http2 JOINS port
  SOURCES connection.cc connection_end.cc connections.cc grpc_stream.cc grpc_wire.cc http_stream.cc mailbox.cc request_buffer.cc server.cc
  DEPENDS cairn::http cairn::port cairn::security PkgConfig::nghttp2 PkgConfig::zlib)
cairn_test(http2 SOURCES client_testing.cc connection_end_test.cc connections_test.cc grpc_wire_test.cc output_queue_test.cc request_buffer_test.cc DEPENDS cairn::env_testing)
