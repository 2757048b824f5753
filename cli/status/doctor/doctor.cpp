#include "cli/status/doctor/doctor.h"

#include <algorithm>
#include <filesystem>
#include <sstream>

#include "cli/ask.h"
#include "cli/process.h"
#include "cli/progress.h"
#include "cli/servers/members.h"
#include "cli/setup/import/rsync_jobs.h"
#include "cli/setup/releases.h"
#include "cli/status/doctor/checks.h"
#include "protocol/address.h"

namespace syncline {
namespace {

void append(Diagnostics& all, const Diagnostics& more) {
  all.insert(all.end(), more.begin(), more.end());
}

Diagnostics check_rsync(const std::string& folder) {
  Diagnostics found;
  for (const std::string& job : find_rsync_jobs(folder))
    found.push_back({Diagnostic::Grade::note, "rsync", job});
  if (found.empty()) return {{Diagnostic::Grade::ok, "rsync", "no job names " + folder}};
  found.back().cures = {
      "unless that job is a backup, disable it, because it can delete new uploads on all servers"};
  return found;
}

// Finds the sync tools, the deploys and the sites that could work against Syncline.
Diagnostics check_other_programs(const std::string& folder) {
  using enum Diagnostic::Grade;
  Diagnostics found = check_rsync(folder);
  if (const auto release = release_warning(folder))
    found.push_back(
        {release->is_left_behind ? bad : note, "deploys", release->text, {kSharedDirectoryAdvice}});
  append(found, check_parents(folder));
  return found;
}

// On a running server only the experiments with a remark get a line of their own.
Diagnostics check_disk_briefly(const std::string& folder, bool lists_all) {
  using enum Diagnostic::Grade;
  auto tried = try_disk(folder);
  if (!tried) return {{bad, "disk", tried.error().message, {"as root: syncline doctor"}}};
  if (!lists_all) std::erase_if(*tried, [](const Diagnostic& f) { return f.grade == ok; });
  for (Diagnostic& diagnostic : *tried) diagnostic.text = folder + ": " + diagnostic.text;
  if (tried->empty())
    tried->push_back({ok, "disk", folder + " supports everything that Syncline needs"});
  return *tried;
}

Result<Diagnostics> examine_directory(const RunDoctor& options) {
  auto found = try_disk(options.folder);
  if (!found) return found;
  append(*found, check_free_space(options.folder));
  found->push_back(check_site_user(options.folder, options.user));
  append(*found, check_other_programs(options.folder));
  return found;
}

// synclined reads the folders from the home, or says on standard error what is wrong with it.
Diagnostics examine_stopped(const std::string& home, const RunDoctor& options, const Error& why) {
  Diagnostics found{{Diagnostic::Grade::bad, "service", why.message}};
  append(found, check_free_space(home));
  const auto needs = run_process({synclined_program(), "needs", "--home=" + home});
  std::istringstream fields(needs ? needs->output : "");
  std::string hook;
  std::getline(fields, hook, '\0');
  std::vector<std::string> paths;
  for (std::string folder; std::getline(fields, folder, '\0');) {
    paths.push_back(folder);
    append(found, check_free_space(folder));
    found.push_back(check_site_user(folder, options.user));
    append(found, check_other_programs(folder));
  }
  found.push_back(check_web_server(std::nullopt, paths));
  return found;
}

// `config set` refuses `disposable` without --folder, but an older cluster may still store it.
Diagnostics check_disposable(const std::string& home) {
  const ConfigRequest request{.action = ConfigRequest::Action::get, .key = "disposable"};
  const ConfigReply reply = ask(home, request).value_or(ConfigReply{});
  Diagnostics found;
  for (const SettingEntry& setting : reply.settings) {
    if (setting.value != "true" || setting.source != SettingEntry::Source::cluster) continue;
    found.push_back(
        {Diagnostic::Grade::bad,
         "settings",
         "`disposable` is set for all folders, so " + setting.folder +
             " keeps no conflicts and is not protected against mass deletion",
         {"for each folder of sessions: syncline config set disposable true --folder NAME",
          "then: syncline config unset disposable"}});
  }
  return found;
}

Diagnostics examine_running(const std::string& home, const RunDoctor& options, const StatusReply& s,
                            ProgressDisplay& progress) {
  const MembersReply members = ask(home, MembersRequest{}).value_or(MembersReply{});
  if (is_former_member(members)) {
    return {{Diagnostic::Grade::bad,
             "service",
             s.reason,
             {s.archive ? "to recover the files, see backups.md in the manual; do not delete the "
                          "state directory"
                        : "to let it join again, reset it as servers.md in the manual describes"}}};
  }
  Diagnostics found = check_node(s);
  append(found, check_links(s, members));
  for (const auto check : {check_copies, check_clocks, check_watches}) append(found, check(s));
  append(found, check_disposable(home));
  append(found, check_free_space(home));
  progress.begin("checking folders");
  std::size_t checked = 0;
  for (const FolderStatus& folder : s.folders) {
    progress.count(checked++, s.folders.size());
    append(found, check_free_space(folder.path));
    const auto symlink = check_symlinks(folder.path);
    if (symlink) found.push_back(*symlink);
    // The disk of such a folder may not be mounted, and its path may lead anywhere.
    if (!symlink && folder.state != FolderState::stopped && folder.state != FolderState::paused) {
      append(found, check_disk_briefly(folder.path, options.report));
      if (folder.mode != "receive-only")
        found.push_back(check_site_user(folder.path, options.user));
    }
    append(found, check_other_programs(folder.path));
  }
  if (!s.archive) {
    progress.begin("reading the history");
    const auto uploads = ask(home, ChunkedUploadsRequest{}, limits::history_survey_ms);
    if (uploads) append(found, check_chunked_uploads(s, *uploads));
  }
  progress.begin("checking the web server");
  const auto http = parse_address(s.http);
  std::vector<std::string> paths;
  for (const FolderStatus& folder : s.folders) paths.push_back(folder.path);
  found.push_back(check_web_server(http ? std::optional(http->port) : std::nullopt, paths));
  return found;
}

}  // namespace

Result<Diagnostics> examine(const Context& context, const RunDoctor& options) {
  const std::string& home = context.home;
  ProgressDisplay progress(context, "checking");
  if (!options.folder.empty()) return examine_directory(options);
  const auto status = ask(home, StatusRequest{});
  if (status) return examine_running(home, options, *status, progress);
  std::error_code unreadable;
  if (!std::filesystem::exists(home + "/cluster", unreadable))
    return std::unexpected(status.error());
  return examine_stopped(home, options, status.error());
}

}  // namespace syncline
