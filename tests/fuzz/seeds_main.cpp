// fuzz-seeds            runs every seed, and a fixed series of mutations of it
// fuzz-seeds DIRECTORY  writes the seeds to DIRECTORY/TARGET/
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <random>

#include "tests/fuzz/targets.h"

using namespace syncline;
using namespace syncline::fuzz;

static void replay(const Target& target) {
  constexpr int kMutations = 100;
  const Seeds seeds = target.seeds();
  std::fprintf(stderr, "%s: %zu seeds\n", target.name, seeds.size());
  std::minstd_rand random;
  for (const Bytes& seed : seeds) {
    require(target.run(seed), "every seed is accepted");
    for (int i = 0; i < kMutations; ++i) {
      Bytes input = seed;
      const std::size_t at = random() % input.size();
      input[at] = static_cast<char>(random());
      if (i % 4 == 0) input.resize(at);
      target.run(input);
    }
  }
}

static void write_seeds(const Target& target, const std::filesystem::path& corpus) {
  std::filesystem::create_directories(corpus / target.name);
  int number = 0;
  for (const Bytes& seed : target.seeds())
    std::ofstream(corpus / target.name / ("seed-" + std::to_string(++number)), std::ios::binary)
        << seed;
}

int main(int argc, char** argv) {
  for (const Target& target : all_targets()) {
    if (argc > 1) {
      write_seeds(target, argv[1]);
    } else {
      replay(target);
    }
  }
}
