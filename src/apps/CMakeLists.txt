# The cairn program, its man page and its shell completions.
#
# Everything but main() is in a library, so that the tests reach it.

cairn_layer(apps EXCEPTIONS
  SOURCES backup/copy_partitions.cc backup/remote_partition.cc
          backup/store_list.cc
          bench/floor.cc bench/kafka.cc bench/kafka_client.cc bench/process_usage.cc bench/run.cc workers.cc
          records/consume_group.cc interrupt.cc storage/journal_overlay.cc log_verify.cc records/encoding_hint.cc records/output_writer.cc
          records/produce_source.cc records/annotated_json.cc records/record_json.cc records/record_printer.cc records/record_reader.cc
          records/input_ledger.cc records/partition_starts.cc records/resume_advice.cc records/written_json.cc
          records/topic_output.cc records/transaction_wait.cc
          records/start_position.cc records/wanted_records.cc report.cc output/safe_output.cc stored_log.cc
          queues/consume_queue.cc queues/job_admission.cc queues/job_command.cc
  COLD admin/balance_text.cc certificate_files.cc cluster_json.cc cluster_view.cc command.cc help/command_page.cc commands/acl.cc
       commands/archive.cc commands/archive_admin.cc commands/archive_verify.cc commands/backup.cc commands/bench.cc
       commands/certs.cc commands/cluster.cc commands/consume.cc commands/debug.cc commands/docs.cc commands/gossip.cc
       commands/group.cc commands/group_reset.cc commands/help.cc commands/log.cc commands/produce.cc commands/profile.cc
       commands/accept_loss.cc commands/stop_node.cc admin/added_partitions.cc admin/node_names.cc commands/recover.cc commands/restore.cc commands/server.cc
       commands/sim.cc commands/top.cc commands/topic.cc commands/transaction.cc commands/user.cc commands/version.cc completion.cc access/kafka_acls.cc
       output/interactive.cc man_page.cc access/new_password.cc flags/number_flag.cc storage/opened_store.cc help/option_text.cc access/policy_check.cc flags/profiles.cc program.cc
       commands/mirror.cc mirror/mirror_checks.cc mirror/mirror_copy.cc mirror/metrics_server.cc mirror/mirror_output.cc mirror/source_flags.cc
       access/acl_rules.cc commands/acl_rule_commands.cc commands/quota.cc commands/client.cc admin/client_list.cc
       commands/queue.cc queues/queue_admin.cc flags/token_source.cc
       flags/separator_flag.cc tar_writer.cc terminal.cc top_screen.cc usage.cc admin/why_text.cc
       backup/backup_state.cc backup/topic_list_update.cc backup/restore_target.cc state/apply_plan.cc state/cairn_state.cc
       commands/state.cc state/kafka_state.cc state/source_state.cc mirror/mirror_access.cc
       commands/schema.cc schema/registry_client.cc schema/schema_import.cc schema/record_encoder.cc schema/topic_review.cc
       output/command_result.cc mirror/mirror_schemas.cc mirror/source_schemas.cc
       commands/cluster_health.cc commands/cluster_init.cc mirror/standby_view.cc mirror/stored_scope.cc
       help/config_sections.cc help/examples.cc admin/file_findings.cc access/remaining_access.cc flags/spellings.cc
       commands/cluster_update.cc setup/authorities.cc setup/cluster_directory.cc setup/config_text.cc setup/deploy_command.cc
       setup/deployment.cc setup/gossip_key.cc setup/node_address.cc setup/node_changes.cc setup/node_files.cc setup/node_state.cc setup/node_trust.cc
       commands/topic_verify.cc admin/stop_verdict.cc
  DEPENDS cairn::server cairn::client_tools cairn::sim cairn::backup cairn::restore cairn::mirror cairn::archive cairn::security cairn::json absl::time absl::strings
          CLI11::CLI11 PkgConfig::zlib PkgConfig::rdkafka)

add_executable(cairn main.cc)
target_link_libraries(cairn PRIVATE cairn::apps)

cairn_test(apps SOURCES access/acl_rules_test.cc tar_writer_test.cc cluster_view_test.cc access/kafka_acls_test.cc flags/number_flag_test.cc help/option_text_test.cc access/policy_check_test.cc report_test.cc output/safe_output_test.cc flags/separator_flag_test.cc terminal_test.cc
          admin/balance_text_test.cc top_screen_test.cc usage_test.cc admin/why_text_test.cc records/produce_source_test.cc records/record_json_test.cc
          records/record_printer_test.cc records/record_reader_test.cc records/start_position_test.cc program_test.cc
          setup/config_text_test.cc
  DEPENDS cairn::env_testing)

set(docs_dir ${CMAKE_CURRENT_BINARY_DIR}/docs)
add_custom_command(
  OUTPUT ${docs_dir}/cairn.1 ${docs_dir}/cairn.bash ${docs_dir}/_cairn ${docs_dir}/cairn.fish
  COMMAND ${CMAKE_COMMAND} -E make_directory ${docs_dir}
  COMMAND cairn docs man > ${docs_dir}/cairn.1
  COMMAND cairn docs completion bash > ${docs_dir}/cairn.bash
  COMMAND cairn docs completion zsh > ${docs_dir}/_cairn
  COMMAND cairn docs completion fish > ${docs_dir}/cairn.fish
  DEPENDS cairn
  VERBATIM)
add_custom_target(cairn_docs ALL DEPENDS ${docs_dir}/cairn.1)

include(GNUInstallDirs)
install(TARGETS cairn RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
# A server has no compiler, and its own C++ runtime may be older.
# The build has that path from the start. Otherwise CMake pads the build's RUNPATH with a colon, and the loader takes the
# empty entry for the working directory.
set_target_properties(cairn PROPERTIES INSTALL_RPATH "${CMAKE_BUILD_RPATH}" BUILD_WITH_INSTALL_RPATH ON)
if(PROJECT_IS_TOP_LEVEL)
  install(DIRECTORY ${CMAKE_BINARY_DIR}/lib/cairn DESTINATION lib)
endif()
install(FILES ${docs_dir}/cairn.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
install(FILES ${docs_dir}/cairn.bash DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions
  RENAME cairn)
install(FILES ${docs_dir}/_cairn DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions)
install(FILES ${docs_dir}/cairn.fish DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d)
