syncline_sources(sources)
add_library(syncline_protocol STATIC ${sources})
syncline_unity(syncline_protocol)
syncline_precompile(syncline_protocol)
target_include_directories(syncline_protocol PUBLIC ${CMAKE_SOURCE_DIR})
target_include_directories(syncline_protocol SYSTEM PRIVATE ${SYNCLINE_DTL})
# dtl 1.20 has an error in a template that nobody uses, which both compilers refuse by default.
target_compile_options(syncline_protocol PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-template-body>)
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  set_source_files_properties(text/diff_lines.cpp PROPERTIES
    SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON
    COMPILE_OPTIONS "-fdelayed-template-parsing;-Wno-delayed-template-parsing-in-cxx20")
endif()
if(SYNCLINE_XXHASH_DISPATCH)
  target_compile_definitions(syncline_protocol PRIVATE SYNCLINE_XXHASH_DISPATCH)
endif()
if(SYNCLINE_IPSEC_MB)
  target_compile_definitions(syncline_protocol PRIVATE SYNCLINE_IPSEC_MB)
  target_link_libraries(syncline_protocol PRIVATE ${SYNCLINE_IPSEC_MB})
elseif(SYNCLINE_TARGET STREQUAL "linux-arm64")  # libsodium 1.0.18 has AES for x86 only
  pkg_check_modules(CRYPTO REQUIRED IMPORTED_TARGET libcrypto)
  target_compile_definitions(syncline_protocol PRIVATE SYNCLINE_OPENSSL_AES)
  target_link_libraries(syncline_protocol PRIVATE PkgConfig::CRYPTO)
endif()
target_link_libraries(syncline_protocol PUBLIC PkgConfig::SODIUM PkgConfig::XXHASH fmt::fmt
                      PRIVATE nlohmann_json::nlohmann_json PkgConfig::ZSTD syncline_blake3)
