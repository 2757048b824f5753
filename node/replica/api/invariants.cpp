#include "node/replica/api/invariants.h"

namespace syncline {

void InvariantCheck::add(const char* statement, std::string_view subject) const {
  report_.broken.push_back({class_name_, statement, std::string(subject)});
}

}  // namespace syncline
