#include "node/home/new_folder.h"

#include <filesystem>

#include "node/home/home_file.h"
#include "storage/disk/file_system.h"

namespace syncline {

Status NewFolder::create(const std::string& folder) {
  std::error_code error;
  std::filesystem::path path = std::filesystem::absolute(folder, error).lexically_normal();
  if (!path.has_filename()) path = path.parent_path();  // "/srv/uploads/"
  if (!path.has_relative_path() ||
      std::filesystem::exists(std::filesystem::symlink_status(path, error)))
    return {};
  const std::string above = path.parent_path().string();
  if (const Status made = create(above); !made) return made;
  if (const Status good = check_writable_directory(above); !good) return good;
  const auto parent = open_file_system(above);
  if (!parent) return std::unexpected(parent.error());
  const std::string name = path.filename().string();
  if (const Status made = (*parent)->make_directory(name, 0755); !made) return made;
  made_.push_back(path.string());
  // The umask may have removed permissions. The site may have swapped the name for a private
  // directory by now, so check the directory through the descriptor that changes it.
  const auto directory = open_file_system(path.string());
  if (!directory) return std::unexpected(directory.error());
  if (const auto items = (*directory)->list(""); !items || !items->empty())
    return fail(Error::Code::busy, path.string() + " was changed by another program; try again");
  return (*directory)->set_attributes("", 0755, std::nullopt);
}

NewFolder::~NewFolder() {
  for (auto made = made_.rbegin(); made != made_.rend(); ++made) {
    const std::filesystem::path directory = *made;
    if (const auto parent = open_file_system(directory.parent_path().string()))
      (void)(*parent)->remove_directory(directory.filename().string());
  }
}

}  // namespace syncline
