// The linker routes the calls of three methods of VersionVector here (see CMakeLists.txt).
#include "tests/scale/comparisons.h"

#include <algorithm>

#include "protocol/version_vector.h"

namespace syncline::scale {

static std::uint64_t lookups_so_far = 0;

std::uint64_t vector_lookups() { return lookups_so_far; }

using Vector = VersionVector;
std::uint64_t real_get(const Vector*, const ActorId&) asm("__real_" VECTOR_GET);
std::uint64_t counted_get(const Vector*, const ActorId&) asm("__wrap_" VECTOR_GET);
bool counted_covers(const Vector*, const Vector&) asm("__wrap_" VECTOR_COVERS);
Vector real_beyond(const Vector*, const Vector&, std::size_t) asm("__real_" VECTOR_BEYOND);
Vector counted_beyond(const Vector*, const Vector&, std::size_t) asm("__wrap_" VECTOR_BEYOND);

std::uint64_t counted_get(const Vector* self, const ActorId& actor) {
  ++lookups_so_far;
  return real_get(self, actor);
}

bool counted_covers(const Vector* self, const Vector& other) {
  return counted_beyond(&other, *self, 1).empty();
}

Vector counted_beyond(const Vector* self, const Vector& other, std::size_t limit) {
  Vector found = real_beyond(self, other, limit);
  const auto& entries = self->entries();
  const auto end = found.empty() || found.size() < limit
                       ? entries.end()
                       : std::ranges::upper_bound(entries, found.entries().back().actor, {},
                                                  &Vector::Entry::actor);
  lookups_so_far += static_cast<std::uint64_t>(end - entries.begin());
  return found;
}

}  // namespace syncline::scale
