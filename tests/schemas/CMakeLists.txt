foreach(name clients cluster json sites values)
  cairn_script_test(schemas/${name}-with-real-nodes
    COMMAND tests/schemas/run $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/kafka-clients tests/schemas/${name}_test.py
    LABELS schemas TIMEOUT 1200)
endforeach()
