#include "node/server/file_open.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <deque>
#include <vector>

#include "protocol/limits.h"

namespace syncline {
namespace {

constexpr unsigned kLinksMax = 16;

Error refused(const std::string& path) {
  return {Error::Code::refused, fmt::format("'{}' is not a file of the folder", path)};
}

void split_before(std::deque<std::string>& names, std::string_view path) {
  std::vector<std::string> parts;
  while (!path.empty()) {
    const auto slash = path.find('/');
    if (slash != 0 && path.substr(0, slash) != ".") parts.emplace_back(path.substr(0, slash));
    path.remove_prefix(slash == std::string_view::npos ? path.size() : slash + 1);
  }
  names.insert(names.begin(), parts.begin(), parts.end());
}

std::string joined(const std::vector<std::string>& names) {
  return fmt::format("{}", fmt::join(names, "/"));
}

}  // namespace

Result<std::unique_ptr<File>> FileOpener::open(std::string& path) const {
  if (!is_canonical_path(path) || path == kRootPath || is_own_path(path))
    return std::unexpected(refused(path));
  auto opened = open_here(path);
  if (opened || opened.error().code != Error::Code::not_found) return opened;
  auto target = follow(path);
  if (!target) return std::unexpected(target.error());
  if (*target == path) return opened;
  path = *target;
  return open_here(path);
}

// Fails if any component of the path is a symlink: the FileSystem follows none.
Result<std::unique_ptr<File>> FileOpener::open_here(const std::string& path) const {
  const auto known = entry_of(path);
  if (known && known->pending())
    return fail(Error::Code::not_found, "its newest version is not here yet");
  auto file = fs.open(path);
  if (!file) return std::unexpected(file.error());
  const auto stat = (*file)->stat();
  if (!stat) return std::unexpected(stat.error());
  if (stat->type != FileType::file) return std::unexpected(refused(path));
  return file;
}

// Resolves the symlinks in `path`, as far as the path exists. Checks each target, so that no link
// leads out of the folder or into the node's own files.
Result<std::string> FileOpener::follow(const std::string& path) const {
  std::vector<std::string> done;
  std::deque<std::string> rest;
  split_before(rest, path);
  unsigned links = 0;
  bool on_disk = true;
  while (!rest.empty()) {
    const std::string name = std::move(rest.front());
    rest.pop_front();
    if (name == "..") {
      if (done.empty()) return std::unexpected(refused(path));
      done.pop_back();
      continue;
    }
    done.push_back(name);
    if (!on_disk) continue;
    const std::string here = joined(done);
    const auto stat =
        is_own_path(here) ? Result<FileStat>(std::unexpected(refused(path))) : fs.stat(here);
    if (!stat && stat.error().code == Error::Code::refused) return std::unexpected(stat.error());
    on_disk = stat.has_value();
    if (!stat || stat->type != FileType::symlink) continue;
    const auto target = fs.read_link(here);
    if (!target || target->starts_with('/') || ++links > kLinksMax ||
        target->size() > limits::symlink_target_bytes)
      return std::unexpected(refused(path));
    done.pop_back();
    split_before(rest, *target);
  }
  const std::string target = joined(done);
  if (!is_canonical_path(target) || is_own_path(target)) return std::unexpected(refused(path));
  return target;
}

}  // namespace syncline
