# SPDX-License-Identifier: Apache-2.0
#
# The examples, against an installed etcdc: cmake -S THIS-FOLDER -B out && cmake --build out
cmake_minimum_required(VERSION 4.4)
project(etcdc_examples C CXX)
find_package(etcdc 0.1 REQUIRED)

add_executable(follow follow.c)
target_link_libraries(follow PRIVATE etcdc::static)

add_executable(lead lead.cpp)
target_link_libraries(lead PRIVATE etcdc::etcdc)
