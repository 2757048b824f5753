#pragma once
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/setup/lb/lb.h"

// Private to cli/setup/lb/: how the parts of a configuration are made from the templates.
namespace syncline {

// A JSON object with the variables of a template.
using LbValues = nlohmann::json;

// Returns the program's name on the command line. The text is static.
std::string_view program_name(LbProgram program);

// Returns a regular expression for a valid URL prefix, without anchors.
std::string prefix_regex(std::string_view uri);

// Returns a folder's name as part of a URL.
std::string percent_encoded(std::string_view text);

// Returns the variables that the templates of balancers and of web servers share.
LbValues common_values(const LbOptions& o);

// Returns the notes that say which URL prefixes were guessed, and how to correct them.
std::vector<std::string> guessed_prefix_notes(const LbOptions& o);

// Renders the template PROGRAM-NAME for `machine`, such as "the balancer". Returns nullopt if the
// program has no part of this name.
std::optional<LbPart> make_part(std::string_view program, std::string_view name,
                                std::string_view machine, const LbValues& values);

// Returns what is added to a balancer: its groups of servers, and the site's lines that use them.
// A whole configuration, or a list of changes to the site's own backend, has both in one part.
std::vector<LbPart> balancer_parts(const LbPlan& plan);

// Returns the parts of each group of web servers with equal settings.
std::vector<LbPart> web_server_parts(const LbPlan& plan);

}  // namespace syncline
