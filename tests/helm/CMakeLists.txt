cairn_script_test(helm/chart-is-what-kubernetes-takes
  COMMAND tests/helm/chart_test ${CMAKE_BINARY_DIR}/helm LABELS helm slow TIMEOUT 1800)
cairn_script_test(helm/chart-works-with-helm-3
  COMMAND env HELM_MAJOR=3 tests/helm/chart_test ${CMAKE_BINARY_DIR}/helm LABELS helm slow TIMEOUT 1800)
cairn_script_test(helm/nodes-of-the-chart-form-a-cluster
  COMMAND tests/helm/nodes_test ${CMAKE_BINARY_DIR}/helm $<TARGET_FILE_DIR:cairn> LABELS helm slow TIMEOUT 1800)
cairn_script_test(helm/alerts-fire-with-the-labels-of-the-chart
  COMMAND tests/helm/alerts_test ${CMAKE_BINARY_DIR}/helm LABELS helm slow TIMEOUT 1800)
# The first compiles helm, on all cores.
set_tests_properties(helm/chart-is-what-kubernetes-takes PROPERTIES PROCESSORS ${all_slots})
set_tests_properties(helm/chart-works-with-helm-3 helm/nodes-of-the-chart-form-a-cluster helm/alerts-fire-with-the-labels-of-the-chart
  PROPERTIES DEPENDS helm/chart-is-what-kubernetes-takes)
