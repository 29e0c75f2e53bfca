# tests/mirror/run has kafka_test.py, which needs Apache Kafka.
foreach(name apply failback files proof restore resume setup standby update)
  cairn_script_test(state/${name}-with-real-nodes
    COMMAND tests/lib/own_network python3 -B tests/state/${name}_test.py $<TARGET_FILE:cairn>
    LABELS state TIMEOUT 1200)
endforeach()
