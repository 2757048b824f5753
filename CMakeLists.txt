cmake_minimum_required(VERSION 4.4)
project(syncline VERSION 1.8.0 LANGUAGES CXX C
        DESCRIPTION "Multi-master synchronisation of a web farm's upload folders")

list(APPEND CMAKE_MODULE_PATH ${CMAKE_SOURCE_DIR}/scripts/cmake)
include(GNUInstallDirs)
include(SynclineOptions)
include(SynclineUnits)
include(SynclineLibraries)

if(WIN32)
  add_compile_definitions(NOMINMAX NOGDI WIN32_LEAN_AND_MEAN)
endif()

# One target per layer. tests/lint/layers.py says which folder may include which.
add_subdirectory(protocol)
add_subdirectory(storage)
add_subdirectory(node)
add_subdirectory(cli)
if(WIN32)
  include(SynclineWindows)
else()
  add_subdirectory(scripts/packaging)
endif()

if(BUILD_TESTING)
  enable_testing()
  if(WIN32)
    add_subdirectory(tests/windows)
  else()
    add_subdirectory(tests)
  endif()
endif()
