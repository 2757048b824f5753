#include "tests/sim/windows_checkers.h"

#include <fmt/format.h>

#include "tests/sim/trace.h"

namespace syncline::sim {
namespace {

// True if the writer of `version` had `before` on its disk, with nothing in between.
bool directly_follows(const Record& version, const Record& before) {
  VersionVector seen = before.context;
  seen.raise(before.dot);
  const bool had_bytes =
      version.revision ? version.cause == Cause::edit : version.base == before.content.hash;
  return had_bytes && version.context == seen;
}

// True if the writer of `version` may have lost the record `before` with the power, and no log has
// it any more: the file was deleted, or all nodes lost it. The write makes a new file (KNOWN.md).
bool is_forgotten(const World& world, const DotRegister& sent, const VersionVector& held,
                  const Record& version, const Record& before) {
  const auto deletes_it = [&](const auto& seen) {
    const Record* other = std::get_if<Record>(&seen.second);
    return other && other->path == before.path && other->content.kind != Kind::file &&
           newer(*other, before) && !other->context.covers(version.dot);
  };
  return std::ranges::count(world.schedule.steps, Verb::power, &Step::verb) > 0 &&
         (!held.covers(before.dot) || std::ranges::any_of(sent.seen(), deletes_it));
}

void check_successor(World& world, const Record& version, const Record& before,
                     const std::vector<const Record*>& of_path, bool may_be_new) {
  const Content &is = version.content, &was = before.content;
  const bool is_echo = is.hash == was.hash && was.mtime_ns % 100 != 0 &&
                       is.mtime_ns == was.mtime_ns - was.mtime_ns % 100;
  // The attributes may also be those of a version that was on its way.
  const bool inherits = std::ranges::any_of(of_path, [&](const Record* other) {
    const bool is_concurrent = !version.context.covers(other->dot) &&
                               other->dot.actor != version.dot.actor &&
                               !other->context.covers(version.dot);
    return (other == &before || is_concurrent) && other->content.mode == is.mode &&
           other->content.metadata == is.metadata;
  });
  if (is_echo || !(inherits || may_be_new))
    world.violation("no fight",
                    fmt::format("Windows has made {} of {}", to_text(version), to_text(before)));
}

}  // namespace

bool windows_can_name(MemoryFileSystem& disk, const std::string& path) {
  for (const char* part : {":", "nul.", "./"})
    if (path != kRootPath && (path + '/').find(part) != std::string::npos) return false;
  return disk.app_case_twin(path).empty();
}

void check_no_fight(World& world, const DotRegister& sent, const VersionVector& held) {
  if (world.windows_actors.empty()) return;
  std::map<std::string, std::vector<const Record*>> files;
  for (const auto& [dot, item] : sent.seen()) {
    const Record* record = std::get_if<Record>(&item);
    if (record && record->content.kind == Kind::file) files[record->path].push_back(record);
  }
  for (const auto& [path, versions] : files) {
    if (world.history.has_stand_in(path)) continue;
    for (const Record* version : versions) {
      if (!world.windows_actors.contains(version->dot.actor)) continue;
      for (const Record* before : versions)
        if (directly_follows(*version, *before))
          check_successor(world, *version, *before, versions,
                          is_forgotten(world, sent, held, *version, *before));
    }
  }
}

void check_attributes(World& world, const std::string& node, const Tree& tree, const Index& index) {
  for (const auto& [path, shown] : tree) {
    const auto entry = index.get(1, path);
    if (!entry || !entry->live || !entry->disk || entry->held != Held::no) continue;
    const std::string user = metadata_of(entry->live->content).user;
    if (shown.mode == entry->live->content.mode &&
        (user.empty() || user == std::to_string(shown.uid)))
      continue;
    world.violation("convergence of attributes",
                    fmt::format("{} has mode {:o} and owner {} for {}", node, shown.mode, shown.uid,
                                to_text(*entry->live)));
  }
}

}  // namespace syncline::sim
