#include "node/folder/exclusions.h"

#include <spdlog/spdlog.h>

#include <algorithm>

#include "protocol/text/plural.h"
#include "storage/disk/system_directories.h"

namespace syncline {

bool has_private_lost_and_found(FileSystem& fs) {
  return !fs.private_directory_at("lost+found").empty();
}

void Exclusions::set_file_rules(IgnoreRules rules) {
  if (!rules.empty() || !file_rules_.empty())
    spdlog::info("{}: loaded {}", kIgnoreFile, counted(rules.size(), "rule"));
  for (const IgnoreProblem& problem : rules.problems())
    spdlog::warn("{}: {}", kIgnoreFile, problem.text);
  for (const IgnoreProblem& warning : rules.warnings())
    spdlog::warn("{}: {}", kIgnoreFile, warning.text);
  file_rules_ = std::move(rules);
  // If such a rule is removed, the next scan finds the mount again.
  std::erase_if(mounts_, [&](const std::string& path) { return file_rules_.ignores(path, true); });
  publish();
}

bool Exclusions::add_mounts(const std::vector<std::string>& directories) {
  const std::size_t before = mounts_.size();
  for (const std::string& path : directories) {
    if (std::ranges::count(mounts_, path) > 0) continue;
    spdlog::warn("{}/{} is on another file system: it is not synced", context_.options.path, path);
    mounts_.push_back(path);
  }
  if (mounts_.size() == before) return false;
  publish();
  return true;
}

bool Exclusions::update(const std::vector<std::string>& unmounted, bool has_lost_and_found) {
  const auto is_gone = [&](const std::string& path) {
    return std::ranges::count(unmounted, path) > 0;
  };
  if (std::erase_if(mounts_, is_gone) == 0 && has_lost_and_found == has_lost_and_found_)
    return false;
  has_lost_and_found_ = has_lost_and_found;
  publish();
  return true;
}

void Exclusions::publish() {
  std::vector<std::string> directories = system_directories();
  directories.insert(directories.end(), mounts_.begin(), mounts_.end());
  if (has_lost_and_found_) directories.emplace_back("lost+found");
  rules_ = std::make_shared<IgnoreRules>(file_rules_.without(directories));
  context_.tell(IgnoreChanged{context_.options.id, rules_});
}

std::optional<WatchEvent> Exclusions::freed_by(const WatchEvent& event) const {
  using Kind = WatchEvent::Kind;
  if (event.kind != Kind::vanished && event.kind != Kind::moved) return std::nullopt;
  const std::string_view gone = event.kind == Kind::moved ? event.from : event.path;
  if (rules_->empty() || !rules_->ignores(gone, event.directory)) return std::nullopt;
  for (const auto& [path, held] :
       {std::pair(parent_path(gone), Held::kept), std::pair(gone, Held::ignored)}) {
    const PathEntry* entry = context_.index.peek(context_.options.id, path);
    if (entry && entry->held == held && entry->disk && entry->behind())
      return WatchEvent{Kind::attributes, std::string(path), {}, true, false, {}};
  }
  return std::nullopt;
}

bool Exclusions::filter(WatchEvent& event) const {
  using Kind = WatchEvent::Kind;
  if (rules_->empty()) return true;
  const bool ignored = rules_->ignores(event.path, event.directory);
  // The removal of an ignored file matters if the index knows the path, because the file may have
  // kept another node's version from being applied.
  if (event.kind == Kind::vanished && ignored)
    return context_.index.peek(context_.options.id, event.path) != nullptr;
  if (event.kind != Kind::moved || ignored == rules_->ignores(event.from, event.directory))
    return !ignored;
  if (ignored) {
    event.kind = Kind::vanished;
    event.path = event.from;
  } else {
    event.kind = event.directory ? Kind::rescan : Kind::arrived;
    event.reason = "moved from an ignored path";
  }
  event.from.clear();
  return true;
}

}  // namespace syncline
