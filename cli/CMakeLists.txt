# All but main(), so that the tests can link it.
syncline_sources(sources)
set(parser_sources ${sources})
list(FILTER parser_sources INCLUDE REGEX "/cli/parser/[^/]*$")
list(REMOVE_ITEM sources ${parser_sources})
add_library(syncline_cli STATIC ${sources})
syncline_unity(syncline_cli)
syncline_precompile(syncline_cli <protocol/control/control.h>)
syncline_unoptimised(syncline_cli)
target_link_libraries(syncline_cli PUBLIC syncline_protocol PRIVATE nlohmann_json::nlohmann_json PkgConfig::HTTPLIB)
target_link_libraries(syncline_cli PRIVATE PkgConfig::UV Threads::Threads)
target_compile_definitions(syncline_cli PRIVATE SYNCLINE_VERSION="${PROJECT_VERSION}")

# Every run declares all commands. Without optimisation, that is half of a short command's time, and
# the tests run tens of thousands. The objects are linked first, so that their templates are used.
add_library(syncline_parser OBJECT ${parser_sources})
syncline_unity(syncline_parser)
target_link_libraries(syncline_parser PRIVATE syncline_protocol CLI11::CLI11)
target_compile_definitions(syncline_parser PRIVATE SYNCLINE_VERSION="${PROJECT_VERSION}")
target_include_directories(syncline_parser PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(syncline_cli INTERFACE $<TARGET_OBJECTS:syncline_parser>)

# Compiles setup/lb/templates/ into the program, as a table of names and texts for template.cpp.
file(GLOB templates CONFIGURE_DEPENDS setup/lb/templates/*.mustache)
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
syncline_embed(help kHelpTexts help.txt)
file(CONFIGURE OUTPUT help_texts.inc CONTENT "@help@" @ONLY)
syncline_embed(man_frame kManFrame syncline.1.in)
file(CONFIGURE OUTPUT man_frame.inc CONTENT "@man_frame@" @ONLY)
target_include_directories(syncline_cli PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
target_include_directories(syncline_cli SYSTEM PRIVATE ${SYNCLINE_MUSTACHE} ${SYNCLINE_DTL})
# dtl 1.20 has an error in a template that nobody uses. Since version 19, clang refuses that.
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  set_source_files_properties(status/diff_lines.cpp PROPERTIES
    SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON
    COMPILE_OPTIONS "-fdelayed-template-parsing;-Wno-delayed-template-parsing-in-cxx20")
endif()

add_executable(syncline main.cpp)
target_link_libraries(syncline PRIVATE syncline_cli)
install(TARGETS syncline RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
