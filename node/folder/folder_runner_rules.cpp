// What in a folder is not synced: what its ignore rules say, and what lies on other file systems.
#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include <algorithm>

#include "node/folder/folder_runner.h"
#include "storage/folder/ignore_file.h"

namespace syncline {

// Before anything in the folder is looked at. False: they cannot be read, and the folder is
// stopped: they may say what not to touch.
bool FolderRunner::open_rules(OpenFolder& folder) {
  const auto text = read_ignore_file(*folder.fs);
  if (!text) return stop(fmt::format("{}: {}", kIgnoreFile, text.error().message)), false;
  take_rules(std::make_shared<IgnoreRules>(IgnoreRules::parse(*text)));
  return true;
}

void FolderRunner::read_rules() {
  const auto folder = open();
  if (!folder) return;
  executor_.run(
      std::string(kIgnoreFile), false, [&loop = loop_, alive = std::weak_ptr(self_), folder] {
        const auto text = read_ignore_file(*folder->fs);
        if (!text) return;  // its look says what is wrong; the rules stay as they are
        loop.post([alive, rules = std::make_shared<IgnoreRules>(IgnoreRules::parse(*text))] {
          const auto self = alive.lock();
          if (!self || !*self || (*self)->file_rules_->text() == rules->text()) return;
          (*self)->take_rules(rules);
          (*self)->request_scan("", "");
        });
      });
}

// A scan must follow.
void FolderRunner::take_rules(std::shared_ptr<const IgnoreRules> rules) {
  if (!rules->empty() || !file_rules_->empty())
    spdlog::info("{}: {} rules say what is not synced", kIgnoreFile, rules->size());
  for (const IgnoreProblem& problem : rules->problems())
    spdlog::warn("{}: {}", kIgnoreFile, problem.text);
  file_rules_ = std::move(rules);
  apply_rules();
}

void FolderRunner::apply_rules() {
  auto rules = elsewhere_.empty() ? file_rules_
                                  : std::make_shared<IgnoreRules>(file_rules_->without(elsewhere_));
  {
    const std::lock_guard lock(rules_mutex_);
    rules_ = rules;
  }
  scan_awaited_ = true;
  tell_(IgnoreChanged{options_.id, std::move(rules)});
}

// A scan has met these directories, and not entered them. What is on another file system may be
// gone at any time, and is deleted nowhere for that: it counts as ignored from now on.
void FolderRunner::leave_out(const std::vector<std::string>& directories) {
  const std::size_t before = elsewhere_.size();
  for (const std::string& path : directories) {
    if (std::ranges::find(elsewhere_, path) != elsewhere_.end()) continue;
    spdlog::warn("{}/{} is on another file system: it is not synced", options_.path, path);
    elsewhere_.push_back(path);
  }
  if (elsewhere_.size() > before) apply_rules();
}

// These are of the folder's own file system by now, or there is none.
void FolderRunner::take_in(const std::vector<std::string>& directories) {
  const auto is_here = [&](const std::string& path) {
    return std::ranges::find(directories, path) != directories.end();
  };
  if (std::erase_if(elsewhere_, is_here) == 0) return;
  apply_rules();
  if (watcher_) watcher_->refresh(), drain_watcher();
  request_scan("", "");
}

}  // namespace syncline
