// The steps of Folder::apply() that remove access rules which another server has deleted with their
// directory. A rule must not leave files behind, because ignored and open ones would be public.
#include <algorithm>
#include <deque>

#include "protocol/ignore.h"
#include "storage/folder/apply.h"

namespace syncline {

void PathWriter::remove_unneeded_rule() {
  for (std::vector<std::string> open{std::string(parent_path(request_.path))}; !open.empty();) {
    const std::string directory = std::move(open.back());
    open.pop_back();
    const auto items = folder_.fs.list(directory);
    if (!items && items.error().code == Error::Code::not_found) continue;
    if (!items) return fail_with(items.error());
    for (const DirectoryItem& item : *items) {
      std::string path = directory + '/' + item.name;
      if (item.type == FileType::directory)
        open.push_back(std::move(path));
      else if (request_.stays_for_ignored->ignores(path, false))
        return set(Outcome::not_empty);
    }
  }
  apply_present();
}

void PathWriter::apply_with_rules() {
  out_.rules.resize(request_.rules.size());
  const auto is_rule = [this](const DirectoryItem& item) {
    return std::ranges::contains(request_.rules, request_.path + '/' + item.name,
                                 &ApplyRequest::path);
  };
  const auto items = folder_.fs.list(request_.path);
  if (items && !std::ranges::all_of(*items, is_rule)) return set(Outcome::not_empty);
  if (!items) return apply_present();  // which finds out why, and removes no directory with a rule
  if (!folder_.retired.has_capacity())
    return set(Outcome::busy, "too many replaced files are still open for writing");

  struct Removal {
    Removal(Folder::Impl& folder, const ApplyRequest& request, FileSystem::Hold& hold)
        : writer(folder, request, hold) {}
    PathWriter writer;
    Current current{};
    std::string at{};  // in staging; empty while the rule is in the directory
  };
  std::deque<Removal> removals;
  for (const ApplyRequest& request : request_.rules) {
    Removal& rule = removals.emplace_back(folder_, request, hold_);
    if (rule.writer.stat_current(rule.current)) rule.at = rule.writer.take_out(rule.current);
  }
  apply_present();
  hold_.renew();
  const bool is_gone = out_.outcome == Outcome::applied || out_.outcome == Outcome::vacated;
  for (std::size_t i = 0; i < removals.size(); ++i) {
    auto& [writer, current, at] = removals[i];
    // If an application has created a file at the last moment, the rule goes back.
    if (!at.empty() && !is_gone && writer.put_back(at, nullptr)) {
      writer.set(Outcome::changed);
    } else if (!at.empty()) {
      writer.finish_removal(at, current);
    }
    out_.rules[i] = std::move(writer.out_);
  }
}

}  // namespace syncline
