#include "node/daemon/commands/settings/cache_commands.h"

#include <fmt/format.h>

#include "node/daemon/commands/settings/ignore_commands.h"
#include "node/daemon/folders/chosen_folders.h"
#include "node/replica/base/entries.h"
#include "protocol/cache_overlap.h"
#include "protocol/ignore_edit.h"
#include "protocol/text/plural.h"
#include "protocol/text/text.h"
#include "storage/index/history_table.h"

namespace syncline {

// One pass over a folder's files, and over its old versions if those may be dropped.
class CacheCommands::Survey {
 public:
  // `before` are the rules in force, and `after` those that the request leads to.
  Survey(FolderId id, CacheRules before, CacheRules after, bool is_removal)
      : folder(id),
        before_(std::move(before)),
        after_(std::move(after)),
        counted_(is_removal ? before_ : after_) {
    if (before_ != after_) row_after_.emplace();  // a cache also grows when an exception is removed
  }

  const FolderId folder;

  // Returns false once all pages have been read.
  bool read_page(Index& index) { return read_files(index) || read_old_versions(index); }
  // `typed` are the rules to report; all are if it is empty.
  CacheReply::Folder report(std::string name, const std::vector<std::string>& typed) const;
  std::vector<std::string> questions(bool has_alarm) const;

 private:
  static constexpr std::size_t kEntriesPerStep = 512;
  struct Matches {
    std::uint64_t files = 0, bytes = 0;
  };

  bool is_added(const Record& version) const {
    return after_.contains(version) && !before_.contains(version);
  }
  bool read_files(const Index& index);
  bool read_old_versions(Index& index);

