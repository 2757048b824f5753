#include "tests/fuzz/targets.h"

#include <sodium.h>

#include <cstdio>
#include <cstdlib>

#include "protocol/codec.h"

namespace syncline::fuzz {

std::vector<Target> all_targets() {
  require(sodium_init() >= 0, "libsodium starts");
  std::vector<Target> all;
  for (const auto& group : {link_targets(), member_targets(), parser_targets()})
    all.insert(all.end(), group.begin(), group.end());
  return all;
}

void require(bool holds, const char* property) {
  if (holds) return;
  std::fprintf(stderr, "does not hold: %s\n", property);
  std::abort();
}

Bytes join_parts(const std::vector<Bytes>& parts) {
  Writer w;
  for (const Bytes& part : parts) w.bytes(part);
  return w.take();
}

std::vector<Bytes> split_parts(BytesView input) {
  std::vector<Bytes> parts;
  for (Reader r(input); r.left() > 0;) {
    const BytesView part = r.bytes(input.size());
    if (r.ok()) parts.emplace_back(part);
  }
  return parts;
}

}  // namespace syncline::fuzz
