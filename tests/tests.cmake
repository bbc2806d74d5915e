# SPDX-License-Identifier: Apache-2.0
#
# Every test of the tree, found by its place: a new file needs no line here.
#   tests/unit/**/test_*.c    one program each, linked with the libraries of its layer and all below it
#   tests/fuzz/fuzz_*.c       replay_<x> under ctest with every compiler; fuzz/<x> with GTM_FUZZ
#   tests/sim/*/              one simulator each, which needs a line below; ctest runs some seeds and every mutant
#   tests/lint/*              labels: unit, fuzz, sim, lint, e2e, bench-check
#   tests/e2e/*/test_*.py     run by the system's Python against ${CMAKE_BINARY_DIR}/bin
#   tests/bench/check_*       what must not vary (allocations, instructions), never a timing
if(NOT GTM_TESTS)
  return()
endif()

# tests/support/preload/x.c → tests/libx.so: what e2e tests put under gtmd with LD_PRELOAD.
# These need no cmocka: deploy/demo uses one, and does not install the packages of the tests.
file(GLOB preload_srcs CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/support/preload/*.c)
foreach(src ${preload_srcs})
  get_filename_component(x ${src} NAME_WE)
  add_library(${x} MODULE ${src})
  set_target_properties(${x} PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
endforeach()
# The database servers load this one too, and have no sanitizer.
target_compile_options(slow_flush PRIVATE -fno-sanitize=all)
target_link_options(slow_flush PRIVATE -fno-sanitize=all)

pkg_check_modules(CMOCKA IMPORTED_TARGET cmocka)
if(NOT CMOCKA_FOUND)
  message(STATUS "The tests are not built: they need cmocka, which deploy/install-deps brings")
  return()
endif()
enable_testing()

set(GTM_PYTHON /usr/bin/python3 CACHE FILEPATH "the Python that has pytest and dnspython")

# A report of a sanitizer must fail the test; without these some only print.
set(GTM_TEST_ENV
    "ASAN_OPTIONS=detect_leaks=1:detect_stack_use_after_return=1:strict_string_checks=1:abort_on_error=1"
    "UBSAN_OPTIONS=print_stacktrace=1:halt_on_error=1:abort_on_error=1"
    "TSAN_OPTIONS=halt_on_error=1:abort_on_error=1:second_deadlock_stack=1:suppressions=${CMAKE_SOURCE_DIR}/tests/support/tsan.supp"
    "GTM_SOURCE=${CMAKE_SOURCE_DIR}" "GTM_BUILD=${CMAKE_BINARY_DIR}" "PYTHONDONTWRITEBYTECODE=1"
    "GOGC=400") # etcd starts with a sixth less processor time

set(GTM_TESTS_LONG no CACHE STRING "yes: tests run in their long forms; only: e2e skips the rest (tests/e2e/harness/lengths.py)")
set(unit_timeout_s 120)
set(sim_timeout_s 900)
set(e2e_timeout_s 600) # ends a test that hangs; beside others on a slow machine, e2e/docs needs half of it
if(GTM_TESTS_LONG)
  set(unit_timeout_s 1800)
  set(sim_timeout_s 2700)
  set(e2e_timeout_s 1800)
  list(APPEND GTM_TEST_ENV GTM_TESTS_LONG=${GTM_TESTS_LONG})
endif()

set(GTM_LIBS_ALL gtm_daemon gtm_ctl)

# Linking 400 programs with the default linker takes minutes.
include(CheckLinkerFlag)
check_linker_flag(C -fuse-ld=lld GTM_HAVE_LLD)

# gtm_test_program(NAME SOURCES file... LIBRARIES library...) makes tests/NAME. The code of a test is not optimised, since
# that takes longer than the test itself. The libraries under test are built as they are shipped.
function(gtm_test_program name)
  cmake_parse_arguments(arg "" "" "SOURCES;LIBRARIES" ${ARGN})
  add_executable(${name} ${arg_SOURCES})
  target_compile_options(${name} PRIVATE -O0 -U_FORTIFY_SOURCE -Wno-unused-parameter -Wno-missing-prototypes)
  target_link_libraries(${name} PRIVATE gtm_test_support ${arg_LIBRARIES})
  if(GTM_HAVE_LLD)
    target_link_options(${name} PRIVATE -fuse-ld=lld)
  endif()
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
endfunction()

# tests/support may use anything, so it names no library: the test that pulls an object brings them.
file(GLOB support_srcs CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/support/*.c)
if(support_srcs)
  add_library(gtm_test_support STATIC EXCLUDE_FROM_ALL ${support_srcs})
  target_link_libraries(gtm_test_support PUBLIC PkgConfig::CMOCKA Threads::Threads)
  target_compile_options(gtm_test_support PRIVATE -Wno-unused-parameter)
endif()

# tests/support/programs/x.c → tests/x: what e2e tests run beside gtmd.
file(GLOB program_srcs CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/support/programs/*.c)
foreach(src ${program_srcs})
  get_filename_component(x ${src} NAME_WE)
  add_executable(${x} ${src})
  set_target_properties(${x} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
endforeach()
target_link_libraries(act_driver PRIVATE gtm_providers)
target_link_libraries(key_driver PRIVATE gtm_dns_parent)
target_link_libraries(slow_disk PRIVATE Threads::Threads)
target_link_libraries(wan_clients PRIVATE PkgConfig::PQ Threads::Threads)

function(gtm_test_properties name label timeout_s)
  set(env "${GTM_TEST_ENV}")
  if(label STREQUAL "e2e")
    # libevent and libcurl may name a socket to epoll that is closed already, when another thread has its number; of
    # that ThreadSanitizer 14 makes a report which it cannot finish: it dies of a check of its own.
    string(REPLACE "TSAN_OPTIONS=" "TSAN_OPTIONS=ignore_interceptors_accesses=1:" env "${env}")
  endif()
  if(GTM_COVERAGE)
    string(REPLACE "/" "-" flat ${name})
    list(APPEND env LLVM_PROFILE_FILE=${CMAKE_BINARY_DIR}/profiles/${flat}.%m%c.profraw)
  endif()
  if(GTM_ASAN OR GTM_TSAN OR GTM_COVERAGE)
    math(EXPR timeout_s "${timeout_s} * 3")
  endif()
  set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT ${timeout_s}
                       ENVIRONMENT "${env}" WORKING_DIRECTORY ${CMAKE_BINARY_DIR})
endfunction()

# --- unit: gtm/base/test_json.c → program test_gtm_base_json, test unit/gtm/base/json
set(unit_dir ${CMAKE_CURRENT_LIST_DIR}/unit)
file(GLOB_RECURSE unit_srcs CONFIGURE_DEPENDS ${unit_dir}/test_*.c)
foreach(src ${unit_srcs})
  file(RELATIVE_PATH rel ${unit_dir} ${src})
  get_filename_component(dir ${rel} DIRECTORY)
  get_filename_component(unit ${rel} NAME_WE)
  string(REGEX REPLACE "^test_" "" unit ${unit})
  string(REPLACE "/" "_" prefix "${dir}")
  string(REGEX REPLACE "^(gtm/model|gtm/providers|policies|replication/driver)/.*" "\\1" library_dir ${dir})
  gtm_library_name(${library_dir} libs)
  if(dir STREQUAL "health/probe") # probes are tested by the engine that runs them
    set(libs gtm_health)
  elseif(dir MATCHES "^dns/(proof|answer)$") # proofs are signed, and judged in answers
    set(libs gtm_dns_answer gtm_dns_sign)
  elseif(dir MATCHES "^gtm/" AND NOT libs MATCHES "^gtm_(base|model|etcdc|solve)$" OR NOT TARGET ${libs})
    set(libs ${GTM_LIBS_ALL}) # these tests show modules at work with their neighbours
  endif()
  set(target test_${prefix}_${unit})
  gtm_test_program(${target} SOURCES ${src} LIBRARIES ${libs})
  if(unit MATCHES "^(geo_truth|geodb|quorum_table|outage|loss_table|decide|random_zones)$") # these compute much themselves
    target_compile_options(${target} PRIVATE -O2)
  endif()
  add_test(NAME unit/${dir}/${unit} COMMAND ${target})
  gtm_test_properties(unit/${dir}/${unit} unit ${unit_timeout_s})
endforeach()

# --- fuzz: fuzz_packet.c + corpus/packet.txt → replay_packet (always), fuzz/packet (GTM_FUZZ)
set(fuzz_dir ${CMAKE_CURRENT_LIST_DIR}/fuzz)
file(GLOB fuzz_srcs CONFIGURE_DEPENDS ${fuzz_dir}/fuzz_*.c)
add_library(gtm_replay OBJECT ${fuzz_dir}/replay_main.c)
foreach(src ${fuzz_srcs})
  get_filename_component(x ${src} NAME_WE)
  string(REGEX REPLACE "^fuzz_" "" x ${x})
  gtm_test_program(replay_${x} SOURCES ${src} LIBRARIES gtm_replay ${GTM_LIBS_ALL})
  add_test(NAME fuzz/replay/${x} COMMAND replay_${x} ${fuzz_dir}/corpus/${x}.txt)
  gtm_test_properties(fuzz/replay/${x} fuzz 120)
  if(GTM_FUZZ)
    add_executable(fuzz_${x} ${src})
    target_compile_options(fuzz_${x} PRIVATE -Wno-missing-prototypes)
    target_link_libraries(fuzz_${x} PRIVATE gtm_test_support ${GTM_LIBS_ALL} PkgConfig::CMOCKA)
    target_link_options(fuzz_${x} PRIVATE -fsanitize=fuzzer)
    set_target_properties(fuzz_${x} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/fuzz
                          OUTPUT_NAME ${x})
  endif()
endforeach()

# --- examples: deploy/examples/etcdc/follow.c → program example_etcdc_follow, so that they compile for ever
file(GLOB example_srcs CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/deploy/examples/etcdc/*.c)
foreach(src ${example_srcs})
  get_filename_component(x ${src} NAME_WE)
  add_executable(example_etcdc_${x} ${src})
  target_link_libraries(example_etcdc_${x} PRIVATE gtm_etcdc gtm_base)
  set_target_properties(example_etcdc_${x} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
endforeach()

# --- sim: tests/sim/README.md
add_library(gtm_sim_runner OBJECT ${CMAKE_CURRENT_LIST_DIR}/sim/lib/runner.c)
add_library(gtm_sim_loop OBJECT ${CMAKE_CURRENT_LIST_DIR}/sim/lib/loop.c)
add_library(gtm_sim_cluster OBJECT ${CMAKE_CURRENT_LIST_DIR}/sim/lib/node.c ${CMAKE_CURRENT_LIST_DIR}/sim/lib/store.c)
set_property(TARGET gtm_sim_loop gtm_sim_cluster APPEND PROPERTY COMPILE_OPTIONS -Wno-unused-parameter)

# gtm_simulator(FOLDER PROGRAM SEEDS_TEST SHORT LONG library... [WRAP function...]) makes tests/PROGRAM of sim/FOLDER, the test
# sim/SEEDS_TEST of so many seeds in the short and in the long run, and the test `mutants` beside it. What a simulator
# defines of the product's functions, the linker finds first.
function(gtm_simulator folder program seeds_test seeds long_seeds)
  cmake_parse_arguments(arg "" "" "WRAP" ${ARGN})
  file(GLOB srcs CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/sim/${folder}/*.c)
  add_executable(${program} ${srcs})
  target_compile_options(${program} PRIVATE -Wno-unused-parameter -Wno-missing-prototypes)
  target_link_libraries(${program} PRIVATE gtm_sim_runner ${arg_UNPARSED_ARGUMENTS})
  list(TRANSFORM arg_WRAP PREPEND LINKER:--wrap=)
  target_link_options(${program} PRIVATE ${arg_WRAP})
  set_target_properties(${program} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
  if(GTM_TESTS_LONG AND NOT (GTM_ASAN OR GTM_UBSAN OR GTM_TSAN OR GTM_COVERAGE OR CMAKE_BUILD_TYPE STREQUAL "Debug"))
    set(seeds ${long_seeds})
  endif()
  string(REGEX REPLACE "[a-z]+$" mutants mutants_test ${seeds_test})
  gtm_sim_test(${seeds_test} ${program} --seeds ${seeds})
  gtm_sim_test(${mutants_test} ${program} --mutant all)
endfunction()
function(gtm_sim_test name)
  add_test(NAME sim/${name} COMMAND ${ARGN})
  gtm_test_properties(sim/${name} sim ${sim_timeout_s})
endfunction()

gtm_simulator(cluster gtm_sim seeds 300 300 gtm_policies m)
gtm_simulator(groups gtm_sim_groups groups/schedules 1500 30000 gtm_sim_loop gtm_groups
              WRAP gtm_clock_system gtm_boot_ns gtm_rand_seed_os gtm_loop_new gtm_loop_stop gtm_loop_free
              gtm_thread_start pthread_join gtm_fs_read gtm_fs_write_atomic gtm_fs_mkdirs gtm_store_file_lock agent__host_id
              gtm_membership_new gtm_membership_follows gtm_membership_free
              gtm_guard_hold gtm_store_etcd_client etcdc_free gtm_store_etcd_open gtm_store_etcd_amend gtm_store_etcd_linked_ms gtm_store_commit
              gtm_audit_commit gtm_journal_get repl_table_new repl_table_free repl_table_get repl_table_get_trial
              repl_own_print repl_sync_print repl_report_print gtm_operation_print repl_evidence_due
              repl_decide repl_member_next repl_pooler_next)
gtm_simulator(drills gtm_sim_drills drills/seeds 256 3000 gtm_sim_loop gtm_sim_cluster gtm_drills # 256: each trouble at each level and step
              WRAP gtm_boot_ns gtm_rand_seed_os policy_drill_stop gtm_state_practice_end gtm_state__practice_ordered
              gtm_state__practice_fell gtm_groups_table repl_table_get repl_copy_check_end repl_copy_order_print)
gtm_sim_test(drills/restores gtm_sim_drills --from 1000001 --seeds $<IF:$<BOOL:${GTM_TESTS_LONG}>,300,16>)
gtm_simulator(outages gtm_sim_outages outages/seeds 50 1000 gtm_sim_loop gtm_sim_cluster gtm_capacity gtm_verdicts
              WRAP gtm_loop_new gtm_loop_base gtm_loop_stop gtm_loop_free gtm_thread_start pthread_join health_probe_ops_of
              gtm_users_now gtm_state_weigh_impaired policy_survey_evaluate)
gtm_sim_test(outages/scenarios gtm_sim_outages --scenario all --seeds 2)
target_compile_options(gtm_sim_outages PRIVATE -Wno-missing-field-initializers)
gtm_simulator(probation gtm_sim_probation probation/seeds 2000 2000 gtm_policies)
gtm_simulator(keys gtm_sim_keys keys/seeds 100 2000 gtm_policies)
gtm_simulator(emergency gtm_sim_emergency emergency/seeds 300 300 gtm_policies)
gtm_simulator(rollout gtm_sim_rollout rollout/seeds 100 3000 gtm_config)
gtm_simulator(kv gtm_sim_kv kv/seeds 300 5000 gtm_sim_loop gtm_kv WRAP gtm_rand_seed_os kv_cursor_print)
# Others' words stand in a store that is full, and say that a dead server is well.
gtm_sim_test(old_words_in_a_full_store gtm_sim --from 6519712 --seeds 1)
gtm_sim_test(groups/primary_restored_as_standby gtm_sim_groups --from 348519 --seeds 1)
gtm_sim_test(groups/report_from_before_the_loss gtm_sim_groups --from 318852 --seeds 1)
gtm_sim_test(groups/scenarios gtm_sim_groups --scenario all --seeds $<IF:$<BOOL:${GTM_TESTS_LONG}>,50,15>)

# --- lint: each takes the tree as its argument; selftest proves that each can go red
foreach(check layers sizes banned headers layout docs prose complaints keys writers page maps)
  if(EXISTS ${CMAKE_CURRENT_LIST_DIR}/lint/check_${check}.py)
    add_test(NAME lint/${check} COMMAND ${GTM_PYTHON} ${CMAKE_CURRENT_LIST_DIR}/lint/check_${check}.py
                                        ${CMAKE_SOURCE_DIR})
    gtm_test_properties(lint/${check} lint 300)
  endif()
endforeach()
add_test(NAME lint/links COMMAND ${GTM_PYTHON} ${CMAKE_CURRENT_LIST_DIR}/lint/check_links.py ${CMAKE_BINARY_DIR})
gtm_test_properties(lint/links lint 300)
foreach(check format shell)
  if(EXISTS ${CMAKE_CURRENT_LIST_DIR}/lint/check_${check}.sh)
    add_test(NAME lint/${check} COMMAND ${CMAKE_CURRENT_LIST_DIR}/lint/check_${check}.sh
                                        ${CMAKE_SOURCE_DIR})
    gtm_test_properties(lint/${check} lint 300)
  endif()
endforeach()
if(EXISTS ${CMAKE_CURRENT_LIST_DIR}/lint/selftest.py)
  add_test(NAME lint/selftest COMMAND ${GTM_PYTHON} ${CMAKE_CURRENT_LIST_DIR}/lint/selftest.py)
  gtm_test_properties(lint/selftest lint 300)
endif()

# --- e2e: real gtmd processes; each file has a network namespace or ports of its own
# Tests start in the order of their COST, which is their recorded time, so that no long one is left to run alone at the end.
file(GLOB maps ${CMAKE_SOURCE_DIR}/.ci/*.map)
foreach(map ${maps})
  if(GTM_TESTS_LONG OR map MATCHES "/short\\.map$")
    file(STRINGS ${map} rows REGEX "^e2e/")
    foreach(row ${rows})
      string(REGEX MATCH "^e2e/([^ ]+) ([0-9]+)" row "${row}")
      string(APPEND seconds_of_${CMAKE_MATCH_1} " + ${CMAKE_MATCH_2}")
    endforeach()
  endif()
endforeach()
file(GLOB e2e_srcs CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/e2e/*/test_*.py)
foreach(src ${e2e_srcs})
  get_filename_component(x ${src} NAME_WE)
  string(REGEX REPLACE "^test_" "" x ${x})
  add_test(NAME e2e/${x} COMMAND ${GTM_PYTHON} -m pytest -q -p no:cacheprovider ${src})
  gtm_test_properties(e2e/${x} e2e ${e2e_timeout_s})
  # etcd is most of what an idle cluster costs. Here it does not wait for the disk: tests kill processes,
  # never the kernel. Not for those that strike between two of its writes, and need the time that these take.
  if(NOT x MATCHES "^(cluster|chaos|storm|gtmctl_intent)")
    set_property(TEST e2e/${x} APPEND PROPERTY ENVIRONMENT ETCD_UNSAFE_NO_FSYNC=true)
  endif()
  # With one thread, etcd needs a fifth less processor time. Not for Kubernetes, which is Go too, nor where times are judged,
  # nor where etcd hashes passwords, which would hold up all else.
  if(NOT x MATCHES "kubernetes|chart|blackout|demo|_access$|unwritable|^kv$")
    set_property(TEST e2e/${x} APPEND PROPERTY ENVIRONMENT GOMAXPROCS=1)
  endif()
  math(EXPR cost "0${seconds_of_${x}}")
  if(x MATCHES "^(demo|demo_broken|demo_drill|page)$") # three regions that are asked all the time: enough for a small machine
    set_tests_properties(e2e/${x} PROPERTIES RUN_SERIAL TRUE)
  elseif(GTM_TESTS_LONG AND x MATCHES "^(groups_region|forecasts)$") # a hundred databases, or pools, need a core of their own
    set_tests_properties(e2e/${x} PROPERTIES PROCESSORS 8)
    set(cost 4000)
  elseif(x MATCHES "^(cluster|groups|docs|partitions|chaos|wan|witness|storm|demo|fleets_cluster)") # up to six gtmd, three etcd
    set_tests_properties(e2e/${x} PROPERTIES PROCESSORS 3)
    math(EXPR cost "${cost} + 300") # they come early, or small tests would take each job before three are free
  endif()
  set_tests_properties(e2e/${x} PROPERTIES COST ${cost})
