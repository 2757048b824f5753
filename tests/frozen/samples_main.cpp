// frozen-samples read FILE...      checks the wire samples of earlier releases
// frozen-samples write             prints those of this release
// frozen-samples home HOME FOLDER  makes the home of a node whose secrets are no secret
#include <fmt/format.h>
#include <sodium.h>

#include <algorithm>
#include <fstream>
#include <iostream>
#include <sstream>

#include "node/home/home_setup.h"
#include "protocol/packing.h"
#include "tests/fuzz/targets.h"

namespace {

using namespace syncline;

// What a later release owes a sample. Reading it alone would not show two fields that have changed
// places. So one of today's seeds, which is made from the same values, must have the same bytes.
constexpr std::string_view kRead = "read", kWrite = "write";
constexpr std::size_t kHexPerLine = 96;

// The others depend on the processor's ciphers, on chance, or on the version of zstd.
bool has_one_form(std::string_view target, BytesView seed) {
  return target != "handshake" && target != "enet" && target != "delta" &&
         !(target == "messages" && is_packed(seed));
}

// Replies on the control socket grow with each release, and only its own programs read them.
bool is_frozen(std::string_view target, BytesView seed) {
  return target != "http" && (target != "control" || !seed.starts_with('{'));
}

int write_samples() {
  for (const fuzz::Target& target : fuzz::all_targets()) {
    fuzz::Seeds seeds = target.seeds();
    if (target.name == std::string_view("replica")) seeds.resize(1);  // the rest is in "messages"
    for (const Bytes& seed : seeds) {
      if (!is_frozen(target.name, seed)) continue;
      fmt::print("{} {}\n", has_one_form(target.name, seed) ? kWrite : kRead, target.name);
      const std::string hex = to_hex(seed);
      for (std::size_t at = 0; at < hex.size(); at += kHexPerLine)
        fmt::print("  {}\n", hex.substr(at, kHexPerLine));
    }
  }
  return 0;
}

struct Sample {
  std::string place, duty{}, target{}, hex{};
};

std::vector<Sample> parse_samples(const std::string& path) {
  std::vector<Sample> samples;
  std::ifstream file(path);
  std::size_t number = 1;
  for (std::string line; std::getline(file, line); ++number) {
    if (line.starts_with("  ") && !samples.empty()) {
      samples.back().hex += line.substr(2);
      continue;
    }
    Sample& sample = samples.emplace_back(Sample{fmt::format("{}:{}", path, number)});
    std::istringstream(line) >> sample.duty >> sample.target;
  }
  fuzz::require(!samples.empty(), "a file has samples");
  return samples;
}

// Returns what is wrong, or "".
std::string check_sample(const Sample& sample) {
  static const std::vector<fuzz::Target> targets = fuzz::all_targets();
  const auto target = std::ranges::find(targets, sample.target, &fuzz::Target::name);
  const auto bytes = from_hex(sample.hex);
  if (target == targets.end() || !bytes || (sample.duty != kRead && sample.duty != kWrite))
    return "this is no sample";
  if (!target->run(*bytes)) return "this release cannot read it";
  if (sample.duty == kWrite && std::ranges::count(target->seeds(), *bytes) == 0)
    return "no seed in tests/fuzz is written like this any more";
  return {};
}

int read_samples(std::span<char*> files) {
  int status = 0;
  for (const char* file : files) {
    for (const Sample& sample : parse_samples(file)) {
      const std::string fault = check_sample(sample);
      if (fault.empty()) continue;
      fmt::print(stderr, "{}: {}\n", sample.place, fault);
      status = 1;
    }
  }
  return status;
}

// The key comes from standard input.
int make_home(const SetupOptions& options) {
  std::string text;
  std::cin >> text;
  const Token key = parse_token(text).value();
  Identity identity;
  const Key32 seed = Key32::from(Bytes(Key32::size, '\1'));
  crypto_sign_seed_keypair(identity.node.bytes.data(), identity.signing.bytes.data(),
                           seed.bytes.data());
  crypto_sign_ed25519_sk_to_curve25519(identity.link.secret.bytes.data(),
                                       identity.signing.bytes.data());
  crypto_scalarmult_base(identity.link.public_key.bytes.data(), identity.link.secret.bytes.data());
  const Member self =
      with_admission(make_member(identity, key.cluster, options.name, {"127.0.0.1:7440"}, {}), key);
  const ClusterSecrets cluster{
      key.cluster, key.secrets->hash_key, key.secrets->psk, {{kFirstFolder, key.secrets->folder}}};
  return HomeSetup::begin(options).value().finish(identity, cluster, {self}) ? 0 : 1;
}

}  // namespace

int main(int argc, char** argv) {
  fuzz::require(sodium_init() >= 0, "libsodium starts");
  const std::span<char*> words(argv, static_cast<std::size_t>(argc));
  const std::string_view verb = argc > 1 ? words[1] : "";
  if (verb == "read" && argc > 2) return read_samples(words.subspan(2));
  if (verb == "write") return write_samples();
  if (verb == "home" && argc == 4) return make_home({words[2], words[3], "web1", "", ""});
  fmt::print(stderr, "usage: frozen-samples read FILE... | write | home HOME FOLDER\n");
  return 2;
}
