# One language here; scripts/test grpc-clients has them all.
cairn_script_test(grpc/clients-and-cairn-understand-each-other
  COMMAND tests/grpc/clients_test $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/grpc-clients grpc-js LABELS interop TIMEOUT 600)
# scripts/test grpc-ledger has four clients, more streams and more faults.
cairn_script_test(grpc/streams-keep-a-ledger-through-faults
  COMMAND tests/grpc/ledger_test $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/grpc-clients grpc-go,grpc-js
          --streams 40 --calls 150 --faults 3 --seed 1
  LABELS interop cluster TIMEOUT 1200)
