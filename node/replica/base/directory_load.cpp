#include "node/replica/base/directory_load.h"

#include "protocol/check.h"

namespace syncline::core {

std::vector<std::string_view> branches_of(std::string_view path) {
  std::vector<std::string_view> branches{""};
  for (std::size_t slash = path.find('/'); slash != path.npos && branches.size() <= kMaxBranchDepth;
       slash = path.find('/', slash + 1))
    branches.push_back(path.substr(0, slash + 1));
  return branches;
}

DirectoryLoad::Share::Share(DirectoryLoad& load, std::string_view path, std::size_t bytes)
    : load_(load), path_(path), bytes_(bytes) {
  CHECK(bytes > 0);
  const auto names = branches_of(path);
  for (const std::string_view name : names) {
    Branch& branch = load_.branches_[std::string(name)];
    branch.all_bytes += bytes;
    if (name == names.back()) branch.own_bytes += bytes;
  }
}

DirectoryLoad::Share::~Share() {
  const auto names = branches_of(path_);
  for (const std::string_view name : names) {
    const auto branch = load_.branches_.find(name);
    branch->second.all_bytes -= bytes_;
    if (name == names.back()) branch->second.own_bytes -= bytes_;
    if (branch->second.all_bytes == 0) load_.branches_.erase(branch);
  }
}

std::size_t DirectoryLoad::bytes() const {
  return branches_.empty() ? 0 : branches_.begin()->second.all_bytes;  // "" sorts first
}

std::size_t DirectoryLoad::crowding(std::string_view path) const {
  const auto names = branches_of(path);
  std::size_t sum = 0;
  for (const std::string_view name : names) {
    const auto branch = branches_.find(name);
    if (branch == branches_.end()) break;
    sum += branch->second.all_bytes + (name == names.back() ? branch->second.own_bytes : 0);
  }
  return sum;
}

}  // namespace syncline::core
