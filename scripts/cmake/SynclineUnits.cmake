# How sources become translation units, so that a full build and an edit both take little time.

# A larger unit makes an edit slower. A smaller one instantiates the same templates more often.
set(SYNCLINE_UNIT_BYTES_MAX 90000)
set(SYNCLINE_DAEMON_UNIT_BYTES_MAX 42000)  # its files include nearly every header

# With SYNCLINE_LARGE_UNITS, the folders that match a pattern are compiled together, whatever their
# size. Every unit spends several seconds on the templates that all units use. Each line has a
# name, a number of units and a pattern; the first match wins. These limits apply:
# - The compiler must stay below the memory that scripts/lib/common.sh allows for a job.
# - The linker's --wrap, which some tests use, misses calls within a unit. So node/link and
#   node/daemon must stay apart.
# - openssl_aes_tests replaces the unit of protocol/crypto, which must hold nothing else.
set(SYNCLINE_LARGE_UNITS_TABLE
  "control 1 ^protocol/(control|text)"
  "crypto 1 ^protocol/crypto"
  "protocol 1 ^protocol"
  "storage 1 ^storage"
  "tree 1 ^node/replica/(contents|observer|applier|tree|retention|archive|mass_change|history)"
  "replica 1 ^node/replica"
  "daemon 1 ^node/daemon"
  "folder 1 ^node/(folder|membership|home)"
  "network 1 ^node"
  "setup 1 ^cli/setup/(lb|import)"
  "commands 1 ^cli"
  "replica_tests 2 ^tests/unit/node/replica"
  "network_tests 1 ^tests/unit/node/(link|loop|server)"
  "tests 1 ^tests/unit"
  "sim 1 ^tests/sim")

set(SYNCLINE_FAULTY_FOLDERS "")
if(SYNCLINE_FAULTS)
  set(SYNCLINE_FAULTS_DIR ${CMAKE_SOURCE_DIR}/tests/sim/faults)
  find_program(SYNCLINE_PYTHON NAMES python3 HINTS /usr/bin REQUIRED)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${SYNCLINE_FAULTS_DIR}/edits.txt)
  file(STRINGS ${SYNCLINE_FAULTS_DIR}/edits.txt SYNCLINE_FAULTY_FOLDERS REGEX "^in ")
  list(TRANSFORM SYNCLINE_FAULTY_FOLDERS REPLACE "^in " "")
endif()

# Sets NAME to the large unit of FOLDER, and COUNT to the number of its parts. Both are empty if the
# folder has units of its own.
function(syncline_large_unit_of FOLDER NAME COUNT)
  set(${NAME} "" PARENT_SCOPE)
  set(${COUNT} "" PARENT_SCOPE)
  foreach(line IN LISTS SYNCLINE_LARGE_UNITS_TABLE)
    separate_arguments(line)
    list(POP_FRONT line name count pattern)
    if(SYNCLINE_LARGE_UNITS AND FOLDER MATCHES "${pattern}")
      set(${NAME} ${name} PARENT_SCOPE)
      set(${COUNT} ${count} PARENT_SCOPE)
      return()
    endif()
  endforeach()
endfunction()

# Compiles FOLDER's files, which follow, from a copy that has the planted faults.
function(syncline_unit_with_faults TARGET FOLDER)
  string(REPLACE "/" "_" copy "${FOLDER}.cpp")
  set(copy ${CMAKE_CURRENT_BINARY_DIR}/${copy})
  add_custom_command(OUTPUT ${copy}
    COMMAND ${SYNCLINE_PYTHON} ${SYNCLINE_FAULTS_DIR}/plant.py ${FOLDER} ${copy}
    DEPENDS ${SYNCLINE_FAULTS_DIR}/plant.py ${SYNCLINE_FAULTS_DIR}/edits.txt ${ARGN} VERBATIM)
  set_source_files_properties(${ARGN} PROPERTIES HEADER_FILE_ONLY ON)
  target_sources(${TARGET} PRIVATE ${copy})
  # Otherwise the copy, and with it all of TARGET, would wait for the libraries that TARGET links.
  string(REPLACE "/" "_" planting "plant_${FOLDER}")
  add_custom_target(${planting} DEPENDS ${copy})
  add_dependencies(${TARGET} ${planting})
  syncline_large_unit_of(${FOLDER} name count)
  if(name)
    set_source_files_properties(${copy} PROPERTIES UNITY_GROUP ${name}_0)
  endif()
