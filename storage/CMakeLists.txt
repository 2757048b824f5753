syncline_sources(sources)
add_library(syncline_storage STATIC ${sources})
syncline_unity(syncline_storage)
target_link_libraries(syncline_storage PUBLIC syncline_protocol PRIVATE PkgConfig::LMDB Threads::Threads)
