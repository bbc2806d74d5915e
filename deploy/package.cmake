# SPDX-License-Identifier: Apache-2.0
#
# What `cmake --install` and `cpack` put where. The packages: gtmd (daemon, units, tools, manual), gtmctl, gtm-node (the
# unit for etcd; it depends on all that gtmctl join needs), gtm-solve, which brings CBC along and is needed by no other, and
# the library etcdc, which gtm/etcdc installs. deploy/debian has the rest.
set(debian ${CMAKE_SOURCE_DIR}/deploy/debian)
set(staged ${CMAKE_BINARY_DIR}/package)
set(docs ${CMAKE_INSTALL_DATAROOTDIR}/doc)
set(packages gtmd gtmctl gtm-node gtm-solve)
add_custom_target(packaged) # all that is installed, without the tests
add_dependencies(packaged gtmctl)
configure_file(${debian}/finish.cmake.in ${staged}/finish.cmake @ONLY)

# Completion, made by gtmctl itself, where each shell looks for it.
if(NOT CMAKE_CROSSCOMPILING)
  set(completions ${CMAKE_BINARY_DIR}/completions)
  foreach(shell bash zsh fish)
    add_custom_command(
      OUTPUT ${completions}/${shell}
      COMMAND ${CMAKE_COMMAND} -E make_directory ${completions}
      COMMAND gtmctl completion ${shell} > ${completions}/${shell}
      DEPENDS gtmctl
      VERBATIM)
  endforeach()
  add_custom_target(completions ALL DEPENDS ${completions}/bash ${completions}/zsh ${completions}/fish)
  add_dependencies(packaged completions)
  install(FILES ${completions}/bash DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions RENAME gtmctl
          COMPONENT gtmctl)
  install(FILES ${completions}/zsh DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions RENAME _gtmctl
          COMPONENT gtmctl)
  install(FILES ${completions}/fish DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d RENAME gtmctl.fish
          COMPONENT gtmctl)
endif()

if(GTM_CTL_ONLY)
  install(FILES deploy/man/gtmctl.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
  install(FILES ${debian}/copyright DESTINATION ${docs}/gtmctl)
  install(PROGRAMS deploy/make-certs DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/gtm)
  install(SCRIPT ${staged}/finish.cmake)
  return()
endif()
add_dependencies(packaged gtmd gtm-solve)

# Installs a page without the parts that match the expressions: those are about the source tree.
function(gtm_install_page page component)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${page})
  file(READ ${page} text)
  math(EXPR last "${ARGC} - 1")
  foreach(i RANGE 2 ${last}) # not ARGN: a list does not bear their brackets
    string(REGEX REPLACE "${ARGV${i}}" "\n" text "${text}")
  endforeach()
  string(REPLACE "](deploy/" "](" text "${text}")
  file(CONFIGURE OUTPUT ${staged}/${component}/README.md CONTENT "@text@" @ONLY)
  install(FILES ${staged}/${component}/README.md DESTINATION ${docs}/${component} COMPONENT ${component})
endfunction()

install(FILES deploy/systemd/gtmd.service deploy/systemd/gtm-agent.service deploy/systemd/gtm-guard@.service
              deploy/systemd/gtm-agent-mysql.service deploy/systemd/gtm-agent-redis.service deploy/systemd/gtm-agent-valkey.service
              deploy/systemd/gtm-renew.service deploy/systemd/gtm-renew.timer
              deploy/systemd/gtm-mysql-options.socket deploy/systemd/gtm-mysql-options@.service
              deploy/systemd/gtm-database-unit@.socket deploy/systemd/gtm-database-unit@.service deploy/systemd/gtm-handover@.service
              deploy/systemd/gtm-proxy-agent@.service deploy/systemd/gtm-haproxy@.service deploy/systemd/gtm-pgbouncer@.service
        DESTINATION lib/systemd/system COMPONENT gtmd)
install(FILES deploy/systemd/gtm-etcd.service deploy/systemd/gtm-etcd-disconnect.path deploy/systemd/gtm-etcd-disconnect.service
        DESTINATION lib/systemd/system COMPONENT gtm-node)
install(PROGRAMS deploy/etcd-disconnect DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/gtm COMPONENT gtm-node)
install(FILES deploy/systemd/gtm.sysusers DESTINATION lib/sysusers.d RENAME gtm.conf COMPONENT gtmd)
install(PROGRAMS deploy/geoip-update deploy/make-certs deploy/backup-pgbackrest deploy/backup-barman
                 deploy/mysql-options deploy/mysql-stop deploy/database-unit deploy/database-stop
        DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/gtm COMPONENT gtmd)
