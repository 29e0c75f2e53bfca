# The simulator of whole clusters: a library for `cairn sim` and its tests, and a program of its own
# that needs no gRPC: build/dev/bin/cluster_sim. Its clients of HTTP/2 are those of the tests of http2.
cairn_layer(sim
  COLD ../http2/client_testing.cc
       client.cc clients.cc faults.cc history.cc machine.cc machine_disk.cc machine_executor.cc machine_rot.cc sim_cluster.cc sim_run.cc
       workload.cc world.cc
       checks/archive_check.cc checks/balance_check.cc checks/heirs.cc checks/job_history.cc checks/last_values.cc checks/ledger.cc
       checks/removal_check.cc checks/replication_check.cc checks/step_check.cc checks/table_history.cc checks/why_check.cc checks/write_check.cc
       clients/backup_client.cc clients/consumer_member.cc clients/group_member.cc clients/http_caller.cc clients/kafka_batches.cc
       clients/kafka_client.cc clients/kafka_committer.cc clients/kafka_connection.cc clients/kafka_consumer.cc
       clients/kafka_producer.cc clients/kafka_teller.cc clients/kafka_topic_watcher.cc clients/loss_writer.cc clients/paced_connection.cc clients/queue_workers.cc clients/queue_team.cc clients/stream_reader.cc clients/stream_writer.cc
       operators/operators.cc operators/restored_topic.cc operators/rollbacks.cc
       ports/http_port.cc ports/kafka_port.cc
       workloads/acl_workload.cc workloads/archive_workload.cc workloads/backup_workload.cc workloads/client_workloads.cc
       workloads/queue_workload.cc workloads/quota_workload.cc workloads/rack_workload.cc workloads/schema_workload.cc
       workloads/change_workload.cc workloads/loss_workload.cc workloads/settings_workload.cc workloads/workload_set.cc
  DEPENDS cairn::backup cairn::schemas cairn::rpc cairn::kafka_rpc cairn::archive cairn::cluster cairn::groups cairn::env_sim cairn::base cairn::json absl::flat_hash_map
          absl::str_format)
add_executable(cluster_sim cluster_sim_main.cc)
target_link_libraries(cluster_sim PRIVATE cairn::sim)

cairn_test(sim OPTIMIZED
  SOURCES harness_test.cc metadata_log_test.cc moving_replica_test.cc producers_test.cc sim_test.cc trace_test.cc
          scenarios/balancing/balance_test.cc scenarios/balancing/kafka_balance_test.cc
          scenarios/disks/damaged_log_test.cc scenarios/disks/duties_test.cc scenarios/disks/failed_reset_test.cc scenarios/disks/failing_disk_test.cc scenarios/disks/freeing_space_test.cc scenarios/disks/full_disk_test.cc
          scenarios/disks/lost_disk_test.cc scenarios/disks/lost_journal_test.cc scenarios/disks/reads_on_full_disks_test.cc
          scenarios/disks/rollback_test.cc scenarios/disks/scrubbing_test.cc scenarios/disks/shared_bandwidth_test.cc scenarios/disks/slow_disk_test.cc
          scenarios/membership/commit_test.cc scenarios/membership/controller_members_test.cc scenarios/membership/feature_level_test.cc
          scenarios/membership/formation_test.cc scenarios/membership/lost_node_test.cc scenarios/membership/moved_nodes_test.cc
          scenarios/membership/metadata_gate_test.cc scenarios/membership/old_metadata_test.cc scenarios/membership/other_cluster_test.cc
          scenarios/membership/planned_change_test.cc scenarios/membership/starting_node_test.cc
          scenarios/quorums/lost_quorum_test.cc scenarios/quorums/node_lifecycle_test.cc scenarios/quorums/quorum_attack_test.cc
          scenarios/records/archived_log_test.cc scenarios/records/deleted_records_test.cc scenarios/records/kafka_fetch_test.cc
          scenarios/records/kafka_low_watermark_test.cc
          scenarios/records/open_transaction_test.cc scenarios/records/read_contract_test.cc scenarios/records/read_source_test.cc scenarios/records/wrong_clock_test.cc
          scenarios/replication/broken_link_test.cc scenarios/replication/calm_test.cc
          scenarios/replication/cut_network_test.cc scenarios/replication/new_leader_test.cc scenarios/replication/new_topic_test.cc
          scenarios/replication/overload_test.cc scenarios/replication/quiescence_test.cc scenarios/replication/regression_test.cc
          scenarios/replication/replication_cost_test.cc scenarios/replication/replication_test.cc
          workloads/archive_test.cc workloads/backup_test.cc workloads/compaction_test.cc workloads/kafka_test.cc
          workloads/transfers_test.cc workloads/workloads_test.cc)
