#pragma once
#include <string>

namespace syncline {

// A store above its folder is named after the folder's path, with a hyphen for each slash, so that
// "a/b-c" and "a-b/c" get the same name. Returns the store that the folders at the two absolute
// paths would both use, or "" if there is none or a folder cannot be opened. `home` is the state
// directory without symlinks. Changes nothing, and blocks on the disk.
std::string shared_store(const std::string& one, const std::string& other, const std::string& home);

}  // namespace syncline
