#include "cli/recover/deletions.h"

#include <algorithm>
#include <map>
#include <set>

#include "cli/ask.h"
#include "protocol/ignore.h"
#include "protocol/subtree.h"

namespace syncline {
namespace {

using DeletedByPath = std::map<std::string, DeletedEntry>;

bool fits(const DeletedEntry& file, const DeletionFilter& filter) {
  return (filter.until.ms == 0 || file.time <= filter.until) &&
         (filter.server.empty() || file.server == filter.server);
}

bool lists_version(const DeletedByPath& files, const DeletedEntry& version) {
  const auto file = files.find(version.path);
  return file != files.end() && file->second.id == version.id;
}

// Returns the latest deletion of each path that fits.
Result<DeletedByPath> list_deletions(const Context& context, const std::string& folder,
                                     const std::string& pattern, const DeletionFilter& filter,
                                     bool directories = false) {
  DeletedByPath files;
  DeletedRequest request{folder, pattern, filter.from, {}, false, directories};
  do {
    const auto page = ask(context.home, request);
    if (!page) return tl::unexpected(page.error());
    for (const DeletedEntry& file : page->files)
      if (!file.replaced && fits(file, filter)) files.emplace(file.path, file);
    request.after = page->next;
  } while (!request.after.empty());
  return files;
}

// Returns few files and directories that hold all of `wanted`, and none of `unwanted`. One
// request for a directory is much quicker than one for each file. "" is the whole folder.
std::set<std::string> covering_paths(const DeletedByPath& wanted, const DeletedByPath& unwanted) {
  std::set<std::string> mixed, cover;
  for (const auto& [path, file] : unwanted) {
    mixed.insert({"", path});
    for (std::size_t end = path.find('/'); end != path.npos; end = path.find('/', end + 1))
      mixed.insert(path.substr(0, end));
  }
  for (const auto& [path, file] : wanted) {
    std::size_t end = 0;
    while (end != path.npos && mixed.contains(path.substr(0, end))) end = path.find('/', end + 1);
    cover.insert(path.substr(0, end));
  }
  return cover;
}

// Returns the requests for the empty directories that restoring `cover` does not bring back. Sites
// fail without their empty cache or log directories. Those may have gone just before the first
// file.
Result<std::vector<RewindRequest>> requests_for_empty_directories(
    const Context& context, const RewindRequest& request, const DeletionFilter& filter,
    const std::set<std::string>& cover) {
  constexpr std::uint64_t kBeforeFirstFileMs = 1'000;
  DeletionFilter earlier = filter;
  earlier.from.ms -= std::min(earlier.from.ms - 1, kBeforeFirstFileMs);
  const auto wanted = list_deletions(context, request.folder, request.path, earlier, true);
  const auto all = list_deletions(context, request.folder, "", {earlier.from}, true);
  if (!wanted || !all) return tl::unexpected(wanted ? all.error() : wanted.error());
  const auto is_covered = [&](const std::string& path) {
    return std::ranges::any_of(cover, [&](const std::string& top) { return is_below(path, top); });
  };
  std::vector<RewindRequest> requests;
  for (const auto& [path, entry] : *wanted) {
    const auto child = all->lower_bound(path + '/');
    if (!entry.directory || (child != all->end() && is_below(child->first, path))) continue;
    if (entry.time >= filter.from && is_covered(path)) continue;
    if (!lists_version(*all, entry)) continue;  // its name was used again
    RewindRequest& each = requests.emplace_back(request);
    each.path = "./" + path;
    each.to = {entry.time.ms - 1};
  }
  return requests;
}

// Brings back exactly this version, unless its path is in use again.
Status add_request_for_version(const Context& context, RewindRequest request,
                               const DeletedEntry& file, std::vector<RewindRequest>& requests) {
  request.path = "./" + file.path;
  const auto past = ask(context.home, HistoryRequest{request.folder, request.path});
  if (!past) return tl::unexpected(past.error());
  if (past->versions.empty() || past->versions.front().live) return {};
  request.action = RewindRequest::Action::restore;
  request.version = file.id;
  request.to = {};
  requests.push_back(std::move(request));
  return {};
}

Result<std::vector<RewindRequest>> requests_for(const Context& context, RewindRequest request,
                                                const DeletionFilter& filter) {
  std::vector<RewindRequest> requests;
  const auto wanted = list_deletions(context, request.folder, request.path, filter);
  if (!wanted) return tl::unexpected(wanted.error());
  if (wanted->empty()) return requests;
  request.folder = wanted->begin()->second.folder;
  request.to = {filter.from.ms - 1};  // a request means what has gone after its time
  const auto all = list_deletions(context, request.folder, "", {filter.from}, true);
  if (!all) return tl::unexpected(all.error());
  DeletedByPath latest, unwanted;
  for (const auto& [path, file] : *all) {
    if (lists_version(*wanted, file)) {
      latest.emplace(path, file);
    } else if (!file.directory || wanted->contains(path)) {
      unwanted.emplace(path, file);
    }
  }
  // A request for a path brings back what was deleted there last, which may be a later file of the
  // same name. And no pattern matches the ignore file.
  for (const auto& [path, file] : *wanted) {
    if (latest.contains(path) && path != kIgnoreFile) continue;
    if (const Status added = add_request_for_version(context, request, file, requests); !added)
      return tl::unexpected(added.error());
  }
  const std::set<std::string> cover = covering_paths(latest, unwanted);
  for (const std::string& path : cover) requests.emplace_back(request).path = "./" + path;
  const auto directories = requests_for_empty_directories(context, request, filter, cover);
  if (!directories) return tl::unexpected(directories.error());
  requests.insert(requests.end(), directories->begin(), directories->end());
  return requests;
}

}  // namespace

Result<std::vector<Selection>> select_deletions(const Context& context,
                                                const RewindRequest& request,
                                                const DeletionFilter& filter) {
  const auto requests = requests_for(context, request, filter);
  if (!requests) return tl::unexpected(requests.error());
  std::vector<Selection> selections;
  for (const RewindRequest& each : *requests) {
    Selection selection{each, {}};
    const Status tried = try_selection(context, selection);
    if (tried) selections.push_back(std::move(selection));
    // A file that has been uploaded again is not found.
    if (!tried && tried.error().code != Error::Code::not_found)
      return tl::unexpected(tried.error());
  }
  if (!selections.empty()) return selections;
  return fail(Error::Code::not_found,
              printable(request.path) +
                  ": no file that is missing was deleted then and there; see: syncline deleted");
}

}  // namespace syncline
