# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)
# Another project gets the library etcdc, and none of gtm's settings and dependencies.
if(NOT CMAKE_SOURCE_DIR STREQUAL CMAKE_CURRENT_SOURCE_DIR)
  add_subdirectory(gtm/etcdc)
  return()
endif()
project(gtm VERSION 0.1.0 LANGUAGES C DESCRIPTION "Global traffic manager and DR coordinator")

option(GTM_ASAN "AddressSanitizer" OFF)
option(GTM_UBSAN "UndefinedBehaviorSanitizer" OFF)
option(GTM_TSAN "ThreadSanitizer (uses the C11 twin of RCU)" OFF)
option(GTM_FUZZ "build the libFuzzer targets (clang only)" OFF)
option(GTM_COVERAGE "gcov instrumentation" OFF)
option(GTM_TESTS "build the unit tests" ON)
option(GTM_WERROR "warnings are errors: for who changes gtm, not for who builds it with a newer compiler" OFF)

if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo CACHE STRING "" FORCE)
endif()
set(CMAKE_C_STANDARD 11)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_C_FLAGS_RELWITHDEBINFO "-O2 -g")
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
include(GNUInstallDirs)

add_compile_definitions(_GNU_SOURCE GTM_VERSION="${PROJECT_VERSION}")
if(GTM_WERROR)
  add_compile_options(-Werror)
endif()
add_compile_options(-Wall -Wextra -Wshadow -Wstrict-prototypes -Wmissing-prototypes
                    -Wpointer-arith -Wwrite-strings -fno-common -fno-strict-aliasing)
include_directories(${CMAKE_SOURCE_DIR})

set(GTM_SAN_FLAGS "")
if(GTM_ASAN)
  list(APPEND GTM_SAN_FLAGS -fsanitize=address -fno-omit-frame-pointer)
endif()
if(GTM_UBSAN)
  list(APPEND GTM_SAN_FLAGS -fsanitize=undefined -fno-sanitize-recover=undefined)
endif()
if(GTM_TSAN)
  list(APPEND GTM_SAN_FLAGS -fsanitize=thread)
  add_compile_definitions(GTM_RCU_C11=1)
endif()
if(GTM_COVERAGE)
  list(APPEND GTM_SAN_FLAGS --coverage)
endif()
if(GTM_FUZZ)
  list(APPEND GTM_SAN_FLAGS -fsanitize=fuzzer-no-link)
endif()
if(GTM_SAN_FLAGS OR CMAKE_BUILD_TYPE STREQUAL "Debug")
  add_compile_definitions(GTM_CHECK_ANSWERS=1) # gtm_invariant_debug
endif()
add_compile_options(${GTM_SAN_FLAGS})
add_link_options(${GTM_SAN_FLAGS})

# Hardened as Debian's own programs are, and in every ordinary build: what is shipped is what was tested and measured.
if(NOT GTM_SAN_FLAGS AND NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
  add_compile_options(-fstack-protector-strong)
  if(NOT CMAKE_C_FLAGS MATCHES "_FORTIFY_SOURCE")
    add_compile_options(-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2)
  endif()
  add_link_options(LINKER:-z,relro,-z,now)
endif()

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
pkg_check_modules(EVENT REQUIRED IMPORTED_TARGET libevent_core libevent_extra libevent_openssl
                  libevent_pthreads)
pkg_check_modules(CJSON REQUIRED IMPORTED_TARGET libcjson)
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl)
pkg_check_modules(SSL REQUIRED IMPORTED_TARGET openssl)
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
pkg_check_modules(URCU REQUIRED IMPORTED_TARGET liburcu-qsbr)
pkg_check_modules(MMDB REQUIRED IMPORTED_TARGET libmaxminddb)
pkg_check_modules(LDNS REQUIRED IMPORTED_TARGET ldns)
pkg_check_modules(IDN2 REQUIRED IMPORTED_TARGET libidn2)
pkg_check_modules(PQ REQUIRED IMPORTED_TARGET libpq)
pkg_check_modules(HIREDIS REQUIRED hiredis)
pkg_check_modules(EXPAT REQUIRED IMPORTED_TARGET expat)
pkg_check_modules(CBC REQUIRED IMPORTED_TARGET cbc)
find_library(LOC_LIBRARY loc REQUIRED)

