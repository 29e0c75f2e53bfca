# What a cluster does with the stores that people have, from the first object to a restore.
foreach(server ceph minio seaweedfs)
  cairn_script_test(archive/store.${server}
    COMMAND tests/archive/store_test $<TARGET_FILE:cairn> ${server} LABELS archive long TIMEOUT 600)
endforeach()
cairn_script_test(archive/unlisted-topics
  COMMAND tests/lib/own_network python3 -B tests/archive/unlisted_test.py $<TARGET_FILE:cairn> LABELS archive TIMEOUT 300)
cairn_script_test(archive/a-replay-gets-every-retained-record
  COMMAND tests/archive/run_replay $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/kafka-clients LABELS archive kafka cluster TIMEOUT 900)
cairn_script_test(archive/lost-and-damaged-objects
  COMMAND tests/lib/own_network python3 -B tests/archive/losses_test.py $<TARGET_FILE:cairn> LABELS archive TIMEOUT 900)
cairn_script_test(archive/old-records-are-found-and-copied
  COMMAND tests/schemas/run $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/kafka-clients tests/archive/old_records_test.py
  LABELS archive kafka TIMEOUT 300)
