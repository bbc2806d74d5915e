# SPDX-License-Identifier: Apache-2.0
#
# What gtm and etcdc need of the compiler. Sets GTM_LANGUAGE_OPTIONS, without which their code is wrong.
if(CMAKE_C_COMPILER_ID STREQUAL "GNU" AND CMAKE_C_COMPILER_VERSION VERSION_GREATER_EQUAL 16)
  # Without this, GCC's {0} clears only the first member of a union, and no padding.
  set(GTM_LANGUAGE_OPTIONS -fno-strict-aliasing -fzero-init-padding-bits=all)
elseif(CMAKE_C_COMPILER_ID STREQUAL "Clang" AND CMAKE_C_COMPILER_VERSION VERSION_GREATER_EQUAL 22)
  set(GTM_LANGUAGE_OPTIONS -fno-strict-aliasing)
else()
  message(FATAL_ERROR "${PROJECT_NAME} needs GCC 16 or Clang 22, but ${CMAKE_C_COMPILER} is ${CMAKE_C_COMPILER_ID} "
                      "${CMAKE_C_COMPILER_VERSION}. Name a newer one in CC, and configure in a new build folder.")
endif()
