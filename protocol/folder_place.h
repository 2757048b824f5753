#pragma once
#include <string>
#include <vector>

#include "protocol/bytes.h"

// Tells an administrator how to add a folder that other servers sync. Thread-safe.
namespace syncline {

// Where a server keeps one of the cluster's folders. Another server has chosen both texts, so they
// are only ever printed. A last entry without a name says that a list was cut.
struct FolderPlace {
  std::string name;
  std::string path;  // empty if unknown
  bool operator==(const FolderPlace&) const = default;
};

// Cuts the list, so that its encoding fits into a message's extensions beside other fields.
std::vector<FolderPlace> places_that_fit(std::vector<FolderPlace> places);

Bytes encode_folder_places(const std::vector<FolderPlace>& places);
// Returns an empty list if the bytes are malformed.
std::vector<FolderPlace> decode_folder_places(BytesView bytes);

// Returns "syncline folder add /srv/media --name media", which is safe to print and to paste.
std::string folder_add_command(const FolderPlace& place);

// Puts the folder's name into each `syncline folder resume` in `text` that lacks one. The code that
// words such advice does not know the name, and a server with several folders needs it.
std::string with_folder_in_advice(std::string text, const std::string& folder);

}  // namespace syncline