# A static library for each folder, linked with those below it only: a call upwards does not link (tests/lint/layers.py has
# the order). "folder/**" takes its subfolders along. Sources are found by glob, so that a new unit needs no line here.
function(gtm_library name dir)
  if(dir MATCHES "^(.*)/\\*\\*$")
    file(GLOB_RECURSE srcs CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${CMAKE_MATCH_1}/*.c)
  else()
    file(GLOB srcs CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${dir}/*.c)
  endif()
  add_library(${name} STATIC ${srcs})
  target_link_libraries(${name} PUBLIC ${ARGN} Threads::Threads m)
endfunction()

gtm_library(gtm_base gtm/base PkgConfig::CURL PkgConfig::EVENT PkgConfig::CJSON PkgConfig::SSL PkgConfig::URCU
            PkgConfig::IDN2)
gtm_library(gtm_model gtm/model/** gtm_base PkgConfig::YAML)
gtm_library(gtm_etcdc gtm/etcdc gtm_base)
gtm_library(gtm_coord gtm/coord gtm_etcdc gtm_model)
gtm_library(gtm_policies policies gtm_model)
gtm_library(gtm_aws gtm/aws gtm_model PkgConfig::EXPAT)
gtm_library(gtm_act gtm/act gtm_aws)
gtm_library(gtm_dns_wire dns/wire gtm_model PkgConfig::LDNS)
gtm_library(gtm_dns_zone dns/zone gtm_dns_wire)
gtm_library(gtm_dns_geo dns/geo gtm_dns_wire PkgConfig::MMDB ${LOC_LIBRARY})
gtm_library(gtm_dns_key dns/key gtm_dns_wire)
gtm_library(gtm_dns_proof dns/proof gtm_dns_zone gtm_dns_key)
gtm_library(gtm_dns_parent dns/parent gtm_dns_key gtm_dns_zone)
gtm_library(gtm_dns_answer dns/answer gtm_dns_proof gtm_dns_geo)
gtm_library(gtm_dns_sign dns/sign gtm_dns_proof)
gtm_library(gtm_dns_update dns/update gtm_dns_answer)
gtm_library(gtm_dns_server dns/server gtm_dns_update)
gtm_library(gtm_dns_xfer dns/xfer gtm_dns_answer)
gtm_library(gtm_health_probe health/probe gtm_model PkgConfig::CURL PkgConfig::SSL PkgConfig::LDNS)
gtm_library(gtm_health health gtm_health_probe)
gtm_library(gtm_replication_core replication/core gtm_model)
gtm_library(gtm_replication_store replication/store gtm_replication_core gtm_coord)
gtm_library(gtm_replication_driver replication/driver gtm_replication_core PkgConfig::PQ)
# Not as a target: its flags would reach every file that links this library.
target_link_libraries(gtm_replication_driver PUBLIC ${HIREDIS_LINK_LIBRARIES})
gtm_library(gtm_replication_agent replication/agent gtm_replication_driver gtm_replication_store)

# The rooms of gtmd: a line knows those above it.
set(gtm_rooms gtm_dns_server gtm_dns_xfer gtm_dns_sign gtm_dns_parent gtm_health gtm_policies gtm_replication_agent gtm_coord
              gtm_act)
foreach(line "publish state httpd" "signer" "trial"
        "config verdicts operations heartbeat users alerts signals"
        "cluster transfer groups capacity scouts kv parents" "emergency fates fleets keyless keyring moves plans records recover rollout"
        "forecasts costs drills traces updates" "api")
  separate_arguments(line)
  set(below ${gtm_rooms})
  foreach(room ${line})
    gtm_library(gtm_${room} gtm/${room} ${below})
    list(APPEND gtm_rooms gtm_${room})
  endforeach()
endforeach()

# The operators' page is committed as it was built, and compiled in.
file(GLOB page_files CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/gtm/ui/dist/*)
add_custom_command(OUTPUT page_files.c DEPENDS ${page_files} gtm/api/embed.cmake
                   COMMAND ${CMAKE_COMMAND} -DFROM=${CMAKE_SOURCE_DIR}/gtm/ui/dist -DTO=${CMAKE_BINARY_DIR}/page_files.c
                           -P ${CMAKE_SOURCE_DIR}/gtm/api/embed.cmake VERBATIM)
target_sources(gtm_api PRIVATE ${CMAKE_BINARY_DIR}/page_files.c)

# A program is main.c plus a library of the rest, so that tests can link the rest.
function(gtm_program name dir)
  file(GLOB srcs CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${dir}/*.c)
  if(NOT EXISTS ${CMAKE_SOURCE_DIR}/${dir}/main.c)
    return()
  endif()
  list(REMOVE_ITEM srcs ${CMAKE_SOURCE_DIR}/${dir}/main.c)
  add_library(${name}_lib STATIC ${srcs})
  target_link_libraries(${name}_lib PUBLIC ${ARGN})
  add_executable(${name} ${dir}/main.c)
  target_link_libraries(${name} PRIVATE ${name}_lib)
  install(TARGETS ${name} RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT ${name})
endfunction()

gtm_program(gtmd gtm/daemon ${gtm_rooms})
gtm_library(gtm_import gtm/import gtm_dns_wire)
gtm_program(gtmctl gtm/ctl gtm_import gtm_replication_core gtm_policies gtm_dns_proof gtm_model gtm_base PkgConfig::CURL)

# The only one that links CBC, and with it C++ and LAPACK.
gtm_program(gtm-solve gtm/solve gtm_policies PkgConfig::CBC)
target_link_options(gtm-solve PRIVATE LINKER:--as-needed)

# It is root: nothing but libc.
file(GLOB guard_srcs CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/gtm/guard/*.c)
add_executable(gtm-guard ${guard_srcs})
target_link_libraries(gtm-guard PRIVATE Threads::Threads)
add_dependencies(gtmd gtm-guard)
install(TARGETS gtm-guard RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT gtmd)

# libetcdc. Not with sanitizers: the tests have the same code as gtm_etcdc.
if(NOT GTM_SAN_FLAGS)
  set(ETCDC_INSTALL ON)
  if(CMAKE_INSTALL_PREFIX STREQUAL "/usr/local" AND CMAKE_INSTALL_LIBDIR STREQUAL "lib" AND CMAKE_LIBRARY_ARCHITECTURE)
    set(CMAKE_INSTALL_LIBDIR lib/${CMAKE_LIBRARY_ARCHITECTURE}) # is searched there, too, and the packages must have it
  endif()
  add_subdirectory(gtm/etcdc)
  target_link_options(etcdc PRIVATE LINKER:--no-undefined)
endif()

include(tests/tests.cmake OPTIONAL)
include(deploy/package.cmake OPTIONAL)