endforeach()

# --- conformance: other people's programs judge gtmd. Not under sanitizers, which e2e/dnssec serves: most of its time is theirs.
add_test(NAME conformance/all COMMAND ${GTM_PYTHON} -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_LIST_DIR}/conformance)
gtm_test_properties(conformance/all e2e ${e2e_timeout_s})

# The maps have no times for these, which are the longest of the other tests.
foreach(name sim/groups/schedules sim/groups/mutants conformance/all unit/dns/geo/geo_truth unit/dns/geo/geodb
             unit/policies/operations/rules unit/gtm/traffic/verdicts/quorum_table)
  if(TEST ${name})
    set_tests_properties(${name} PROPERTIES COST 200)
  endif()
endforeach()

# --- bench-check: programs and scripts that compare counts, not times
file(GLOB bench_checks CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/bench/check_*.py
     ${CMAKE_CURRENT_LIST_DIR}/bench/check_*.sh)
foreach(src ${bench_checks})
  get_filename_component(x ${src} NAME_WE)
  string(REGEX REPLACE "^check_" "" x ${x})
  if(src MATCHES "\\.py$")
    add_test(NAME bench-check/${x} COMMAND ${GTM_PYTHON} ${src})
  else()
    add_test(NAME bench-check/${x} COMMAND ${src})
  endif()
  gtm_test_properties(bench-check/${x} bench-check 180)
endforeach()
include(${CMAKE_CURRENT_LIST_DIR}/bench/bench.cmake OPTIONAL)
