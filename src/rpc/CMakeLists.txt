cairn_layer(rpc
  SOURCES admin_service.cc admin_service_access.cc admin_service_cluster.cc admin_service_gossip.cc call_guard.cc call_throttle.cc
          client_identities.cc cluster_codec.cc client_read_gate.cc consume_call.cc consume_request.cc consume_start.cc consume_stream.cc
          append_call.cc consumer_positions.cc log_service.cc mirror_rules.cc produce_call.cc produce_codec.cc produce_partition.cc produce_queue.cc produce_stream.cc refusals.cc
          response_builder.cc rpc_span.cc services.cc topic_codec.cc cluster_settings_codec.cc
          admin/admin_service_balance.cc admin/admin_service_tenants.cc admin/admin_service_users.cc admin/delete_records.cc
          admin/client_rows.cc admin/list_clients.cc
          admin/describe_archive.cc admin/last_records.cc admin/log_ranges.cc admin/partition_places.cc admin/restore_topic.cc
          connect/connect_calls.cc connect/connect_wire.cc connect/null_values.cc
          groups/describe_group.cc groups/group_codec.cc groups/groups_service.cc groups/join_stream.cc groups/reset_offsets.cc
          queues/queue_codec.cc queues/queues_service.cc queues/queue_control.cc queues/queue_creation.cc queues/redrive.cc
          standard/health_service.cc standard/reflection_service.cc
          transactions/transactions_service.cc
  DEPENDS cairn::operations cairn::http2 cairn::cluster cairn::groups cairn::transactions cairn::broker cairn::security cairn::api cairn::standard_services cairn::json)
cairn_test(rpc
  SOURCES admin/client_rows_test.cc cluster_codec_test.cc connect/connect_calls_test.cc produce_queue_test.cc)
cairn_test_with_server(admin/admin_test.cc compacted_topic_test.cc connect/connect_test.cc consume_test.cc groups/groups_test.cc produce_stream_test.cc
                       produce_test.cc read_limits_test.cc)
