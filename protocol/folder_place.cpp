#include "protocol/folder_place.h"

#include "protocol/codec.h"
#include "protocol/limits.h"
#include "protocol/text/native_path.h"
#include "protocol/text/text.h"

namespace syncline {

std::vector<FolderPlace> places_that_fit(std::vector<FolderPlace> places) {
  constexpr std::size_t kBytesOfOtherFields = 1024;
  constexpr std::size_t kBytesOfLengths = 4;
  std::size_t bytes = kBytesOfOtherFields;
  for (std::size_t i = 0; i < places.size(); ++i) {
    bytes += places[i].name.size() + places[i].path.size() + kBytesOfLengths;
    if (bytes <= limits::extension_bytes && i + 1 < limits::folders) continue;
    places.resize(i);
    places.emplace_back();
    break;
  }
  return places;
}

Bytes encode_folder_places(const std::vector<FolderPlace>& places) {
  Writer w;
  for (const FolderPlace& place : places) {
    w.bytes(place.name);
    w.bytes(place.path);
  }
  return w.take();
}

std::vector<FolderPlace> decode_folder_places(BytesView bytes) {
  std::vector<FolderPlace> places;
  Reader r(bytes);
  while (r.ok() && r.left() > 0 && places.size() < limits::folders) {
    FolderPlace& place = places.emplace_back();
    place.name = r.bytes(limits::name_bytes);
    place.path = r.bytes(limits::extension_bytes);
  }
  if (!r.done()) places.clear();
  return places;
}

std::string folder_add_command(const FolderPlace& place) {
  // The path of a server with another operating system is of no use here.
  const bool is_usable = kOnWindows ? has_drive(place.path) : place.path.starts_with('/');
  return "syncline folder add " + (is_usable ? shell_word(place.path) : "PATH") + " --name " +
         shell_word(place.name);
}

std::string with_folder_in_advice(std::string text, const std::string& folder) {
  constexpr std::string_view kResume = "syncline folder resume";
  if (folder.empty()) return text;
  for (std::size_t at = text.find(kResume); at != std::string::npos; at = text.find(kResume, at)) {
    at += kResume.size();
    const std::string_view rest = std::string_view(text).substr(at);
    if (!rest.starts_with(' ') || rest.starts_with(" --"))
      text.insert(at, ' ' + shell_word(folder));
  }
  return text;
}

}  // namespace syncline
