syncline_sources(sources)
add_library(syncline_node STATIC ${sources})
syncline_unity(syncline_node)
# Every folder of the node needs the variants of events and messages, which take seconds to parse.
syncline_precompile(syncline_node <spdlog/spdlog.h> replica/base/env.h)
target_link_libraries(syncline_node PUBLIC syncline_storage syncline_llhttp PkgConfig::UV
                      PRIVATE syncline_enet spdlog::spdlog nlohmann_json::nlohmann_json Threads::Threads
                              PkgConfig::PROMETHEUS)

target_compile_definitions(syncline_node PRIVATE SYNCLINE_VERSION="${PROJECT_VERSION}")

set(scripts base.js names.js times.js overview.js paged_list.js actions.js rewinds.js contents.js
            conflicts.js history.js recovery.js main.js)
list(TRANSFORM scripts PREPEND server/page/)
syncline_embed(page kPageHtml server/page/page.html)
syncline_embed(page kPageStyle server/page/page.css)
syncline_embed(page kPageScript ${scripts})
file(CONFIGURE OUTPUT web_page.inc CONTENT "@page@" @ONLY)
target_include_directories(syncline_node PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
target_include_directories(syncline_node SYSTEM PRIVATE ${SYNCLINE_TOML})

add_executable(synclined main.cpp)
syncline_unoptimised(synclined)
syncline_embed(help kHelpTexts help.txt)
file(CONFIGURE OUTPUT help_texts.inc CONTENT "@help@" @ONLY)
target_include_directories(synclined PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(synclined PRIVATE syncline_node CLI11::CLI11 spdlog::spdlog)
install(TARGETS synclined RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
