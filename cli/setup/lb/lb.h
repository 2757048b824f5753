#pragma once
#include <string>
#include <vector>

#include "cli/setup/lb/plan.h"

// `syncline lb PROGRAM`: turns a plan into configuration for the balancer and, on request, for the
// web servers. The parts are additions to what is there, unless the options ask for a whole file.
//
// The web servers' lines never send a file themselves. They make the node fetch a missing upload
// and leave the request to the site, so that what the site denied or executed stays denied or
// executed. The same holds for the barrier, at which a request waits before the application gets
// it. tests/e2e/lb_site_rules_test.py checks this with the real web servers.
namespace syncline {

// One configuration file, or lines to add to one.
struct LbPart {
  std::string name;                // for --part: "balancer", "snippet", ...
  std::string title;               // "the balancer (nginx)", "every app server: web1, web2 (caddy)"
  std::vector<std::string> nodes;  // the app servers that get it; empty for the balancer
  std::string file;                // where it is installed; a bare name if it goes into a file
  std::vector<std::string> notes;  // lines for the administrator
  std::string text;
  std::string command{};  // that has made it; empty if not known
};

// Returns the balancer's parts, then those of each group of app servers with equal settings.
std::vector<LbPart> make_lb_parts(const LbPlan& plan);

// Returns what to do before the parts are installed, and who needs the barrier, as lines of text.
// The first part's notes begin with the same lines.
std::vector<std::string> lb_advice(const LbPlan& plan);

// Returns the one part of this name. Error::invalid: there is none, or the app servers differ.
Result<LbPart> find_lb_part(const std::vector<LbPart>& parts, std::string_view name);

// Writes each part to DIRECTORY/balancer/FILE or DIRECTORY/app/NODE/FILE. Returns the paths.
// Replaces the files that an earlier call has written. Error::exists: a file is in the way that was
// edited or has another origin, and nothing was written. Error::refused: a path leads through
// another user's link. Any other error: a file could not be read or written.
Result<std::vector<std::string>> write_lb_parts(const std::vector<LbPart>& parts,
                                                const std::string& directory);

// Returns the parts as one text, each below a comment with its title, file and notes.
std::string render(const std::vector<LbPart>& parts);
std::string lb_json(const LbPlan& plan, const std::vector<LbPart>& parts);

}  // namespace syncline
