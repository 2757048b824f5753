#pragma once
#include <utility>

#include "protocol/version_vector.h"

namespace syncline::core {

// A version vector that this node's own has to reach.
class Goal {
 public:
  Goal& operator=(VersionVector vector) {
    vector_ = std::move(vector);
    reached_ = 0;
    return *this;
  }

  const VersionVector& vector() const { return vector_; }
  bool covers(const Dot& dot) const { return vector_.covers(dot); }
  // `own` must never fall between calls. Each entry is then found reached only once.
  bool is_reached_by(const VersionVector& own) const {
    const auto& entries = vector_.entries();
    while (reached_ < entries.size() && own.get(entries[reached_].actor) >= entries[reached_].seq)
      ++reached_;
    return reached_ == entries.size();
  }

 private:
  VersionVector vector_;
  mutable std::size_t reached_ = 0;  // entries, from the first
};

}  // namespace syncline::core
