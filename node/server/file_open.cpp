#include "node/server/file_open.h"

#include <fmt/format.h>
#include <sodium.h>

#include <deque>
#include <vector>

#include "protocol/limits.h"
#include "storage/disk/accounts.h"
#include "storage/disk/acl.h"

namespace syncline {
namespace {

constexpr unsigned kLinksMax = 16;
// After this time the watcher has reported any write that left the timestamps unchanged.
constexpr std::int64_t kSettledNs = 2'000'000'000;

Error refused(const std::string& path) {
  return {Error::Code::refused, fmt::format("'{}' is not a file that is served", path)};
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

// Notes that not everybody has `right` to the entry. If its POSIX ACL withholds the right from
// anybody, the mode does not say from whom, and only the owner keeps it.
Status add_restriction(File& entry, std::uint32_t right, std::vector<FileStat>& restrictions) {
  auto stat = entry.stat();
  const auto attributes = entry.extended_attributes();
  if (!stat || !attributes) return tl::unexpected(stat ? attributes.error() : stat.error());
  if (const auto acl = attributes->find(kAclXattr); acl != attributes->end()) {
    for (const AclEntry& rule : without_mode_entries(decode_posix_acl(acl->second)))
      if ((rule.rights & (stat->mode >> 3) & right) == 0) stat->mode &= 0700;
  }
  if ((stat->mode & (right * 0111)) != right * 0111) restrictions.push_back(*stat);
  return {};
}

}  // namespace

Result<OpenedFile> FileOpener::open(std::string& path) const {
  if (!is_canonical_path(path) || path == kRootPath || is_own_path(path))
    return tl::unexpected(refused(path));
  auto opened = open_here(path);
  if (opened || opened.error().code != Error::Code::not_found) return opened;
  auto target = follow(path);
  if (!target) return tl::unexpected(target.error());
  if (*target == path) return opened;
  path = *target;
  return open_here(path);
}

// Fails if any component of the path is a symlink: the FileSystem follows none.
Result<OpenedFile> FileOpener::open_here(const std::string& path) const {
  const auto known = entry_of(path);
  if (known && known->pending())
    return fail(Error::Code::not_found, "its newest version is not here yet");
  auto file = fs.open(path);
  if (!file) return tl::unexpected(file.error());
  const auto stat = (*file)->stat();
  if (!stat) return tl::unexpected(stat.error());
  if (stat->type != FileType::file) return tl::unexpected(refused(path));
  OpenedFile out{std::move(*file), *stat, etag(known, *stat)};
  // A weak ETag means that the file changed since the last look. It may be half written.
  if (out.etag.starts_with("W/") && out.file->open_for_writing() == true)
    return fail(Error::Code::busy, fmt::format("'{}' is being written", path));
  Status checked = add_restriction(*out.file, Account::kRead, out.restrictions);
  if (!out.file->acl_lets_all_read()) out.restrictions.emplace_back();  // mode 0
  for (std::string_view above = path; fs.traits().modes && checked && !above.empty();) {
    above = parent_path(above);
    checked = fs.open(above).and_then([&](const auto& directory) {
      return add_restriction(*directory, Account::kSearch, out.restrictions);
    });
  }
  if (!checked) return tl::unexpected(checked.error());
  return out;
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
      if (done.empty()) return tl::unexpected(refused(path));
      done.pop_back();
      continue;
    }
    done.push_back(name);
    if (!on_disk) continue;
    const std::string here = joined(done);
    const auto stat =
        is_own_path(here) ? Result<FileStat>(tl::unexpected(refused(path))) : fs.stat(here);
    if (!stat && stat.error().code == Error::Code::refused) return tl::unexpected(stat.error());
    on_disk = stat.has_value();
    if (!stat || stat->type != FileType::symlink) continue;
    const auto target = fs.read_link(here);
    if (!target || target->starts_with('/') || ++links > kLinksMax ||
        target->size() > limits::symlink_target_bytes)
      return tl::unexpected(refused(path));
    done.pop_back();
    split_before(rest, *target);
  }
  const std::string target = joined(done);
  if (!is_canonical_path(target) || is_own_path(target)) return tl::unexpected(refused(path));
  return target;
}

// Never exposes the content hash: hashes of many chosen files might reveal the secret key.
std::string FileOpener::etag(const std::optional<PathEntry>& known, const FileStat& stat) const {
  if (known && known->disk && known->disk->state.content.kind == Kind::file) {
    const Fingerprint& print = known->disk->state.print;
    // A racy fingerprint is reliable by now, because a second write would have caused a new look.
    const bool is_reliable = print.is_exact() || fs.now_ns() - stat.print.ctime_ns > kSettledNs;
    if (is_reliable && print.fits(stat.print)) {
      const Hash128& hash = known->disk->state.content.hash;
      std::array<unsigned char, 16> out;
      crypto_generichash(out.data(), out.size(), hash.bytes.data(), hash.bytes.size(),
                         secret.bytes.data(), secret.bytes.size());
      return "\"" + to_hex(BytesView(reinterpret_cast<const char*>(out.data()), out.size())) + "\"";
    }
  }
  return fmt::format("W/\"{:x}-{:x}\"", static_cast<std::uint64_t>(stat.print.mtime_ns),
                     stat.print.size);
}

}  // namespace syncline
