# SPDX-License-Identifier: Apache-2.0
# cmake -DMAJORS=15,17 -P embed.cmake: writes the libraries in the working folder into builds.c, as the table pg_library_builds.
string(REPLACE "," ";" majors "${MAJORS}")
foreach(major ${majors})
  file(SHA256 gtm_sync_commit_${major}.so sum) # so that a compiler's cache sees every change
  string(APPEND arrays "static const unsigned char build_${major}[] = { /* ${sum} */\n#embed \"gtm_sync_commit_${major}.so\"\n};\n")
  string(APPEND rows "    {${major}, build_${major}, sizeof(build_${major})},\n")
endforeach()
file(WRITE builds.c "/* Made by replication/sync_commit/embed.cmake. */\n#include \"replication/driver/postgresql/sync_commit_int.h\"\n"
                    "${arrays}const struct pg_library_build pg_library_builds[] = {\n${rows}    {0}};\n")
