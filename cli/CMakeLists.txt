# All but main(), so that the tests can link it.
syncline_sources(sources)
add_library(syncline_cli STATIC ${sources})
syncline_unity(syncline_cli)
set_source_files_properties(options_lb.cpp PROPERTIES UNITY_GROUP parser)  # it includes CLI11
target_link_libraries(syncline_cli PUBLIC syncline_protocol PRIVATE CLI11::CLI11 nlohmann_json::nlohmann_json PkgConfig::HTTPLIB)
target_link_libraries(syncline_cli PRIVATE PkgConfig::UV)
target_compile_definitions(syncline_cli PRIVATE SYNCLINE_VERSION="${PROJECT_VERSION}")

# Compiles lb/templates/ into the program, as a table of names and texts for lb/template.cpp.
file(GLOB templates CONFIGURE_DEPENDS lb/templates/*.mustache)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${templates})
set(table "")
foreach(template IN LISTS templates)
  get_filename_component(name ${template} NAME_WE)
  file(READ ${template} text)
  string(APPEND table "{\"${name}\", R\"mustache(${text})mustache\"},\n")
endforeach()
file(CONFIGURE OUTPUT lb_templates.inc CONTENT "@table@" @ONLY)
syncline_embed(monitoring kAlertRules integrate/alerts.yml)
syncline_embed(monitoring kDashboard integrate/dashboard.json)
file(CONFIGURE OUTPUT monitoring.inc CONTENT "@monitoring@" @ONLY)
target_include_directories(syncline_cli PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
target_include_directories(syncline_cli SYSTEM PRIVATE ${SYNCLINE_MUSTACHE} ${SYNCLINE_DTL})

add_executable(syncline main.cpp)
target_link_libraries(syncline PRIVATE syncline_cli)
install(TARGETS syncline RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
