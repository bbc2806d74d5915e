# SPDX-License-Identifier: Apache-2.0
#
# Builds the library for each major version of PostgreSQL whose headers are here, and adds the results to the drivers' library.
set(GTM_PG_CONFIG "" CACHE STRING "pg_config of each PostgreSQL in an unusual place, separated by semicolons")
set(tools /opt/gtm-tools) # as in deploy/install-deps
if(DEFINED ENV{GTM_TOOLS})
  set(tools $ENV{GTM_TOOLS})
endif()
if(NOT CMAKE_CROSSCOMPILING)
  file(GLOB found /usr/lib/postgresql/*/bin/pg_config /usr/pgsql-*/bin/pg_config /usr/local/pgsql/bin/pg_config /usr/bin/pg_server_config
       ${tools}/postgresql-*/bin/pg_config)
endif()

# The server that loads it has no sanitizer, and its headers are GNU C.
get_directory_property(options COMPILE_OPTIONS)
list(FILTER options EXCLUDE REGEX "sanitize|profile|coverage|mllvm|runtime-counter")
set_directory_properties(PROPERTIES COMPILE_OPTIONS "${options};-fwrapv" LINK_OPTIONS "-s;LINKER:-z,relro,-z,now")

# The headers of a server that was built with a glibc before 2.26, as conda-forge's is, ask for this former part of locale.h.
file(CONFIGURE OUTPUT xlocale.h CONTENT "")

set(majors "")
set(libraries "")
foreach(pg_config ${GTM_PG_CONFIG} ${found})
  execute_process(COMMAND ${pg_config} --includedir-server OUTPUT_VARIABLE headers OUTPUT_STRIP_TRAILING_WHITESPACE)
  if(NOT EXISTS ${headers}/replication/syncrep.h)
    continue()
  endif()
  file(STRINGS ${headers}/pg_config.h major REGEX "^#define PG_MAJORVERSION ")
  string(REGEX MATCH "[0-9]+" major "${major}")
  # A version that nobody has tried with this source must not break the build.
  if(major LESS 13 OR major GREATER 19 OR major IN_LIST majors)
    continue()
  endif()
  add_library(gtm_sync_commit_${major} MODULE library.c)
  target_include_directories(gtm_sync_commit_${major} SYSTEM PRIVATE ${headers} ${CMAKE_CURRENT_BINARY_DIR})
  set_target_properties(gtm_sync_commit_${major} PROPERTIES PREFIX "" C_EXTENSIONS ON)
  list(APPEND majors ${major})
  list(APPEND libraries gtm_sync_commit_${major})
endforeach()

list(SORT majors)
list(JOIN majors ", " listed)
if(majors)
  message(STATUS "The commit library is built for PostgreSQL ${listed}")
else()
  message(NOTICE "No headers of a PostgreSQL server were found, so this gtm has no commit library. Install postgresql-server-dev-all, "
                 "or set GTM_PG_CONFIG.")
endif()

list(JOIN majors "," listed)
add_custom_command(OUTPUT builds.c DEPENDS ${libraries} embed.cmake
                   COMMAND ${CMAKE_COMMAND} -DMAJORS=${listed} -P ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake VERBATIM)
add_library(gtm_sync_commit_builds STATIC builds.c)
target_link_libraries(gtm_sync_commit_builds PRIVATE PkgConfig::PQ)