  const CacheRules before_, after_, counted_;
  std::optional<std::string> path_after_{""};
  std::optional<Bytes> row_after_;
  std::map<std::size_t, Matches> matches_;  // by the rule's line in `counted_`
  std::uint64_t files_ = 0, cached_files_ = 0, added_files_ = 0, old_versions_ = 0;
};

bool CacheCommands::Survey::read_files(const Index& index) {
  if (!path_after_) return false;
  const auto page = index.below(folder, "", *path_after_, kEntriesPerStep);
  for (const auto& [path, entry] : page) {
    if (!core::exists(entry) || core::live_kind(entry) == Kind::directory) continue;
    ++files_;
    cached_files_ += after_.contains(*entry.live);
    added_files_ += is_added(*entry.live);
    const IgnoreRule* rule = counted_.rule_for(path, Kind::file);
    if (!rule) continue;
    ++matches_[rule->line].files;
    matches_[rule->line].bytes += entry.live->content.size;
  }
  path_after_ = page.empty() ? std::nullopt : std::optional(page.back().first);
  return true;
}

// Every server lists all old versions and losers of conflicts, wherever their contents are.
bool CacheCommands::Survey::read_old_versions(Index& index) {
  if (!row_after_) return false;
  const auto rows = HistoryTable(index, folder).list("", true, *row_after_, kEntriesPerStep);
  for (const HistoryRow& row : rows)
    old_versions_ += row.record.content.kind == Kind::file && is_added(row.record);
  row_after_ = rows.empty() ? std::nullopt : std::optional(history_position(rows.back().record));
  return true;
}

CacheReply::Folder CacheCommands::Survey::report(std::string name,
                                                 const std::vector<std::string>& typed) const {
  CacheReply::Folder listed{.folder = std::move(name), .files = files_};
  for (const IgnoreRule& rule : counted_.rules()) {
    const auto is_same = [&](const IgnoreRule& other) {
      return other.includes() == rule.includes() && other.pattern() == rule.pattern();
    };
    const auto is_typed = [&](const std::string& text) { return is_same({0, text}); };
    if (!typed.empty() && std::ranges::none_of(typed, is_typed)) continue;
    const bool changed = std::ranges::any_of(before_.rules(), is_same) !=
                         std::ranges::any_of(after_.rules(), is_same);
    const Matches matches = matches_.contains(rule.line) ? matches_.at(rule.line) : Matches{};
    listed.rules.push_back({rule.text, changed, matches.files, matches.bytes});
  }
  return listed;
}

std::vector<std::string> CacheCommands::Survey::questions(bool has_alarm) const {
  std::vector<std::string> found;
  if (added_files_ > 0 && cached_files_ > files_ / 2)
    found.push_back(fmt::format(
        "the caches would have {} of the folder's {}; if uploads are among them, they cannot be "
        "restored after a deletion",
        cached_files_, counted(files_, "file")));
  if (old_versions_ > 0)
    found.push_back(fmt::format("{} would be dropped from the history, which cannot be undone",
                                counted(old_versions_, "old version")));
  if (old_versions_ > 0 && has_alarm)
    found.back() += "; an alarm is open, and `syncline reject` could no longer bring them back";
  return found;
}

Result<CacheRules> CacheCommands::edited_rules(const CacheRequest& request,
                                               LocalFolder& folder) const {
  const bool adds = request.action == CacheRequest::Action::add;
  std::vector<IgnoreRule> rules;
  for (const std::string& text : request.rules) {
    rules.push_back({0, text});
    const Status fits = adds ? check_is_no_path(text, folder, paths()) : Status{};
    if (!fits) return std::unexpected(fits.error());
  }
  const std::string_view text = driver_.replica().caches(folder.id()).text();
  const auto edit =
      adds ? with_rules_added(text, rules, folder.path()) : with_rules_removed(text, rules);
  if (!edit && edit.error().code == Error::Code::not_found)
    return fail(Error::Code::not_found, "nothing was removed, because the folder " +
                                            folder.home.name +
                                            " has no such cache; see: syncline cache list");
  if (!edit) return std::unexpected(edit.error());
  if (edit->bytes.size() > limits::value_bytes)
    return fail(Error::Code::invalid,
                fmt::format("the rules of a folder's caches can have at most {} bytes together",
                            limits::value_bytes));
  return check_caches_are_replicated(std::span(rules).first(adds ? rules.size() : 0), edit->bytes,
                                     folder.runner->exclusions().file_rules(), folder.home.name)
      .transform([&] { return CacheRules(edit->bytes); });
}

Result<std::vector<CacheCommands::Survey>> CacheCommands::surveys_for(
    const CacheRequest& request) const {
  const Replica& replica = driver_.replica();
  std::vector<Survey> surveys;
  if (request.action == CacheRequest::Action::list) {
    const auto chosen = chosen_folders(folders_, request.folder);
    if (!chosen) return std::unexpected(chosen.error());
    for (const FolderId id : *chosen)
      surveys.emplace_back(id, replica.caches(id), replica.caches(id), false);
    return surveys;
  }
  if (request.rules.empty()) return fail(Error::Code::invalid, "name a rule, such as /cache/");
  auto folder = folders_.named_or_only(request.folder);
  if (!folder && request.folder.empty()) folder.error().message += "; add --folder NAME";
  if (!folder) return std::unexpected(folder.error());
  // An edit would replace the cluster's rules, and could not ask about files that are missing here.
  if (!replica.role().fully_synced)
    return fail(Error::Code::busy,
                "this server is still catching up; try again in a moment, or on another server");
  const auto after = edited_rules(request, **folder);
  if (!after) return std::unexpected(after.error());
  const FolderId id = (*folder)->id();
  surveys.emplace_back(id, replica.caches(id), *after,
                       request.action == CacheRequest::Action::remove);
  return surveys;
}

AsyncReply CacheCommands::handle(CacheRequest request) {
  settings_.poll();
  auto surveys = surveys_for(request);
  if (!surveys) co_return std::unexpected(surveys.error());
  CacheReply reply{.only_here = traits_of(members_.all().front()).archive};
  for (Survey& survey : *surveys) {
    while (survey.read_page(driver_.index())) co_await work_.pause();
    reply.folders.push_back(survey.report(folders_.name_of(survey.folder), request.rules));
  }
  if (request.action == CacheRequest::Action::list) co_return reply;
  const Survey& edit = surveys->front();
  if (!request.yes)
    reply.questions =
        edit.questions(!driver_.replica().history_summary(edit.folder).alarms.empty());
  if (!reply.questions.empty()) co_return reply;
  // The edit is made again, because another server may have changed the rules meanwhile.
  const Status done = folders_.named_or_only(request.folder).and_then([&](LocalFolder* folder) {
    return edited_rules(request, *folder).and_then([&](const CacheRules& rules) {
      return settings_.set_caches(folder->id(), rules);
    });
  });
  if (!done) co_return std::unexpected(done.error());
  if (!reply.only_here) {
    reply.absent = absent_servers();
    reply.archives = members_.other_archives();
  }
  co_return co_await settings_.when_stored(reply);
}

}  // namespace syncline
