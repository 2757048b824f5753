# A FileSystem in memory, with crashes and faults, for the unit tests and the simulator.
file(GLOB sources CONFIGURE_DEPENDS *.cpp)
add_library(memory_disk STATIC ${sources})
syncline_unity(memory_disk)
target_link_libraries(memory_disk PUBLIC syncline_storage)
