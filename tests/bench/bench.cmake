# SPDX-License-Identifier: Apache-2.0
#
# Benchmarks: bench_<x>.c → bench/<x>, built by `ninja bench` (or its own name) and never by default, never run by
# ctest: a busy machine must not fail a test run.
file(GLOB bench_srcs CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/bench_*.c)
add_custom_target(bench)
foreach(src ${bench_srcs})
  get_filename_component(target ${src} NAME_WE)
  string(REGEX REPLACE "^bench_" "" x ${target})
  add_executable(${target} EXCLUDE_FROM_ALL ${src})
  target_compile_options(${target} PRIVATE -Wno-missing-prototypes)
  target_link_libraries(${target} PRIVATE gtm_test_support gtm_daemon m)
  set_target_properties(${target} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bench OUTPUT_NAME ${x})
  add_dependencies(bench ${target})
endforeach()
target_link_libraries(bench_mix PRIVATE gtm_solve)

# With the library as strangers have it, and nothing else in its memory.
if(TARGET etcdc)
  add_executable(etcdc_client EXCLUDE_FROM_ALL ${CMAKE_CURRENT_LIST_DIR}/etcd_clients/client.c)
  target_link_libraries(etcdc_client PRIVATE etcdc::etcdc)
  set_target_properties(etcdc_client PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bench)
  add_dependencies(bench etcdc_client)
endif()

# Preloaded into servers; see the files.
foreach(x queue by_cpu)
  add_library(bench_preload_${x} MODULE EXCLUDE_FROM_ALL ${CMAKE_CURRENT_LIST_DIR}/preload_${x}.c)
  target_link_libraries(bench_preload_${x} PRIVATE ${CMAKE_DL_LIBS})
  set_target_properties(bench_preload_${x} PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bench PREFIX ""
                        OUTPUT_NAME preload_${x})
  add_dependencies(bench bench_preload_${x})
endforeach()

# What bench-check/instructions counts; built by default, because ctest runs that.
add_executable(answer_loop ${CMAKE_CURRENT_LIST_DIR}/answer_loop.c)
target_link_libraries(answer_loop PRIVATE gtm_dns_server gtm_dns_sign gtm_policies m)
set_target_properties(answer_loop PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bench)
if(TEST bench-check/instructions)
  set_tests_properties(bench-check/instructions PROPERTIES SKIP_RETURN_CODE 77)
endif()
