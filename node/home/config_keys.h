#pragma once
#include <array>

#include "node/home/config.h"

// The TOML library is compiled in, with errors as values.
#undef TOML_HEADER_ONLY
#undef TOML_SHARED_LIB
#define TOML_HEADER_ONLY 1
#define TOML_EXCEPTIONS 0
#include <toml++/toml.h>

// The keys and words of config.toml. Private to node/home/.
namespace syncline {

inline constexpr std::array<std::string_view, 4> kLevels{"debug", "info", "warning", "error"};
inline constexpr std::array<std::string_view, 2> kDurabilities{"group", "strict"};
inline constexpr std::array<std::string_view, 3> kModes{"send-receive", "receive-only",
                                                        "send-only"};
inline constexpr std::array<std::string_view, 3> kOwners{"name", "number", "off"};
inline constexpr std::array<std::string_view, 3> kMassChangeModes{"off", "alarm", "hold"};

// Describes a bad value. nullopt means that the value was stored in the config.
using Problem = std::optional<std::string>;
using Take = std::function<Problem(const toml::node&)>;
using Keys = std::map<std::string_view, Take, std::less<>>;

// Return the keys of a section. They store into the argument, which must outlive them.
Keys folder_keys(FolderSettings& folder);
Keys limits_keys(Config& config);
Take log_key(Config& config);
Take health_port_key(Config& config);

// Gives `take` a value that was typed without the quotes and brackets of TOML. The text counts as
// a string, a number, a flag, or a list with commas: the first of these that the key accepts.
Problem take_text(const Take& take, const std::string& text);

}  // namespace syncline
