// The entry point for libFuzzer. SYNCLINE_FUZZ_TARGET names the target.
#include <algorithm>
#include <cstdint>
#include <cstdlib>

#include "tests/fuzz/targets.h"

using namespace syncline::fuzz;

static Target chosen_target() {
  const char* variable = std::getenv("SYNCLINE_FUZZ_TARGET");
  const auto all = all_targets();
  const auto found =
      std::ranges::find(all, std::string_view(variable ? variable : ""), &Target::name);
  require(found != all.end(), "SYNCLINE_FUZZ_TARGET names a target");
  return *found;
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const Target target = chosen_target();
  target.run({reinterpret_cast<const char*>(data), size});
  return 0;
}
