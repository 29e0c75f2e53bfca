cairn_layer(rpc
  SOURCES admin_service.cc admin_service_access.cc admin_service_cluster.cc admin_service_gossip.cc admin_service_users.cc call_guard.cc
          admin_service_balance.cc admin_service_tenants.cc call_throttle.cc
          client_identities.cc cluster_codec.cc connect_calls.cc connect_wire.cc consume_call.cc consume_request.cc
          consume_start.cc consume_stream.cc consumer_positions.cc delete_records.cc describe_archive.cc health_service.cc
          log_ranges.cc log_service.cc partition_places.cc mirror_rules.cc produce_call.cc produce_codec.cc produce_stream.cc reflection_service.cc refusals.cc
          response_builder.cc restore_topic.cc rpc_span.cc services.cc topic_codec.cc transactions_service.cc groups/describe_group.cc
          groups/group_codec.cc groups/groups_service.cc groups/join_stream.cc groups/reset_offsets.cc
  DEPENDS cairn::http2 cairn::cluster cairn::groups cairn::transactions cairn::broker cairn::security cairn::api cairn::standard_services cairn::json)
cairn_test(rpc
  SOURCES connect_calls_test.cc)
cairn_test_with_server(admin_test.cc compacted_topic_test.cc connect_test.cc consume_test.cc groups_test.cc produce_stream_test.cc
                       produce_test.cc)
