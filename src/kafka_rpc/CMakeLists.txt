cairn_layer(kafka_rpc
  SOURCES acls.cc assignment.cc api_versions.cc call.cc client_identity.cc client_quotas.cc configs.cc connection.cc connections.cc consumer_group_calls.cc delete_records.cc delete_topics.cc dispatch.cc end_marker.cc fetch.cc fetch_waits.cc group_calls.cc group_lists.cc
          kafka_server.cc list_offsets.cc log_dirs.cc metadata.cc partitions.cc produce.cc offset_calls.cc pass_on.cc passed_calls.cc producer_ids.cc repeats.cc sasl.cc target.cc topic_ids.cc topics.cc users.cc
          transaction_calls.cc transaction_lists.cc node_throttles.cc quorum.cc rack_reads.cc reassignments.cc
  DEPENDS cairn::kafka cairn::cluster cairn::groups cairn::transactions cairn::broker cairn::port cairn::security absl::flat_hash_set
          PkgConfig::cairn_re2)
cairn_test(kafka_rpc
  SOURCES configs_test.cc consumer_group_calls_test.cc delete_records_test.cc fetch_waits_test.cc group_calls_test.cc kafka_server_test.cc
          partitions_test.cc passed_calls_test.cc refused_partitions_test.cc repeats_test.cc replica_list_test.cc
  DEPENDS cairn::env_testing)
cairn_test_with_server(kafka_gateway_test.cc kafka_port_test.cc)