endfunction()

# Divides FOLDER's files, which follow, into units of about equal size.
function(syncline_units_of_folder FOLDER)
  get_filename_component(name ${FOLDER} NAME)
  set(total 1)
  foreach(source IN LISTS ARGN)
    file(SIZE ${source} bytes)
    math(EXPR total "${total} + ${bytes}")
  endforeach()
  if(FOLDER STREQUAL "node/daemon")
    set(SYNCLINE_UNIT_BYTES_MAX ${SYNCLINE_DAEMON_UNIT_BYTES_MAX})
  endif()
  math(EXPR units "${total} / ${SYNCLINE_UNIT_BYTES_MAX} + 1")
  syncline_large_unit_of(${FOLDER} large count)
  if(large)
    set(name ${large})
    set(units ${count})
  endif()
  set(offset 0)
  foreach(source IN LISTS ARGN)
    file(SIZE ${source} bytes)
    math(EXPR unit "(${offset} + ${bytes} / 2) * ${units} / ${total}")
    math(EXPR offset "${offset} + ${bytes}")
    if(source MATCHES "_win32\\.cpp$")  # keeps the macros of Windows from the other files
      set(unit win32)
    endif()
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${name}_${unit})
  endforeach()
endfunction()

# Compiles the sources of each folder of TARGET together. Headers and templates are then compiled
# once per unit, which makes a full build several times as fast. The price: names in unnamed
# namespaces must be unique within a folder, and within a large unit.
function(syncline_unity TARGET)
  get_target_property(sources ${TARGET} SOURCES)
  set(folders "")
  foreach(source IN LISTS sources)
    get_filename_component(source ${source} ABSOLUTE)
    get_filename_component(folder ${source} DIRECTORY)
    file(RELATIVE_PATH folder ${CMAKE_SOURCE_DIR} ${folder})
    # The daemon's subfolders share their units, because each unit parses nearly every header.
    string(REGEX REPLACE "^node/daemon/.*" "node/daemon" folder "${folder}")
    list(APPEND folders ${folder})
    list(APPEND files_of_${folder} ${source})
  endforeach()
  list(REMOVE_DUPLICATES folders)
  foreach(folder IN LISTS folders)
    if(folder IN_LIST SYNCLINE_FAULTY_FOLDERS)
      syncline_unit_with_faults(${TARGET} ${folder} ${files_of_${folder}})
    else()
      syncline_units_of_folder(${folder} ${files_of_${folder}})
    endif()
  endforeach()
  set_target_properties(${TARGET} PROPERTIES UNITY_BUILD ${SYNCLINE_UNITY} UNITY_BUILD_MODE GROUP)
  # g++ takes an included source for a header, and warns of the unnamed namespaces in it.
  target_compile_options(${TARGET} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
endfunction()

# Precompiles the common headers for TARGET, and those that follow. Parsing them takes up to half of
# a unit's time. That pays from three units on, which only the node has among the large units.
function(syncline_precompile TARGET)
  if(SYNCLINE_UNITY AND SYNCLINE_LARGE_UNITS AND NOT "${TARGET}" MATCHES "^(syncline_node|node_tests)$")
    return()
  endif()
  target_precompile_headers(${TARGET} PRIVATE
    <algorithm> <chrono> <deque> <filesystem> <fstream> <functional> <future> <map> <random> <set>
    <span> <thread> <variant> <fmt/format.h> <protocol/error.h> ${ARGN})
endfunction()

# For targets in which little time is spent. Only debug builds are affected.
function(syncline_unoptimised)
  foreach(target IN LISTS ARGN)
    target_compile_options(${target} PRIVATE $<$<CONFIG:Debug>:-O0>)
  endforeach()
endfunction()
