# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 4.4)
# Another project gets the library etcdc, and none of gtm's settings and dependencies.
if(NOT CMAKE_SOURCE_DIR STREQUAL CMAKE_CURRENT_SOURCE_DIR)
  add_subdirectory(gtm/etcdc)
  return()
endif()
project(gtm VERSION 0.4.0 LANGUAGES C DESCRIPTION "Global traffic manager and DR coordinator")
if(NOT CMAKE_SYSTEM_NAME STREQUAL "Linux")
  message(FATAL_ERROR "gtm and gtmctl need Linux. Use a Linux host or virtual machine: see deploy/docs/start/install.md.")
endif()
include(gtm/compiler.cmake)

option(GTM_ASAN "AddressSanitizer" OFF)
option(GTM_UBSAN "UndefinedBehaviorSanitizer" OFF)
option(GTM_TSAN "ThreadSanitizer (uses the C11 twin of RCU)" OFF)
option(GTM_FUZZ "build the libFuzzer targets (clang only)" OFF)
option(GTM_COVERAGE "count the lines that run: for llvm-cov with clang, and for gcov with gcc" OFF)
option(GTM_CTL_ONLY "build and install only gtmctl, without the libraries of the server" OFF)
option(GTM_TESTS "build the unit tests" ON)
option(GTM_WERROR "warnings are errors: for who changes gtm, not for who builds it with a newer compiler" OFF)

if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo CACHE STRING "" FORCE)
endif()
set(CMAKE_C_STANDARD 23)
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
                    -Wpointer-arith -Wwrite-strings -fno-common ${GTM_LANGUAGE_OPTIONS})
# Nodes of different architectures must compute the same hashes and shares. On arm64, char is unsigned by default, and clang
# fuses a multiplication with an addition, which rounds differently.
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  add_compile_options(-fsigned-char -ffp-contract=off)
endif()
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
if(GTM_COVERAGE AND CMAKE_C_COMPILER_ID STREQUAL "Clang") # %c keeps the counters in the file, so they survive SIGKILL
  list(APPEND GTM_SAN_FLAGS -fprofile-instr-generate=${CMAKE_BINARY_DIR}/profiles/other.%m%c.profraw)
  add_compile_options(-fcoverage-mapping -fprofile-update=atomic -mllvm -runtime-counter-relocation)
elseif(GTM_COVERAGE)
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

# gtm_require(PREFIX DEBIAN-PACKAGE MINIMUM MODULE...) makes the target PkgConfig::PREFIX, or adds a line to `missing`.
set(missing "")
macro(gtm_require prefix package minimum module)
  pkg_check_modules(${prefix} QUIET IMPORTED_TARGET ${module}>=${minimum} ${ARGN})
  if(NOT ${prefix}_FOUND)
    execute_process(COMMAND ${PKG_CONFIG_EXECUTABLE} --modversion ${module} ${ARGN} OUTPUT_VARIABLE found RESULT_VARIABLE absent ERROR_QUIET)
    string(REGEX REPLACE "\n.*" "" found "${found}")
    if(absent)
      set(found none)
    endif()
    string(APPEND missing "  ${module} ${minimum} or later, found ${found} (Debian's ${package})\n")
  endif()
endmacro()

# A comment names what sets the minimum. The other libraries have had all that gtm calls for over ten years.
include(CheckSymbolExists)
set(CMAKE_REQUIRED_DEFINITIONS -D_GNU_SOURCE)
check_symbol_exists(posix_spawn_file_actions_addclosefrom_np spawn.h GTM_HAVE_GLIBC)
if(NOT GTM_HAVE_GLIBC)
  string(APPEND missing "  glibc 2.34 or later, as in Debian 12, Ubuntu 22.04 and RHEL 9\n")
endif()
gtm_require(EVENT libevent-dev 2.1.8 libevent_core libevent_extra libevent_openssl libevent_pthreads) # evhttp_set_bevcb, in a stable release
gtm_require(CJSON libcjson-dev 1.7.13 libcjson) # cJSON_ParseWithLengthOpts
gtm_require(CURL libcurl4-openssl-dev 7.87 libcurl) # CURLOPT_QUICK_EXIT
gtm_require(SSL libssl-dev 3.0 openssl) # OSSL_PARAM_BLD
gtm_require(YAML libyaml-dev 0.1 yaml-0.1)
gtm_require(LDNS libldns-dev 1.8.0 ldns) # LDNS_RDF_TYPE_SVCPARAMS
gtm_require(IDN2 libidn2-dev 2.0.0 libidn2) # idn2_to_ascii_8z
if(NOT GTM_CTL_ONLY)
  gtm_require(URCU liburcu-dev 0.7 liburcu-qsbr)
  gtm_require(MMDB libmaxminddb-dev 1.0 libmaxminddb)
  gtm_require(LOC libloc-dev 0.9.9 libloc) # headers in libloc/
  gtm_require(CARES libc-ares-dev 1.12 libcares) # ARES_OPT_NOROTATE
  gtm_require(PQ libpq-dev 14 libpq) # PQenterPipelineMode
  gtm_require(HIREDIS libhiredis-dev 0.13 hiredis) # hiredis.pc
  gtm_require(MARIADB libmariadb-dev 3.0 libmariadb) # MYSQL_OPT_SSL_ENFORCE
  gtm_require(ZLIB zlib1g-dev 1.2.4 zlib) # inflateReset2
  gtm_require(EXPAT libexpat1-dev 2.0 expat)
  gtm_require(CBC coinor-libcbc-dev 2.10 cbc) # Cbc_bestSolution
  find_library(CJOSE_LIBRARY cjose) # its pkg-config file asks for headers of jansson, which gtm does not need
  if(NOT CJOSE_LIBRARY)
    string(APPEND missing "  cjose, found none (Debian's libcjose-dev)\n")
  endif()
