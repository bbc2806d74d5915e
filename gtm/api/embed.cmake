# SPDX-License-Identifier: Apache-2.0
# cmake -DFROM=FOLDER -DTO=FILE.c -P embed.cmake: the built files of the operators' page as the table gtm_api_ui_files (api.h),
# each as it is and compressed, so that gtmd needs no folder at run time and no Node to be built.
set(type.html "text/html; charset=utf-8")
set(type.js "text/javascript; charset=utf-8")
set(type.css "text/css; charset=utf-8")
set(type.txt "text/plain; charset=utf-8")
set(type.json "application/json")
set(type.svg "image/svg+xml")

# With one octet more: C has no empty arrays. The table has each file's hash, so a compiler's cache sees every change.
function(add_array name path)
  file(APPEND ${TO}.new "static const unsigned char ${name}[] = {\n#embed \"${path}\" suffix(,)\n0};\n")
endfunction()

file(WRITE ${TO}.new "/* Made by gtm/api/embed.cmake. */\n#include \"gtm/api/api.h\"\n")
file(GLOB names RELATIVE ${FROM} ${FROM}/*)
set(count 0)
foreach(name ${names})
  get_filename_component(ending ${name} LAST_EXT)
  if(NOT name MATCHES "^[a-z0-9-]+\\.[a-z]+$" OR NOT DEFINED type${ending})
    message(FATAL_ERROR "${FROM}/${name}: a file of the page is named like app.js, with an ending that embed.cmake knows")
  endif()
  execute_process(COMMAND gzip -9 -n INPUT_FILE ${FROM}/${name} OUTPUT_FILE ${TO}.${count}.gz COMMAND_ERROR_IS_FATAL ANY)
  add_array(plain${count} ${FROM}/${name})
  add_array(gzip${count} ${TO}.${count}.gz)
  file(SHA256 ${FROM}/${name} sum)
  string(SUBSTRING ${sum} 0 16 sum)
  string(REGEX REPLACE "^index\\.html$" "" path ${name})
  string(APPEND rows "    {\"/${path}\", \"${type${ending}}\", \"${sum}\", plain${count}, sizeof(plain${count}) - 1, "
                     "gzip${count}, sizeof(gzip${count}) - 1},\n")
  math(EXPR count "${count} + 1")
endforeach()
file(APPEND ${TO}.new "const struct gtm_api_file gtm_api_ui_files[] = {\n${rows}};\nconst size_t gtm_api_ui_files_count = ${count};\n")
file(RENAME ${TO}.new ${TO})
