cairn_layer(kafka_rpc
  SOURCES admission.cc api_versions.cc call.cc changes.cc client_identity.cc dispatch.cc kafka_server.cc refusals.cc repeats.cc
          cluster/log_dirs.cc cluster/node_throttles.cc cluster/quorum.cc cluster/reassignments.cc
          connection/connection.cc connection/connections.cc connection/sasl.cc
          gateway/pass_on.cc gateway/passed_calls.cc
          groups/consumer_group_calls.cc groups/group_calls.cc groups/group_lists.cc groups/offset_calls.cc groups/topic_pattern.cc
          records/batch_order.cc records/delete_records.cc records/end_marker.cc records/fetch.cc records/fetch_ends.cc records/fetch_preload.cc
          records/fetch_reader.cc records/fetch_session.cc records/largest_time.cc records/leader_endpoints.cc records/list_offsets.cc records/log_starts.cc
          records/produce.cc records/producer_ids.cc records/rack_reads.cc records/target.cc
          shares/share_fetch.cc shares/share_members.cc shares/share_offsets.cc shares/share_session.cc
          tenants/acls.cc tenants/client_quotas.cc tenants/users.cc
          topics/assignment.cc topics/configs.cc topics/delete_topics.cc topics/metadata.cc topics/partitions.cc
          topics/topic_ids.cc topics/topics.cc
          cluster/describe_cluster.cc groups/group_configs.cc topics/cluster_view.cc topics/config_documentation.cc
          topics/config_resources.cc topics/topic_partitions.cc
          transactions/transaction_calls.cc transactions/transaction_lists.cc
  DEPENDS cairn::operations cairn::kafka cairn::cluster cairn::groups cairn::transactions cairn::broker cairn::port cairn::security absl::flat_hash_set
          PkgConfig::cairn_re2)
cairn_test(kafka_rpc
  SOURCES kafka_server_test.cc repeats_test.cc
          gateway/passed_calls_test.cc
          groups/consumer_group_calls_test.cc groups/group_calls_test.cc groups/group_markers_test.cc groups/topic_pattern_test.cc shares/share_calls_test.cc
          records/batch_order_test.cc records/delete_records_test.cc records/fetch_session_test.cc records/fetch_test.cc records/refused_partitions_test.cc
          topics/configs_test.cc topics/partitions_test.cc topics/replica_list_test.cc
  DEPENDS cairn::env_testing)
cairn_test_with_server(gateway/kafka_gateway_test.cc kafka_port_test.cc)
