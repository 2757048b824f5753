#pragma once
#include <vector>

#include "protocol/bytes.h"

// One fuzz target for each kind of input that comes from outside. When a fuzzer finds a fault, add
// the input to the target's seeds, as code.
namespace syncline::fuzz {

using Seeds = std::vector<Bytes>;

struct Target {
  const char* name;
  // Feeds one input to the product. Aborts if a property does not hold. Returns whether the input
  // was accepted. Every seed must be, so that seeds cannot fall behind the formats.
  bool (*run)(BytesView input);
  Seeds (*seeds)();
};

std::vector<Target> link_targets();
std::vector<Target> member_targets();
std::vector<Target> parser_targets();
std::vector<Target> all_targets();

// Aborts with the name of the property unless it holds.
void require(bool holds, const char* property);

// An input of several parts: each is a varint length, then its bytes. A malformed rest is dropped.
Bytes join_parts(const std::vector<Bytes>& parts);
std::vector<Bytes> split_parts(BytesView input);

// Returns whether `input` decodes. If so, its value must survive encoding and decoding.
template <class Decode, class Encode>
bool round_trips(BytesView input, Decode decode, Encode encode) {
  const auto value = decode(input);
  if (!value) return false;
  const auto again = decode(encode(*value));
  require(again && *again == *value, "a value survives encoding");
  return true;
}

}  // namespace syncline::fuzz
