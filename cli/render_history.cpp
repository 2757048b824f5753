#include <fmt/format.h>

#include "cli/render.h"

namespace syncline {

static std::string without_answer(const std::vector<std::string>& absent) {
  if (absent.empty()) return "";
  return printable(fmt::format("no answer from {}, where more versions may be",
                               fmt::join(absent, ", "))) +
         '\n';
}

static std::string fate_of(const VersionEntry& v) {
  if (v.live) return "live";
  const std::string what = v.conflict                       ? "lost a conflict"
                           : v.replaced_by == Kind::deleted ? "deleted"
                           : v.replaced_by == v.kind
                               ? "changed"
                               : fmt::format("became a {}", kind_name(v.replaced_by));
  return fmt::format("{} {} on {}", what, iso8601(v.replaced), v.replaced_on);
}

std::string render(const HistoryReply& history) {
  Table table({{"version"}, {"written"}, {"on"}, {"size", kRight}, {"then"}, {"kept on"}});
  for (const VersionEntry& v : history.versions)
    table.row({v.id, iso8601(v.time), v.node,
               v.kind == Kind::file ? human_size(v.size) : std::string(kind_name(v.kind)),
               fate_of(v),
               v.restorable ? fmt::format("{}", fmt::join(v.kept_on, " ")) : "no server"});
  std::string out =
      history.versions.empty() ? "no version of " + printable(history.path) + '\n' : table.text();
  if (history.more) out += "and older ones: syncline restore PATH --at TIME\n";
  out += history.since.ms == 0 ? "no server keeps a history\n"
                               : "the history reaches back to " + iso8601(history.since) + '\n';
  return out + without_answer(history.absent);
}

std::string render(const DeletedReply& deleted, bool names_folders) {
  if (deleted.files.empty())
    return deleted.since.ms == 0
               ? "this server keeps no history\n"
               : "nothing found; this server's history begins at " + iso8601(deleted.since) + '\n';
  Table table({{"when"}, {"on"}, {"what"}, {"size", kRight}, {"version"}, {"path"}});
  for (const DeletedEntry& file : deleted.files)
    table.row({iso8601(file.time), file.server, file.replaced ? "replaced" : "deleted",
               human_size(file.size), file.id,
               names_folders ? file.folder + '/' + file.path : file.path});
  return table.text() + "to bring one back: syncline restore PATH --version VERSION\n";
}

static std::string room_lines(const std::vector<RewindReply::Room>& rooms) {
  std::string out;
  for (const auto& [server, needed, free, replaced] : rooms) {
    if (needed <= free) continue;
    const bool may_fit = needed - free <= replaced;
    out += fmt::format("{} on {}: it needs up to {}, and has {} free{}\n",
                       may_fit ? "little room" : "NO ROOM", printable(server), human_size(needed),
                       human_size(free),
                       may_fit ? "; the rest must come from the files that are replaced" : "");
  }
  const bool needs_any = std::ranges::any_of(rooms, &RewindReply::Room::needed_bytes);
  return out.empty() && needs_any ? "there is room on every server that answered\n" : out;
}

static std::string path_lines(const std::vector<RewindReply::Line>& lines, std::uint64_t total,
                              bool lists_all, const char* hint) {
  constexpr std::size_t kFew = 10;
  const std::size_t shown = lists_all ? lines.size() : std::min(lines.size(), kFew);
  std::string out;
  for (std::size_t i = 0; i < shown; ++i)
    out += fmt::format("  {}: {}\n", printable(lines[i].path), printable(lines[i].what));
  return total > shown ? out + fmt::format("  and {} more{}\n", human_count(total - shown), hint)
                       : out;
}

std::string render(const RewindReply& r, bool lists_all) {
  const auto some_paths = [&](const auto& lines, std::uint64_t total) {
    return path_lines(lines, total, lists_all, r.dry_run ? "; --dry-run lists all" : "");
  };
  std::string out;
  if (!r.server.empty())
    out = fmt::format("the changes of {} in {} since {}:\n", printable(r.server),
                      printable(r.folder), iso8601(r.since));
  out += fmt::format("{}: {} file{} back, {} changed back, {} removed",
                     r.dry_run ? "would do" : "done", human_count(r.restored),
                     r.restored == 1 ? "" : "s", human_count(r.reverted), human_count(r.removed));
  if (r.directories > 0)
    out += fmt::format("; {} director{}", human_count(r.directories),
                       r.directories == 1 ? "y" : "ies");
  out += '\n' + some_paths(r.changes, r.restored + r.reverted + r.removed);
  if (r.kept > 0)
    out += fmt::format("newer files that stay: {} (see `{} --remove-new`)\n", human_count(r.kept),
                       r.server.empty() ? "rewind" : "reject");
  if (r.spared > 0)
    out +=
        fmt::format("spared, and maybe still damaged: {} (see `restore PATH --at {}`)\n{}",
                    human_count(r.spared), iso8601(r.since), some_paths(r.spared_paths, r.spared));
  if (r.failed > 0)
    out += fmt::format("cannot be restored: {}\n{}", human_count(r.failed),
                       some_paths(r.failures, r.failed));
  return out + room_lines(r.room) + without_answer(r.absent);
}

std::string render(const OrderReply& order) {
  if (order.absent.empty()) return "sent to all servers\n";
  return printable(
             fmt::format("sent; {} will follow when linked again", fmt::join(order.absent, ", "))) +
         '\n';
}

std::string render_history_line(const FolderStatus& folder, bool is_alone) {
  const HistoryStatus& history = folder.history;
  if (history.since.ms == 0) return fmt::format("  {}: no history\n", printable(folder.name));
  std::string out =
      fmt::format("  {}: history since {}: {} version{}, {} here", printable(folder.name),
                  iso8601(history.since), human_count(history.versions),
                  history.versions == 1 ? "" : "s", human_size(history.bytes));
  if (history.short_lived_since.ms > history.since.ms)
    out += "; short-lived ones since " + iso8601(history.short_lived_since);
  return out + (is_alone ? "; a server that is alone keeps no deleted files\n" : "\n");
}

}  // namespace syncline
