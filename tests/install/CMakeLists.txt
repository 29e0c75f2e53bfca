cairn_script_test(install/example-builds-against-the-installed-package
  COMMAND tests/install/example_test ${CMAKE_BINARY_DIR} LABELS install TIMEOUT 600)
cairn_script_test(install/public-headers-compile-without-warnings
  COMMAND tests/install/headers_test LABELS install TIMEOUT 120)
cairn_script_test(install/fetched-without-what-the-server-needs
  COMMAND tests/install/fetched_test LABELS install TIMEOUT 300)
cairn_script_test(install/service-manager-hears-of-start-and-stop
  COMMAND tests/install/notify_test $<TARGET_FILE:cairn> LABELS install TIMEOUT 60)
cairn_script_test(install/built-programs-ignore-the-working-directory
  COMMAND tests/install/search_path_test $<TARGET_FILE_DIR:cairn> $<TARGET_FILE:cairn_client_shared>
          ${CMAKE_BINARY_DIR}/lib/cairn LABELS install TIMEOUT 60)
cairn_script_test(install/debian-packages-hold-what-they-should
  COMMAND tests/install/packages_test LABELS install slow TIMEOUT 1800)
# It packs the release build, which others start and stop.
set_tests_properties(install/debian-packages-hold-what-they-should PROPERTIES RESOURCE_LOCK release-build)
cairn_script_test(install/archive-runs-in-an-empty-root
  COMMAND tests/install/portable_test $<TARGET_FILE:cairn> LABELS install slow TIMEOUT 600)
cairn_script_test(install/other-distributions-keep-their-package-sources
  COMMAND tests/install/other_linux_test LABELS install TIMEOUT 60)
cairn_script_test(install/compose-file-forms-a-cluster-that-the-host-reaches
  COMMAND tests/install/compose_test $<TARGET_FILE:cairn> LABELS install slow TIMEOUT 600)
cairn_script_test(install/image-is-healthy-only-when-ready
  COMMAND tests/lib/own_network python3 -B tests/install/health_check_test.py $<TARGET_FILE:cairn> LABELS install TIMEOUT 300)
cairn_script_test(install/single-node-on-loopback-starts-without-waiting
  COMMAND tests/install/first_start_test $<TARGET_FILE:cairn> LABELS install TIMEOUT 300)
