# SPDX-License-Identifier: Apache-2.0
#
# etcdc for other programs: the targets etcdc::etcdc (shared) and etcdc::static, with what they need of gtm/base inside.
# It is a project by itself, a part of gtm's, or a part of yours; it sets nothing but properties of its own targets.
# gtm's programs do not link it: they have gtm_etcdc, beside all of gtm_base.
cmake_minimum_required(VERSION 4.4)
project(etcdc LANGUAGES C)
option(ETCDC_INSTALL "install etcdc" ${PROJECT_IS_TOP_LEVEL})
if(PROJECT_IS_TOP_LEVEL AND NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo)
endif()

get_filename_component(root ${CMAKE_CURRENT_LIST_DIR}/../.. ABSOLUTE)
include(${root}/gtm/compiler.cmake)
file(STRINGS ${root}/CMakeLists.txt version REGEX "^project\\(gtm VERSION")
string(REGEX MATCH "[0-9.]+" version "${version}")
set(abi 0) # rises when a program that was linked before would break; the package libetcdc0 has it in its name

find_package(PkgConfig REQUIRED)
set(requires libcurl libevent_core libevent_pthreads libcjson libssl libcrypto)
pkg_check_modules(ETCDC_NEEDS REQUIRED ${requires})
pkg_check_modules(ETCDC_VERSIONS QUIET libcurl>=7.87 libevent_core>=2.1.8 libcjson>=1.7.13 libssl>=3.0)
if(NOT ETCDC_VERSIONS_FOUND)
  message(FATAL_ERROR "etcdc needs at least libcurl 7.87, libevent 2.1.8, cJSON 1.7.13 and OpenSSL 3.0. Install newer ones, and add "
                      "the folder of their .pc files to PKG_CONFIG_PATH.")
endif()

file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/*.c)
foreach(unit assert backoff base64 buf clock err fs fs_look hex http http_codes http_files http_headers http_login
             http_pool http_proxy json json_print json_scan json_walk log loop map mem rand sha text thread tls turn url utf8)
  list(APPEND sources ${root}/gtm/base/${unit}.c)
endforeach()
add_library(etcdc_objects OBJECT ${sources})
# One entry for each file is enough for clang-tidy.
set_target_properties(etcdc_objects PROPERTIES C_STANDARD 23 C_EXTENSIONS OFF POSITION_INDEPENDENT_CODE ON EXPORT_COMPILE_COMMANDS OFF)
target_compile_definitions(etcdc_objects PRIVATE _GNU_SOURCE GTM_VERSION="${version}")
target_compile_options(etcdc_objects PRIVATE ${GTM_LANGUAGE_OPTIONS} -ffunction-sections ${ETCDC_NEEDS_CFLAGS})
target_include_directories(etcdc_objects BEFORE PRIVATE ${root})

# Users get these four in a folder of their own, not the whole tree on their include path; and those of gtm/base, which only
# C includes here, get C's linkage on the way.
set(include ${CMAKE_CURRENT_BINARY_DIR}/include)
foreach(header gtm/etcdc/etcdc.h gtm/base/clock.h gtm/base/err.h gtm/base/loop.h)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${root}/${header})
  file(READ ${root}/${header} text)
  if(NOT text MATCHES "extern \"C\"")
    string(REGEX REPLACE "(#include <[a-z]+\\.h>\n\n)(.*)#endif\n$"
           "\\1#ifdef __cplusplus\nextern \"C\" {\n#endif\n\n\\2#ifdef __cplusplus\n}\n#endif\n\n#endif\n" text "${text}")
  endif()
  file(CONFIGURE OUTPUT ${include}/${header} CONTENT "@text@" @ONLY)
endforeach()

add_library(etcdc SHARED $<TARGET_OBJECTS:etcdc_objects>)
add_library(etcdc_static STATIC $<TARGET_OBJECTS:etcdc_objects>)
add_library(etcdc::etcdc ALIAS etcdc)
add_library(etcdc::static ALIAS etcdc_static)
set_target_properties(etcdc PROPERTIES VERSION ${version} SOVERSION ${abi} LINK_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/libetcdc.map)
set_target_properties(etcdc_static PROPERTIES OUTPUT_NAME etcdc EXPORT_NAME static)
# nodelete: cJSON keeps our allocator and OpenSSL our destructors, and both call them after a dlclose.
target_link_options(etcdc PRIVATE LINKER:--version-script=${CMAKE_CURRENT_LIST_DIR}/libetcdc.map LINKER:--gc-sections
                    LINKER:--as-needed LINKER:-z,nodelete)
foreach(target etcdc etcdc_static)
  target_link_libraries(${target} PRIVATE ${ETCDC_NEEDS_LDFLAGS} -pthread m)
  target_include_directories(${target} INTERFACE $<BUILD_INTERFACE:${include}>)
endforeach()

if(NOT ETCDC_INSTALL)
  return()
endif()
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)
set(lib ${CMAKE_INSTALL_LIBDIR})
install(TARGETS etcdc etcdc_static EXPORT etcdc INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}
        LIBRARY DESTINATION ${lib} COMPONENT libetcdc${abi} NAMELINK_COMPONENT libetcdc-dev
        ARCHIVE DESTINATION ${lib} COMPONENT libetcdc-dev)
install(DIRECTORY ${include}/ DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT libetcdc-dev)
install(EXPORT etcdc NAMESPACE etcdc:: FILE etcdcConfig.cmake DESTINATION ${lib}/cmake/etcdc COMPONENT libetcdc-dev)
write_basic_package_version_file(etcdcConfigVersion.cmake VERSION ${version} COMPATIBILITY SameMajorVersion)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/etcdcConfigVersion.cmake DESTINATION ${lib}/cmake/etcdc COMPONENT libetcdc-dev)

# The prefix is known only then: `cmake --install --prefix` and cpack have their own.
list(JOIN requires " " requires)
install(CODE "set(version ${version})
              set(requires \"${requires}\")
              set(libdir \"${lib}\")
              set(includedir \"${CMAKE_INSTALL_INCLUDEDIR}\")
              get_filename_component(prefix \"\${CMAKE_INSTALL_PREFIX}/\" ABSOLUTE)
              cmake_path(ABSOLUTE_PATH libdir BASE_DIRECTORY \"\${prefix}\")
              cmake_path(ABSOLUTE_PATH includedir BASE_DIRECTORY \"\${prefix}\")
              file(INSTALL \"${CMAKE_CURRENT_LIST_DIR}/etcdc.pc.in\" DESTINATION \"\${libdir}/pkgconfig\" RENAME etcdc.pc)
              configure_file(\"${CMAKE_CURRENT_LIST_DIR}/etcdc.pc.in\" \"\$ENV{DESTDIR}\${libdir}/pkgconfig/etcdc.pc\" @ONLY
                             NO_SOURCE_PERMISSIONS)"
        COMPONENT libetcdc-dev)
