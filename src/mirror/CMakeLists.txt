cairn_layer(mirror
  SOURCES batches.cc broker_copier.cc compare.cc errors.cc group_follower.cc group_store.cc group_sync.cc log_starts.cc mirror.cc
          mirrored_configs.cc notes.cc omissions.cc promote.cc record_cursor.cc remaining_topics.cc run_stats.cc status.cc
          tail_check.cc topic_follower.cc topic_selection.cc verify.cc
          back/back_batches.cc back/back_copier.cc back/back_groups.cc back/back_log.cc back/gap_writer.cc back/new_topics.cc
          source/committed_batches.cc source/frame_stream.cc source/kafka_client.cc source/kafka_connection.cc
          source/source_gaps.cc source/source_logs.cc source/source_topics.cc
  DEPENDS cairn::client_tools cairn::broker cairn::cluster cairn::kafka cairn::security absl::flat_hash_map absl::str_format)
cairn_test(mirror
  SOURCES batches_test.cc compare_test.cc fetch_order_test.cc group_sync_test.cc omissions_test.cc partition_progress_test.cc source/committed_batches_test.cc)
