#pragma once
#include "storage/disk/file_system.h"

// File::extended_attributes() and File::set_extended_attribute() for a descriptor. `path` is for
// error messages.
namespace syncline::posix {

Result<Xattrs> read_xattrs(int fd, std::string_view path);
Status write_xattr(int fd, std::string_view path, const std::string& name,
                   std::optional<BytesView> value);

}  // namespace syncline::posix
