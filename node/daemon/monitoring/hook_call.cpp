#include "node/daemon/monitoring/hook_call.h"

#include <fmt/format.h>

namespace syncline {

// Words an event for somebody who gets it as an alert, and knows nothing else about it.
static std::string event_in_words(const NodeEvent& e) {
  if (e.type == "unhealthy" || e.type == "healthy") return e.server + " is " + e.text;
  if (e.type == "mass_change") return fmt::format("folder {}: {}", e.folder, e.text);
  if (e.type == "joined") return fmt::format("{} has joined the cluster, {}", e.server, e.text);
  if (e.type == "started") return "the service has started";
  if (e.type == "lost") return "the hook has missed events; see: syncline status";
  if (e.type == "conflict")
    return fmt::format(
        "a version of {}/{} from {} has lost a conflict; see: syncline conflicts show {}", e.folder,
        e.path, e.server, e.text);
  if (e.path.empty()) return e.text;
  return fmt::format("{}/{} was {} on {}", e.folder, e.path,
                     e.type == "deleted" ? "deleted" : "written", e.server);
}

// Strangers choose the names. In the environment, a name cannot be taken for an option.
ChildProcess::Options hook_call(const HookConfig& config, const NodeEvent& event,
                                const std::string& self, const Folders& folders) {
  ChildProcess::Options options{config.command, {}, config.user};
  const auto set = [&](const char* name, const auto& value) {
    options.environment.push_back(fmt::format("SYNCLINE_{}={}", name, value));
  };
  const auto folder = folders.named(event.folder);
  set("EVENT", event.type);
  set("CURSOR", event.cursor);
  set("TIME", iso8601(event.time));
  set("FOLDER", event.folder);
  set("PATH", event.path);
  set("SIZE", event.size);
  set("FILE", folder && !event.path.empty() ? (*folder)->path() + "/" + event.path : "");
  set("SERVER", event.server);
  set("TEXT", printable(event.text));
  set("REPORTER", self);
  set("MESSAGE", printable(event_in_words(event)));
  return options;
}

}  // namespace syncline
