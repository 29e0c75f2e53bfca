cairn_layer(log EXCEPTIONS
  SOURCES aborted_transactions.cc transaction_marker.cc batch_thinning.cc bulk_budget.cc compression.cc damage.cc entry.cc entry_run.cc index_cache.cc key_offsets.cc log.cc log_cleaning.cc log_open.cc log_read.cc log_repair.cc log_retention.cc log_start.cc portable_frames.cc records.cc record_time.cc
          segment.cc segment_read.cc segment_recovery.cc segment_repair.cc sparse_index.cc store_header.cc
          journal.cc journal_format.cc journal_replay.cc journal_ring.cc journal_scan.cc log_syncer.cc
          store_scanner.cc tail_cache.cc gzip.cc snappy_codec.cc
  DEPENDS cairn::base cairn::env absl::flat_hash_map absl::str_format PkgConfig::zstd PkgConfig::lz4 PkgConfig::zlib PkgConfig::snappy)
# Every record is encoded and decoded here, and log_bench shows that -O2 is slower.
target_compile_options(cairn_log PRIVATE $<$<CONFIG:Release>:-O3>)
cairn_test(log OPTIMIZED
  SOURCES bulk_budget_test.cc entry_test.cc foreign_codecs_test.cc entry_run_test.cc journal_crash_test.cc journal_test.cc log_padding_test.cc log_beside_writer_test.cc log_bit_flip_test.cc log_cleaning_test.cc log_crash_test.cc log_damage_test.cc log_property_test.cc log_read_cost_test.cc log_repair_test.cc log_retention_test.cc log_runs_test.cc log_test.cc log_verify_test.cc records_test.cc tail_cache_test.cc
  DEPENDS cairn::env_testing ${CAIRN_RAPIDCHECK})
cairn_benchmark(log_bench log_bench.cc cairn::log)
cairn_benchmark(index_bench index_bench.cc cairn::log)
