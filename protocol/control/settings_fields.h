#pragma once
#include <array>

#include "protocol/control/json.h"
#include "protocol/control/settings.h"
#include "protocol/limits.h"

// The JSON names of the fields of settings.h. Private to protocol/control/.
namespace syncline {

inline const auto& names(SettingEntry::Source) {
  static constexpr std::array<std::string_view, 3> words{"server", "cluster", "folder"};
  return words;
}
inline const auto& names(ConfigRequest::Action) {
  static constexpr std::array<std::string_view, 4> words{"list", "get", "set", "unset"};
  return words;
}

template <class Io, json::Is<SettingEntry> T>
void fields(Io& io, T& v) {
  io("key", v.key), io("value", v.value), io("folder", v.folder), io("source", v.source);
  io("default", v.is_default);
}
template <class Io, json::Is<ConfigReply> T>
void fields(Io& io, T& v) {
  constexpr std::size_t kMaxKeys = 64;
  io("settings", v.settings, kMaxKeys * limits::folders), io("absent", v.absent, limits::members);
  io("archives", v.archives, limits::members);
}
template <class Io, json::Is<ConfigRequest> T>
void fields(Io& io, T& v) {
  io("action", v.action), io("key", v.key, limits::name_bytes);
  io("value", v.value, limits::value_bytes), io("folder", v.folder, limits::name_bytes);
  io("yes", v.yes);
}

}  // namespace syncline
