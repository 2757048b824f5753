#pragma once
#include <array>

#include "protocol/control/caches.h"
#include "protocol/control/json.h"
#include "protocol/limits.h"

// The JSON names of the fields of caches.h. Private to protocol/control/.
namespace syncline {

inline const auto& names(CacheRequest::Action /*action*/) {
  static constexpr std::array<std::string_view, 3> kWords{"list", "add", "remove"};
  return kWords;
}

template <class Io, json::Is<CacheReply::Rule> T>
void fields(Io& io, T& v) {
  io("text", v.text, limits::control_line_bytes), io("changed", v.changed);
  io("files", v.files), io("bytes", v.bytes);
}
template <class Io, json::Is<CacheReply::Folder> T>
void fields(Io& io, T& v) {
  io("folder", v.folder), io("rules", v.rules, limits::ignore_rules), io("files", v.files);
}
template <class Io, json::Is<CacheReply> T>
void fields(Io& io, T& v) {
  io("folders", v.folders, limits::folders), io("questions", v.questions, 2);
  io("only_here", v.only_here), io("absent", v.absent, limits::members);
  io("archives", v.archives, limits::members);
}
template <class Io, json::Is<CacheRequest> T>
void fields(Io& io, T& v) {
  io("action", v.action), io("folder", v.folder, limits::name_bytes);
  io("rules", v.rules, limits::ignore_rules), io("yes", v.yes);
}

}  // namespace syncline
