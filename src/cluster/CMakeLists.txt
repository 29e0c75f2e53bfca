cairn_layer(cluster
  SOURCES archive/archive_reads.cc archive/archive_service.cc coordination/coordinator_router.cc node/node.cc node/node_core.cc node/node_partition.cc
          node/partition_routes.cc node/metadata_end.cc node/peer_handler.cc peers/greeter.cc peers/peers.cc peers/peer_span.cc
          peers/produce_codec.cc peers/reach_watch.cc reads/read_codec.cc reads/read_service.cc reads/remote_log.cc
          replicas/arranger.cc replicas/compaction_marks.cc replicas/compaction_state.cc replicas/compactor.cc replicas/compactor_pass.cc
          replicas/entries_codec.cc replicas/repairer.cc quota/client_quotas.cc quota/shared_pools.cc quota/storage_quotas.cc
  COLD archive/archive_loader.cc node/archive_references.cc plan/health/drain_warnings.cc plan/health/lost_majority.cc replicas/lag_table.cc
       archive/archive_report.cc archive/archive_status.cc archive/deleted_topic_remover.cc archive/disk_trimmer.cc archive/topic_list_writer.cc archive/topic_registrar.cc
       membership/cluster_choice.cc membership/formation.cc membership/gossip_admission.cc membership/gossip_files.cc membership/gossip_filter.cc membership/gossip_membership.cc membership/join_schedule.cc membership/joiner.cc
       metadata/controller.cc metadata/metadata_gate.cc metadata/metadata_snapshot.cc node/clock_service.cc node/commands.cc node/commands_completion.cc node/pending_commands.cc plan/commands/command_steps.cc plan/commands/command_gate.cc plan/settings/cluster_settings.cc node/health_check.cc
       node/joining.cc node/leader_error.cc node/leadership.cc node/repair_service.cc node/reports.cc node/shortage_reporter.cc node/registration.cc
       node/node_alter_topic.cc node/producer_id_block.cc node/topics.cc peers/contacts.cc peers/peer_payloads.cc plan/apply.cc plan/commands/apply_nodes.cc plan/commands/apply_topics.cc plan/reconcile/memberships.cc plan/health/clock_judgement.cc plan/cluster_report.cc
       plan/codec_parts.cc plan/command_codec.cc plan/controller_target.cc plan/group_report.cc plan/json_fields.cc
       plan/commands/features.cc plan/metadata.cc plan/metadata_codec.cc plan/health/network_faults.cc plan/next_step.cc plan/placement.cc plan/identity/producer_ids.cc
       node/reassignments.cc plan/balance/balance.cc plan/commands/balance_commands.cc plan/balance/balance_model.cc plan/balance/balance_report.cc plan/balance/leader_balance.cc
       loss/gap_recorder.cc loss/gap_writer.cc loss/loss_acceptance.cc loss/loss_acceptance_round.cc loss/loss_archive.cc loss/loss_loader.cc loss/sole_voters.cc
       plan/recovery/log_histories.cc plan/recovery/loss_plan.cc plan/balance/move.cc plan/balance/node_fitness.cc node/tenants.cc plan/settings/dead_letter_rules.cc plan/settings/security_mode.cc plan/settings/group_settings.cc plan/settings/quota.cc plan/commands/tenant_commands.cc
       plan/reconcile.cc plan/reconcile/reconcile_leaders.cc plan/reconcile/reconcile_nodes.cc plan/reconcile/reconcile_replicas.cc plan/reconcile/wait_list.cc
       plan/balance/disk_space.cc plan/health/partition_totals.cc plan/reconcile/reconcile_quorums.cc plan/commands/recovery_commands.cc plan/recovery/voter_notes.cc
       node/duty_reporter.cc node/first_copies.cc node/withdrawals.cc upkeep/group_keeper.cc
       plan/identity/node_argument.cc plan/health/stop_check.cc plan/commands/user_commands.cc plan/validate.cc replicas/recovery.cc replicas/retention.cc replicas/unused_cluster.cc upkeep/clock_watch.cc
       upkeep/disk_watch.cc upkeep/projected_metadata.cc upkeep/led_groups.cc upkeep/shortages.cc upkeep/supervisor.cc upkeep/supervisor_contacts.cc upkeep/supervisor_groups.cc
       archive/archive_service_check.cc archive/archive_service_status.cc
       node/node_stop.cc rollback/history_check.cc rollback/readmission.cc rollback/rollback_watch.cc rollback/unused_partitions.cc
       replicas/scrubber.cc replicas/verifier.cc upkeep/shrink_checks.cc
  DEPENDS cairn::archive cairn::broker cairn::consensus cairn::gossip cairn::kafka cairn::security cairn::base cairn::json)
cairn_test(cluster OPTIMIZED
  SOURCES archive/archive_report_test.cc archive/archive_status_test.cc archive/topic_list_writer_test.cc replicas/compaction_marks_test.cc replicas/compaction_state_test.cc replicas/entries_codec_test.cc
          membership/cluster_choice_test.cc membership/gossip_files_test.cc membership/gossip_loss_test.cc membership/gossip_membership_test.cc membership/join_schedule_test.cc
          metadata/metadata_snapshot_test.cc node/node_crash_test.cc node/node_disk_test.cc node/node_test.cc
          peers/peers_test.cc peers/peer_span_test.cc peers/produce_codec_test.cc reads/remote_log_test.cc plan/apply_test.cc plan/health/clock_judgement_test.cc plan/cluster_report_test.cc
          plan/codec_test.cc plan/commands/command_steps_test.cc plan/settings/cluster_settings_test.cc plan/controller_target_test.cc plan/convergence_test.cc plan/commands/features_test.cc plan/health/network_faults_test.cc plan/next_step_test.cc plan/identity/producer_ids_test.cc
          plan/balance/balance_test.cc plan/commands/balance_commands_test.cc plan/identity/node_argument_test.cc plan/balance/node_fitness_test.cc
          plan/placement_test.cc plan/reconcile_test.cc plan/health/stop_check_test.cc plan/codec/stored_bytes_test.cc plan/commands/user_commands_test.cc
          archive/archive_loader_test.cc plan/health/drain_warnings_test.cc plan/group_report_test.cc plan/health/lost_majority_test.cc
          plan/settings/dead_letter_rules_test.cc plan/settings/security_mode_test.cc plan/settings/group_settings_test.cc plan/recovery/loss_plan_test.cc plan/health/partition_totals_test.cc plan/commands/recovery_commands_test.cc plan/commands/tenant_commands_test.cc quota/quotas_test.cc
          node/leader_error_test.cc node/received_commits_test.cc
  DEPENDS cairn::env_testing ${CAIRN_RAPIDCHECK})
if(TARGET cluster_test) # not in a build without tests
  target_compile_definitions(cluster_test PRIVATE CLUSTER_SOURCE_DIRECTORY="${CMAKE_CURRENT_SOURCE_DIR}")
endif()
cairn_benchmark(balance_bench plan/balance/balance_bench.cc cairn::cluster GTest::gtest)
