#include "node/daemon/commands/explain/path_inspector.h"

#include "node/replica/base/entries.h"

namespace syncline {
namespace {

constexpr std::size_t kMaxInspections = 64;  // beyond that, the replica's answer has to do

// What the disk has that the index does not know.
struct DiskNews {
  PathReason reason = PathReason::not_read_yet;
  std::string detail{};
  WallTime since{};
  Kind kind = Kind::file;
};

// Returns the first directory of `path` that is a symlink, or "".
std::string symlink_above(FileSystem& disk, const std::string& path) {
  for (auto end = path.find('/'); end != path.npos; end = path.find('/', end + 1)) {
    const auto stat = disk.stat(path.substr(0, end));
    if (!stat) break;
    if (stat->type == FileType::symlink) return path.substr(0, end);
  }
  return {};
}

// Runs on a worker. Returns nullopt if the disk is as `known`.
std::optional<DiskNews> compare_with_disk(FileSystem& disk, const std::string& path,
                                          const DiskState& known, bool is_pending) {
  if (std::string link = symlink_above(disk, path); !link.empty())
    return DiskNews{PathReason::below_symlink, std::move(link)};
  const auto stat = disk.stat(path);
  if (!stat && stat.error().code == Error::Code::not_found)
    return known.present() ? std::optional(DiskNews{}) : std::nullopt;
  if (!stat) return DiskNews{PathReason::unreadable, stat.error().message};
  if (stat->type == FileType::other) return DiskNews{PathReason::special_file};
  if (stat->type == FileType::directory && !known.present())
    return DiskNews{.kind = Kind::directory};
  if (stat->type != FileType::file)
    return known.present() ? std::nullopt : std::optional(DiskNews{});
  const bool is_known = known.present() && known.fingerprint.fits(stat->fingerprint);
  if (is_known && !is_pending) return std::nullopt;
  const auto file = disk.open(path);
  if (!file) return DiskNews{PathReason::unreadable, file.error().message};
  const WallTime changed{
      static_cast<std::uint64_t>(std::max<std::int64_t>(stat->fingerprint.ctime_ns, 0)) /
      1'000'000};
  if ((*file)->guard(File::Purpose::read) == true)
    return DiskNews{PathReason::open_for_writing, "", changed};
  return is_known ? std::nullopt : std::optional(DiskNews{PathReason::not_read_yet, "", changed});
}

// An open or a special file explains a failure, too. Other news only counts where all seemed done.
void add_disk_news(PathDiagnostic& diagnostic, DiskNews news) {
  const bool is_obstacle = diagnostic.reason == PathReason::retrying ||
                           diagnostic.reason == PathReason::stuck ||
                           diagnostic.reason == PathReason::unreadable;
  const bool is_cause = news.reason == PathReason::open_for_writing ||
                        news.reason == PathReason::special_file ||
                        news.reason == PathReason::below_symlink;
  if (!is_settled(diagnostic.reason) && !(is_obstacle && is_cause)) return;
  diagnostic.reason = news.reason;
  diagnostic.detail = std::move(news.detail);
  diagnostic.since = news.since;
}

}  // namespace

PathDiagnostic PathInspector::ask_replica(FolderId folder, const std::string& path,
                                          Kind on_disk) const {
  PathView view = driver_.replica().explain(folder, path, on_disk, current_time());
  PathDiagnostic diagnostic{view.reason, std::move(view.detail), WallTime{view.since_wall_ms}};
  const PathEntry entry = driver_.index().get(folder, path).value_or(PathEntry{});
  if (entry.live) diagnostic.latest = origin_of(*entry.live).hlc;
  if (core::shows_version(entry)) {
    const Origin origin = origin_of(*entry.disk);
    const Content& content = entry.disk->state.content;
    diagnostic.shown = {content.kind, content.size, name_of(origin.dot.actor),
                        WallTime{origin.hlc.ms()}};
  }
  if (const LocalFolder* local = folders_.find(folder))
    diagnostic.local_path = local->path() + "/" + path;
  if (const auto user = owners_.unset_user(folder, entry); user && is_settled(diagnostic.reason)) {
    diagnostic.reason = PathReason::unknown_owner;
    diagnostic.detail = *user;
  }
  if (!driver_.problem().empty()) {
    diagnostic.reason = PathReason::folder_stopped;
    diagnostic.detail = driver_.problem();
  }
  return diagnostic;
}

void PathInspector::inspect(FolderId folder, const std::string& path,
                            std::function<void(PathDiagnostic)> done) {
  const FolderRunner* runner = folders_.runner(folder);
  const auto open = runner ? runner->open() : nullptr;
  if (!open || running_ >= kMaxInspections) return done(ask_replica(folder, path, Kind::file));
  const PathEntry entry = driver_.index().get(folder, path).value_or(PathEntry{});
  const auto work = [open, path, known = core::disk_state(entry), is_pending = entry.pending()] {
    return compare_with_disk(*open->fs, path, known, is_pending);
  };
  ++running_;
  scheduler_.run("", Priority::awaited, work,
                 [this, folder, path, done = std::move(done)](std::optional<DiskNews> news) {
                   --running_;
                   PathDiagnostic diagnostic =
                       ask_replica(folder, path, news ? news->kind : Kind::file);
                   if (news) add_disk_news(diagnostic, *std::move(news));
                   const FolderRunner* now = folders_.runner(folder);
                   if (now && diagnostic.reason == PathReason::not_read_yet)
                     diagnostic.detail = now->watch_problem();
                   done(std::move(diagnostic));
                 });
}

}  // namespace syncline