endif()
if(missing)
  message(FATAL_ERROR "gtm needs these libraries with their headers:\n${missing}"
                      "On Debian or Ubuntu, run deploy/install-deps --build. Elsewhere, install them and add the folder of their .pc "
                      "files to PKG_CONFIG_PATH. gtmctl alone needs fewer libraries: configure with -DGTM_CTL_ONLY=ON.")
endif()

# The name of a folder's library: gtm/failover/drills is gtm_drills, and dns/wire is gtm_dns_wire.
function(gtm_library_name dir ret_var)
  string(REGEX REPLACE "^gtm/(.*/)?" "" name ${dir})
  string(REPLACE "/" "_" name ${name})
  set(${ret_var} gtm_${name} PARENT_SCOPE)
endfunction()

# A static library for each folder of gtm/layers.txt, linked only with those that it may use, so that a call upwards does not
# link. Sources are found by glob, so a new unit needs no line here. A program's main.c stays out, so that tests can link the rest.
function(gtm_libraries layers)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${layers})
  set(taken ${CMAKE_SOURCE_DIR}/replication/sync_commit/library.c) # its folder builds it, once for each PostgreSQL
  file(STRINGS ${layers} lines REGEX "^[^#]")
  foreach(line ${lines})
    string(REGEX MATCHALL "[^][ ]+" words "${line}")
    set(made "")
    if(line MATCHES "^\\[")
      list(POP_FRONT words wing)
      set(below "")
      foreach(used ${words})
        list(APPEND below ${brings_${used}})
      endforeach()
      continue()
    endif()
    foreach(word ${words})
      string(REPLACE "/**" "" dir ${word})
      if(word STREQUAL dir)
        file(GLOB srcs CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${dir}/*.c)
      else()
        file(GLOB_RECURSE srcs CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${dir}/*.c)
      endif()
      list(REMOVE_ITEM srcs ${taken} ${CMAKE_SOURCE_DIR}/${dir}/main.c)
      if(srcs)
        list(APPEND taken ${srcs})
        gtm_library_name(${dir} name)
        add_library(${name} STATIC ${srcs})
        set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL ${GTM_CTL_ONLY})
        target_link_libraries(${name} PUBLIC ${below} Threads::Threads m)
        list(APPEND made ${name})
        set(brings_${dir} ${name})
      endif()
    endforeach()
    if(made)
      set(below ${made})
    endif()
    set(brings_${wing} ${below})
  endforeach()
endfunction()
gtm_libraries(${CMAKE_SOURCE_DIR}/gtm/layers.txt)

function(gtm_program name dir package)
  gtm_library_name(${dir} library)
  add_executable(${name} ${dir}/main.c)
  target_link_libraries(${name} PRIVATE ${library})
  install(TARGETS ${name} RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT ${package})
endfunction()

# A program gets every library of the folders below it, and needs only those that it calls.
add_link_options(LINKER:--as-needed)
target_link_libraries(gtm_base PUBLIC PkgConfig::CURL PkgConfig::EVENT PkgConfig::CJSON PkgConfig::SSL
                      $<TARGET_NAME_IF_EXISTS:PkgConfig::URCU> PkgConfig::IDN2)
target_link_libraries(gtm_model PUBLIC PkgConfig::YAML)
target_link_libraries(gtm_dns_wire PUBLIC PkgConfig::LDNS)
gtm_program(gtmctl gtm/ctl gtmctl)
if(GTM_CTL_ONLY)
  set_source_files_properties(gtm/base/rcu.c PROPERTIES HEADER_FILE_ONLY ON) # the only user of liburcu there
  include(deploy/package.cmake OPTIONAL)
  return()
endif()

target_link_libraries(gtm_providers PUBLIC PkgConfig::EXPAT)
target_link_libraries(gtm_dns_geo PUBLIC PkgConfig::MMDB PkgConfig::LOC)
# hiredis is not named as a target, whose flags would reach every file that links this library.
target_link_libraries(gtm_health_probe PUBLIC PkgConfig::LDNS ${HIREDIS_LINK_LIBRARIES} PRIVATE PkgConfig::PQ PkgConfig::ZLIB)
target_link_libraries(gtm_replication_driver PUBLIC PkgConfig::PQ ${HIREDIS_LINK_LIBRARIES} ${MARIADB_LINK_LIBRARIES})
add_subdirectory(replication/sync_commit)
target_link_libraries(gtm_replication_driver PRIVATE gtm_sync_commit_builds)
target_link_libraries(gtm_dns_channel PUBLIC PkgConfig::CARES)
target_link_libraries(gtm_login PUBLIC ${CJOSE_LIBRARY})
# Only gtm-solve links CBC, and with it C++ and LAPACK.
target_link_libraries(gtm_solve PUBLIC PkgConfig::CBC)

# The operators' page is committed as it was built, and compiled in.
file(GLOB page_files CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/gtm/ui/dist/*)
add_custom_command(OUTPUT page_files.c DEPENDS ${page_files} gtm/api/embed.cmake
                   COMMAND ${CMAKE_COMMAND} -DFROM=${CMAKE_SOURCE_DIR}/gtm/ui/dist -DTO=${CMAKE_BINARY_DIR}/page_files.c
                           -P ${CMAKE_SOURCE_DIR}/gtm/api/embed.cmake VERBATIM)
target_sources(gtm_api PRIVATE ${CMAKE_BINARY_DIR}/page_files.c)

gtm_program(gtmd gtm/daemon gtmd)
gtm_program(gtm-solve gtm/capacity/solve gtm-solve)
gtm_program(gtm-guard replication/guard gtmd) # it runs as root, so it uses nothing but libc
add_dependencies(gtmd gtm-guard)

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
