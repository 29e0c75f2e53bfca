cairn_layer(broker JOINS archive
  SOURCES append_chains.cc bad_records.cc batch_rules.cc chain_cut.cc chain_link.cc compaction_settings.cc data_directory.cc forgotten_producers.cc partition.cc partition_read.cc producer_snapshot.cc producer_states.cc
          producer_states_codec.cc replica_host.cc replica_table.cc replica_store.cc restore_release.cc shard_partition.cc shard_produce.cc shard_producer_upkeep.cc shard_reads.cc shard_recovery.cc shard_retention.cc state_log.cc topic.cc producer_trail.cc
          internal_topic.cc journal_recovery.cc schema_checks.cc schema_topic.cc shard_transactions.cc transaction_states.cc stored_kafka_configs.cc topic_configs.cc waiting_readers.cc
  DEPENDS cairn::archive cairn::consensus cairn::kafka cairn::log cairn::env cairn::base cairn::json)
cairn_test(broker
  SOURCES append_chains_test.cc batch_rules_test.cc compaction_settings_test.cc data_directory_test.cc forgotten_producers_test.cc partition_read_test.cc producer_snapshot_test.cc producer_states_test.cc replica_store_test.cc replica_table_test.cc restore_release_test.cc schema_checks_test.cc state_log_test.cc topic_configs_test.cc transaction_states_test.cc waiting_readers_test.cc
  DEPENDS cairn::env_testing)
