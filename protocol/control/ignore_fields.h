#pragma once
#include <array>

#include "protocol/control/ignore.h"
#include "protocol/control/json.h"
#include "protocol/limits.h"

// The JSON names of the fields of ignore.h. Private to protocol/control/.
namespace syncline {

inline const auto& names(IgnoreEditRequest::Action /*action*/) {
  static constexpr std::array<std::string_view, 2> words{"add", "remove"};
  return words;
}

template <class Io, json::Is<IgnoreLine> T>
void fields(Io& io, T& v) {
  io("line", v.line), io("text", v.text, limits::ignore_file_bytes);
}
template <class Io, json::Is<IgnoreListReply::Folder> T>
void fields(Io& io, T& v) {
  io("folder", v.folder), io("path", v.path, limits::control_path_bytes);
  io("rules", v.rules, limits::ignore_rules), io("problems", v.problems, 2 * limits::ignore_rules);
}
template <class Io, json::Is<IgnoreListReply> T>
void fields(Io& io, T& v) {
  io("folders", v.folders, limits::folders);
}
template <class Io, json::Is<IgnoreListRequest> T>
void fields(Io& io, T& v) {
  io("folder", v.folder, limits::name_bytes);
}

template <class Io, json::Is<IgnoreEditReply::Rule> T>
void fields(Io& io, T& v) {
  io("line", v.line), io("text", v.text, 2 * limits::ignore_file_bytes), io("changed", v.changed);
  io("files", v.files), io("bytes", v.bytes);
}
template <class Io, json::Is<IgnoreEditReply> T>
void fields(Io& io, T& v) {
  io("folder", v.folder), io("path", v.path, limits::control_path_bytes);
  io("rules", v.rules, limits::ignore_rules), io("converted", v.converted);
  io("lacking", v.lacking, limits::members);
}
template <class Io, json::Is<IgnoreEditRequest> T>
void fields(Io& io, T& v) {
  io("action", v.action), io("folder", v.folder, limits::name_bytes);
  io("rules", v.rules, limits::ignore_rules);
}

template <class Io, json::Is<IgnoreCheckReply::Verdict> T>
void fields(Io& io, T& v) {
  io("folder", v.folder), io("path", v.path, limits::control_path_bytes), io("ignored", v.ignored);
  io("line", v.line), io("rule", v.rule), io("matched", v.matched, limits::control_path_bytes);
}
template <class Io, json::Is<IgnoreCheckReply> T>
void fields(Io& io, T& v) {
  io("paths", v.paths, limits::folders);
}
template <class Io, json::Is<IgnoreCheckRequest> T>
void fields(Io& io, T& v) {
  io("folder", v.folder, limits::name_bytes), io("path", v.path, limits::control_path_bytes);
  io("directory", v.directory);
}

}  // namespace syncline
