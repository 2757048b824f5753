# Samples of the formats of each release, which all later ones must read. See CONTRIBUTING.md.
add_executable(frozen-samples samples_main.cpp)
target_link_libraries(frozen-samples PRIVATE fuzz_targets)

file(GLOB samples CONFIGURE_DEPENDS */wire.txt)
add_test(NAME frozen.wire COMMAND frozen-samples read ${samples})
