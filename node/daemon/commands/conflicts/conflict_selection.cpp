#include "node/daemon/commands/conflicts/conflict_selection.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "node/daemon/folders/chosen_folders.h"
#include "protocol/text/native_path.h"

namespace syncline {

constexpr std::size_t kConflictNamesOfAStep = 64;  // an absolute path may need a look at the disk
constexpr std::size_t kMaxConflictPatterns = 64;   // each is tried on every conflict

Async<Status> ConflictSelection::for_each(std::function<bool(const Conflict&)> visit) {
  for (;;) {
    const auto found = next();
    if (!found) co_return std::unexpected(found.error());
    if (!std::ranges::all_of(*found, visit) || is_done_) co_return {};
    co_await work_.pause();
  }
}

// Returns the next conflicts, perhaps none.
Result<std::vector<Conflict>> ConflictSelection::next() {
  if (const Status chosen = choose_folders(); !chosen) return std::unexpected(chosen.error());
  if (!ids_.load()) return {};
  const std::size_t end = std::min(choice_.names.size(), matches_.size() + kConflictNamesOfAStep);
  while (matches_.size() < end) {
    matches_.emplace_back();
    if (const Status good = resolve(matches_.size() - 1); !good)
      return std::unexpected(good.error());
  }
  if (end < choice_.names.size()) return {};
  const bool has_groups = choice_.all || !directories_.empty() || !patterns_.empty();
  auto found = has_groups ? read_all() : read_named();
  const Status fit = is_done_ && use_ != Use::list ? check_names() : Status{};
  return fit.transform([&] { return std::move(found); });
}

Status ConflictSelection::choose_folders() {
  if (!searched_.empty()) return {};
  if (use_ == Use::one && (choice_.all || choice_.names.size() != 1))
    return fail(Error::Code::invalid, "name one conflict");
  return chosen_folders(folders_, choice_.folder).transform([this](auto ids) { searched_ = ids; });
}

// The list shows paths without their folders, so a relative path is looked up in each.
Result<std::vector<Target>> ConflictSelection::targets_of(const std::string& path) const {
  using Takes = CommandPaths::Takes;
  const std::string first = path.substr(0, path.find('/'));
  std::vector<Target> targets;
  for (const FolderId id : searched_) {
    const std::string folder = folders_.name_of(id);
    if (folder.empty()) continue;  // removed meanwhile
    auto target =
        paths().pin(folder, path, use_ == Use::one ? Takes::path : Takes::path_or_wildcards);
    if (!target && target.error().code == Error::Code::invalid)
      return std::unexpected(target.error());
    if (!target) continue;
    if (!target->pattern.empty() && first != folder && folders_.id_of(first) && !first.empty())
      continue;  // "media/*.jpg" is about the folder of that name
    targets.push_back(*std::move(target));
  }
  return targets;
}

Status ConflictSelection::resolve(std::size_t name) {
  const auto& [id, path] = choice_.names[name];
  const auto by_id = id.empty() ? std::vector<ConflictKey>{} : ids_.find(id, searched_);
  if (!path.empty() && (by_id.empty() || id.size() < kConflictIdDigits)) {
    const auto targets = targets_of(path);
    if (!targets) return std::unexpected(targets.error());
    for (const Target& target : *targets) {
      if (!target.pattern.empty() || path.ends_with('/')) continue;
      for (const Conflict& each :
           driver_.index().open_conflicts_of(target.folder->id(), target.path))
        add_key(key_of_conflict(each), name);
    }
    if (!matches_[name].folders.empty()) return {};
    for (const Target& target : *targets) {
      const auto added = add_group(target, name);
      if (!added) return std::unexpected(added.error());
      matches_[name].is_path |= *added;
    }
    // A name such as "d" or "2026" must not select the conflict of another file by chance.
    if (matches_[name].is_path) return {};
  }
  if (by_id.size() > 1)
    return fail(Error::Code::invalid, id + " matches more than one conflict ID; give more digits");
  if (!by_id.empty()) add_key(by_id.front(), name);
  return {};
}

// Returns false if the target is neither a pattern nor a path that this node knows.
Result<bool> ConflictSelection::add_group(const Target& target, std::size_t name) {
  const FolderId folder = target.folder->id();
  if (!target.pattern.empty()) {
    if (patterns_.size() == kMaxConflictPatterns * searched_.size())
      return fail(Error::Code::invalid,
                  fmt::format("one command takes at most {} patterns", kMaxConflictPatterns));
    // No rule matches the ignore file, but "*" is to match it.
    patterns_.push_back({folder, std::nullopt, name});
    if (target.pattern != "*") patterns_.back().rules = IgnoreRules::parse("- " + target.pattern);
    matches_[name].is_pattern = true;
    return true;
  }
  if (!paths().is_known({target.folder, target.path})) return false;
  // The site may have chosen where a symlink leads.
  const bool is_named = target.reach == Target::Reach::named && choice_.names[name].path != "./";
  if (use_ == Use::drop && target.path.empty() && !is_named)
    return fail(Error::Code::invalid,
                fmt::format("{} leads to the whole folder {}; to close all of its conflicts, run: "
                            "syncline conflicts drop --all --folder {}",
                            label_of(name), target.folder->home.name,
                            shell_word(target.folder->home.name)));
  if (use_ != Use::one) directories_.emplace(std::pair(folder, target.path), name);
  return true;
}

void ConflictSelection::add_key(ConflictKey key, std::size_t name) {
  matches_[name].folders.insert(key.folder);
  named_.insert(std::move(key));
}

// Notes the match for every name that has it.
bool ConflictSelection::matches(const Conflict& conflict) {
  const Record& loser = conflict.loser;
  bool is_match = choice_.all || named_.contains(key_of_conflict(conflict));
  const auto note = [&](std::size_t name) {
    matches_[name].folders.insert(loser.folder);
    is_match = true;
  };
  for (std::string_view above = loser.path; !directories_.empty();) {
    const auto [first, last] = directories_.equal_range({loser.folder, std::string(above)});
    for (auto at = first; at != last; ++at) note(at->second);
    if (above.empty()) break;
    above = parent_path(above);
  }
  for (const Pattern& pattern : patterns_) {
    if (pattern.folder == loser.folder &&
        (!pattern.rules || pattern.rules->ignores(loser.path, false)))
      note(pattern.name);
  }
  return is_match;
}

std::vector<Conflict> ConflictSelection::read_named() {
  std::vector<Conflict> found;
  auto at = named_.upper_bound(last_);
  for (std::size_t read = 0; at != named_.end() && read < kConflictSlice; ++at, ++read) {
    auto conflict = driver_.index().conflict(at->folder, at->path, at->loser);
    if (conflict && !conflict->resolved) found.push_back(*std::move(conflict));
    last_ = *at;
  }
  is_done_ = at == named_.end();
  return found;
}

std::vector<Conflict> ConflictSelection::read_all() {
  auto folder = std::ranges::find(searched_, last_.folder);
  if (folder == searched_.end()) {
    folder = searched_.begin();
    last_ = {*folder, "", {}};
  }
  auto found =
      driver_.index().open_conflicts_after(*folder, last_.path, last_.loser, kConflictSlice);
  if (found.size() == kConflictSlice) {
    last_ = key_of_conflict(found.back());
  } else if (++folder != searched_.end()) {
    last_ = {*folder, "", {}};
  } else {
    is_done_ = true;
  }
  std::erase_if(found, [this](const Conflict& conflict) { return !matches(conflict); });
  return found;
}

Status ConflictSelection::check_names() const {
  for (std::size_t name = 0; name < matches_.size(); ++name) {
    const std::set<FolderId>& folders = matches_[name].folders;
    if (folders.empty()) {
      const std::string& path = choice_.names[name].path;
      const std::string hint =
          path.empty() || matches_[name].is_path ? "" : paths().suggestion_for(path);
      return fail(
          Error::Code::not_found,
          fmt::format("no open conflict matches {} in {}; {}", label_of(name),
                      folders_text(searched_), hint.empty() ? "see: syncline conflicts" : hint));
    }
    if (folders.size() > 1 && !matches_[name].is_pattern)
      return fail(Error::Code::invalid,
                  fmt::format("{} has open conflicts in {}; choose one with --folder",
                              label_of(name), folders_text({folders.begin(), folders.end()})));
  }
  if (use_ != Use::one || named_.size() == 1) return {};
  std::vector<std::string> ids;
  for (const ConflictKey& key : named_) {
    if (const auto conflict = driver_.index().conflict(key.folder, key.path, key.loser))
      ids.push_back(conflict_id(conflict->loser));
  }
  return fail(Error::Code::invalid,
              fmt::format("{} matches {} open conflicts; choose one by its ID: {}", label_of(0),
                          ids.size(), fmt::join(ids, ", ")));
}

std::string ConflictSelection::label_of(std::size_t name) const {
  const ConflictName& given = choice_.names[name];
  return given.id.empty() ? given.path : given.id;
}

std::string ConflictSelection::folders_text(const std::vector<FolderId>& ids) const {
  std::vector<std::string> names;
  names.reserve(ids.size());
  for (const FolderId id : ids) names.push_back(folders_.name_of(id));
  return fmt::format("the folder{} {}", names.size() == 1 ? "" : "s", fmt::join(names, ", "));
}

}  // namespace syncline
