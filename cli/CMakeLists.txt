# All but main(), so that the tests can link it.
syncline_sources(sources)
add_library(syncline_cli STATIC ${sources})
syncline_unity(syncline_cli)
target_link_libraries(syncline_cli PUBLIC syncline_protocol PRIVATE CLI11::CLI11 nlohmann_json::nlohmann_json PkgConfig::HTTPLIB)
target_compile_definitions(syncline_cli PRIVATE SYNCLINE_VERSION="${PROJECT_VERSION}")
add_executable(syncline main.cpp)
target_link_libraries(syncline PRIVATE syncline_cli)
install(TARGETS syncline RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
