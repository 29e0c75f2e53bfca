# One language here; scripts/test grpc-clients has them all.
cairn_script_test(grpc/clients-and-cairn-understand-each-other
  COMMAND tests/grpc/clients_test $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/grpc-clients grpc-js LABELS interop TIMEOUT 600)
