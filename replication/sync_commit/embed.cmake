# SPDX-License-Identifier: Apache-2.0
# cmake -DMAJORS=15,17 -P embed.cmake: writes the libraries in the working folder into builds.c, as the table pg_library_builds.
string(REPLACE "," ";" majors "${MAJORS}")
string(REPEAT "." 64 line)
foreach(major ${majors})
  file(READ gtm_sync_commit_${major}.so hex HEX)
  string(REGEX REPLACE "(${line})" "\\1\n" hex "${hex}")
  string(REGEX REPLACE "([0-9a-f][0-9a-f])" "0x\\1," bytes "${hex}")
  string(APPEND arrays "static const unsigned char build_${major}[] = {\n${bytes}};\n")
  string(APPEND rows "    {${major}, build_${major}, sizeof(build_${major})},\n")
endforeach()
file(WRITE builds.c "/* Made by replication/sync_commit/embed.cmake. */\n#include \"replication/driver/postgresql/sync_commit_int.h\"\n"
                    "${arrays}const struct pg_library_build pg_library_builds[] = {\n${rows}    {0}};\n")
