cairn_layer(consensus JOINS kafka
  SOURCES libraft/engine_configuration.cc libraft/libraft_conflict.cc libraft/libraft_core.cc libraft/libraft_receive.cc libraft/libraft_send.cc
          libraft/libraft_start.cc libraft/libraft_step.cc libraft/read_probes.cc libraft/term_table.cc
          peer/archive_link.cc peer/copy_budget.cc
          peer/copy_watch.cc peer/frame_channel.cc peer/node_heartbeats.cc peer/peer_codec.cc peer/peer_codec_calls.cc peer/peer_codec_handshake.cc
          peer/peer_frame.cc peer/peer_incoming.cc peer/peer_outbox.cc
          peer/peer_lane.cc peer/peer_outgoing.cc peer/peer_transport.cc peer/peer_transport_parts.cc
          raft/check_message.cc raft/configuration.cc raft/core_state.cc raft/disk_history.cc raft/election_reasons.cc
          raft/forced_configuration.cc raft/group_commit.cc raft/housekeeper.cc raft/raft_replica.cc raft/raft_replica_backlog.cc
          raft/raft_replica_slow_disk.cc raft/raft_replica_disk.cc raft/raft_replica_followers.cc
          raft/raft_replica_quiescence.cc raft/raft_replica_send.cc raft/raft_replica_space.cc raft/stable_store.cc
          raft/raft_replica_timer.cc raft/write_traces.cc
          raft/attempt_queue.cc raft/raft_replica_attempts.cc raft/disk_comparison.cc raft/follower_backlog.cc raft/quiescence.cc raft/raft_replica_commit.cc raft/slow_disk_watch.cc raft/space_shortage.cc
  DEPENDS cairn::log cairn::telemetry cairn::env cairn::base absl::any_invocable cairn_libraft)

if(BUILD_TESTING)
  # The core's simulator, for its tests and for long runs: build/dev/bin/core_sim.
  add_library(cairn_core_sim STATIC simulator/core_sim.cc simulator/core_sim_actions.cc simulator/core_sim_checks.cc simulator/core_sim_run.cc)
  target_link_libraries(cairn_core_sim PUBLIC cairn::consensus cairn::env_sim)
  add_executable(core_sim simulator/core_sim_main.cc)
  target_link_libraries(core_sim PRIVATE cairn_core_sim)
endif()

cairn_test(consensus OPTIMIZED
  SOURCES libraft/conflict_test.cc raft/disk_history_test.cc simulator/forgetful_peers_test.cc
          libraft/guards_group_test.cc libraft/guards_test.cc libraft/libraft_core_test.cc libraft/start_test.cc
          peer/node_heartbeats_test.cc peer/peer_codec_test.cc peer/peer_outbox_test.cc peer/peer_transport_calls_test.cc peer/peer_transport_socket_test.cc
          peer/peer_transport_strangers_test.cc peer/peer_transport_test.cc raft/check_message_test.cc
          raft/configuration_test.cc raft/group_commit_test.cc raft/housekeeper_test.cc raft/replica_phase_test.cc raft/sync_race_test.cc raft/write_traces_test.cc simulator/core_sim_test.cc
          raft/attempt_queue_test.cc raft/disk_comparison_test.cc raft/follower_backlog_test.cc raft/quiescence_test.cc raft/slow_disk_watch_test.cc raft/space_shortage_test.cc
  DEPENDS cairn::env_testing cairn_core_sim)
cairn_benchmark(peer_transport_bench peer/peer_transport_bench.cc cairn::consensus cairn::env_sim)