# Not in /etc: a node.yaml there lets the service start, and is the operator's own. Not with the documentation, which small
# systems leave out.
install(DIRECTORY deploy/examples/standalone/ DESTINATION ${CMAKE_INSTALL_DATADIR}/gtm/skeleton COMPONENT gtmd)
install(FILES deploy/commit-outcome.sql DESTINATION ${CMAKE_INSTALL_DATADIR}/gtm COMPONENT gtmd)

# gtmctl(1) and gtm-solve(1) go with their programs, all else with the daemon. The pages link to copies beside their folder.
file(GLOB man_pages CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/deploy/man/*.[1-8])
foreach(page ${man_pages})
  string(REGEX REPLACE ".*\\.([1-8])$" "\\1" section ${page})
  get_filename_component(component ${page} NAME_WE)
  if(NOT component IN_LIST packages)
    set(component gtmd)
  endif()
  install(FILES ${page} DESTINATION ${CMAKE_INSTALL_MANDIR}/man${section} COMPONENT ${component})
endforeach()
install(FILES ${man_pages} DESTINATION ${docs}/gtmd/man COMPONENT gtmd)

# What is about the source stays with it.
gtm_install_page(README.md gtmd "\nOn a fresh Debian.*\n\n!\\[[^\n]*\n" "\n## Install\n\n```sh[^`]*```\n\n"
                 "\n\\| \\[Contributing\\][^\n]*\n")
install(FILES deploy/openapi.yaml DESTINATION ${docs}/gtmd COMPONENT gtmd)
foreach(folder docs examples prometheus grafana)
  if(EXISTS ${CMAKE_SOURCE_DIR}/deploy/${folder})
    install(DIRECTORY deploy/${folder} DESTINATION ${docs}/gtmd COMPONENT gtmd
            REGEX "/(docs/contributing|etcdc|__pycache__)$|/(prometheus|grafana)/(README\\.md|[^/]*\\.py)$" EXCLUDE)
  endif()
endforeach()

if(TARGET etcdc)
  list(APPEND packages libetcdc0 libetcdc-dev)
  add_dependencies(packaged etcdc etcdc_static)
  gtm_install_page(deploy/docs/contributing/etcdc.md libetcdc-dev "\n## Pitfalls that.*")
  install(DIRECTORY deploy/examples/etcdc/ DESTINATION ${docs}/libetcdc-dev/examples COMPONENT libetcdc-dev)
endif()

# Last, for it goes over what was installed: the prefix into units and pages, compression, the changelog.
foreach(package ${packages})
  install(FILES ${debian}/copyright DESTINATION ${docs}/${package} COMPONENT ${package})
endforeach()
configure_file(${debian}/cpack.cmake.in ${staged}/cpack.cmake @ONLY)
install(SCRIPT ${staged}/finish.cmake ALL_COMPONENTS)

set(CPACK_GENERATOR DEB)
set(CPACK_PROJECT_CONFIG_FILE ${staged}/cpack.cmake) # version, maintainer, and what depends on them
set(CPACK_PACKAGE_NAME gtm)
set(CPACK_PACKAGE_VENDOR gtm)
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "") # each package has its own
set(CPACK_SET_DESTDIR ON) # so that what is installed knows its prefix
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_COMPONENTS_ALL ${packages})
set(CPACK_COMPONENTS_GROUPING ONE_PER_GROUP)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_INSTALL_DEFAULT_DIRECTORY_PERMISSIONS
    OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_PRIORITY optional)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)

# CPack takes the files of deploy/debian by their final names.
foreach(package ${packages})
  string(TOUPPER ${package} upper)
  file(GLOB files CONFIGURE_DEPENDS RELATIVE ${debian} ${debian}/${package}.*)
  foreach(file ${files})
    get_filename_component(name ${file} LAST_EXT)
    string(SUBSTRING ${name} 1 -1 name)
    configure_file(${debian}/${file} ${staged}/${package}/${name} COPYONLY)
    list(APPEND CPACK_DEBIAN_${upper}_PACKAGE_CONTROL_EXTRA ${staged}/${package}/${name})
  endforeach()
endforeach()
include(CPack)
