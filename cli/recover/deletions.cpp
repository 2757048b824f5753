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

// Returns few files and directories that hold all of `wanted`, and no other path of `all`. One
// request for a directory is much quicker than one for each file. "" is the whole folder.
std::set<std::string> covering_paths(const DeletedByPath& wanted, const DeletedByPath& all) {
  std::set<std::string> mixed, cover;
  for (const auto& [path, file] : all) {
    if (wanted.contains(path)) continue;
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
    RewindRequest& each = requests.emplace_back(request);
    each.path = "./" + path;
    each.to = {entry.time.ms - 1};
  }
  return requests;
}

// No pattern matches the ignore file, so it comes back by the ID of its version.
std::optional<RewindRequest> request_for_rules(const Context& context, RewindRequest request,
                                               const DeletedByPath& wanted) {
  const auto rules = wanted.find(std::string(kIgnoreFile));
  if (rules == wanted.end()) return std::nullopt;
  request.path = "./" + rules->first;
  const auto past = ask(context.home, HistoryRequest{request.folder, request.path});
  if (!past || past->versions.empty() || past->versions.front().live) return std::nullopt;
  request.action = RewindRequest::Action::restore;
  request.version = rules->second.id;
  request.to = {};
  return request;
}

Result<std::vector<RewindRequest>> requests_for(const Context& context, RewindRequest request,
                                                const DeletionFilter& filter) {
  std::vector<RewindRequest> requests;
  const auto wanted = list_deletions(context, request.folder, request.path, filter);
  if (!wanted) return tl::unexpected(wanted.error());
  if (wanted->empty()) return requests;
  request.folder = wanted->begin()->second.folder;
  request.to = {filter.from.ms - 1};  // a request means what has gone after its time
  const auto all = list_deletions(context, request.folder, "", {filter.from});
  if (!all) return tl::unexpected(all.error());
  if (const auto rules = request_for_rules(context, request, *wanted)) requests.push_back(*rules);
  const std::set<std::string> cover = covering_paths(*wanted, *all);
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
