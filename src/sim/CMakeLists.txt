# The simulator of whole clusters: a library for `cairn sim` and its tests, and a program of its own
# that needs no gRPC: build/dev/bin/cluster_sim. Its clients of HTTP/2 are those of the tests of http2.
cairn_layer(sim
  COLD ../http2/client_testing.cc
       client.cc clients.cc faults.cc history.cc http_port.cc kafka_port.cc machine.cc machine_executor.cc machine_rot.cc
       operators.cc restored_topic.cc sim_cluster.cc sim_run.cc workload.cc world.cc
       checks/archive_check.cc checks/balance_check.cc checks/heirs.cc checks/last_values.cc checks/ledger.cc
       checks/replication_check.cc checks/table_history.cc checks/why_check.cc
       clients/backup_client.cc clients/consumer_member.cc clients/group_member.cc clients/http_caller.cc clients/kafka_batches.cc
       clients/kafka_client.cc clients/kafka_committer.cc clients/kafka_connection.cc clients/kafka_consumer.cc
       clients/kafka_producer.cc clients/kafka_teller.cc clients/stream_reader.cc
       workloads/acl_workload.cc workloads/archive_workload.cc workloads/backup_workload.cc workloads/client_workloads.cc
       workloads/quota_workload.cc workloads/rack_workload.cc workloads/workload_set.cc
  DEPENDS cairn::backup cairn::rpc cairn::kafka_rpc cairn::archive cairn::cluster cairn::groups cairn::env_sim cairn::base cairn::json absl::flat_hash_map
          absl::str_format)
add_executable(cluster_sim cluster_sim_main.cc)
target_link_libraries(cluster_sim PRIVATE cairn::sim)

cairn_test(sim SOURCES balance_test.cc kafka_balance_test.cc regression_test.cc workloads/workloads_test.cc
  backup_test.cc compaction_test.cc controller_members_test.cc cut_network_test.cc damaged_log_test.cc deleted_records_test.cc failing_disk_test.cc feature_level_test.cc full_disk_test.cc kafka_fetch_test.cc kafka_test.cc formation_test.cc lost_disk_test.cc lost_journal_test.cc lost_node_test.cc metadata_log_test.cc moved_nodes_test.cc moving_replica_test.cc new_leader_test.cc new_topic_test.cc old_metadata_test.cc other_cluster_test.cc producers_test.cc quiescence_test.cc read_source_test.cc reads_on_full_disks_test.cc replication_test.cc sim_test.cc trace_test.cc transfers_test.cc open_transaction_test.cc archive_test.cc archived_log_test.cc wrong_clock_test.cc)
