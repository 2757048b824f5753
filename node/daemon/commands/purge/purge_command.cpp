#include "node/daemon/commands/purge/purge_command.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "node/daemon/commands/runs/verdict.h"
#include "node/daemon/monitoring/folder_copies.h"
#include "node/replica/base/entries.h"
#include "protocol/text/native_path.h"
#include "protocol/text/plural.h"

namespace syncline {
namespace {

bool is_unsearched_place(const Remainder& remainder) {
  return remainder.what == Remainder::What::ignored_copy && remainder.path.ends_with('/');
}

// The advice is this node's own, so that a peer cannot choose a command.
std::string remainder_text(const Remainder& remainder) {
  const std::string& path = remainder.path;
  switch (remainder.what) {
    case Remainder::What::nothing:
      return "its release does not search for ignored files, so it may still have some that match; "
             "upgrade it";
    case Remainder::What::unfinished:
      break;
    case Remainder::What::undeleted:
      return "it could not delete the contents from its disk so far";
    case Remainder::What::unapplied:
      return "its folder still has the old " + path;
    case Remainder::What::paused:
      return "the folder is paused";
    case Remainder::What::stopped:
      return "the folder has stopped";
    case Remainder::What::removed_folder:
      return "it has removed the folder; delete the folder's old directory, and the history "
             "directory " +
             path;
    case Remainder::What::recovery_copy:
      return "delete the recovery copy " + path;
    case Remainder::What::ignored_copy:
      if (path == "/") return "it cannot search its folder";
      if (is_unsearched_place(remainder))
        return "it cannot search " + path.substr(0, path.size() - 1) + " in its folder";
      return "an ignore rule keeps " + path + " in its folder; delete that file there";
  }
  return "it is still working on the purge";
}

std::string purge_gap_text(const PurgeRun& run, const PurgeRun::Gap& gap) {
  switch (gap.why) {
    case PurgeRun::Gap::Why::down:
      return "it is down";
    case PurgeRun::Gap::Why::silent:
      return "it has not answered";
    case PurgeRun::Gap::Why::unsettled:
      return "changes of this path may still be on their way from or to it";
    case PurgeRun::Gap::Why::refused:
      return run.refusal();
    case PurgeRun::Gap::Why::remainder:
      break;
  }
  return remainder_text(gap.remainder);
}

// True if the member may only be slow.
bool may_close_by_itself(const PurgeRun::Gap& gap) {
  using Why = PurgeRun::Gap::Why;
  return gap.why == Why::silent || gap.why == Why::unsettled ||
         (gap.why == Why::remainder && gap.remainder.what == Remainder::What::unfinished);
}

Leftover leftover_of(const PurgeRun& run, const PurgeRun::Gap& gap, const std::string& server,
                     const std::string& folder) {
  const std::string place = fmt::format("{} ({})", server, purge_gap_text(run, gap));
  if (is_unsearched_place(gap.remainder))
    return {server, "the purge was sent, but copies may remain on " + place,
            "look for them there yourself"};
  Leftover left{server, "not erased yet on " + place, "fix that", "", true};
  if (may_close_by_itself(gap))
    left.remedy = "the purge goes on by itself; wait until `syncline status` shows no backlog";
  if (gap.why == PurgeRun::Gap::Why::down)
    left.remedy = "start the servers that are down, which then erase their copies, or evict them";
  if (gap.remainder.what == Remainder::What::paused)
    std::tie(left.remedy, left.command) = resume_advice(server, folder);
  return left;
}

const char* relation_text(PurgeSelection::Relation relation) {
  switch (relation) {
    case PurgeSelection::Relation::renamed:
      return "was renamed into a purged file";
    case PurgeSelection::Relation::shared_name:
      return "was renamed into a purged file, but other files have had this name before";
    case PurgeSelection::Relation::current_copy:
      return "exists, and has the same contents";
    case PurgeSelection::Relation::past_copy:
      return "has an old version with the same contents";
    case PurgeSelection::Relation::named_before:
      return "was named by an earlier run of this purge, and may still have some of the contents";
    case PurgeSelection::Relation::deleted_beside:
      break;
  }
  return "was deleted when a purged file was written, and may be a part of it";
}

void add_purge_plan(const PurgeSelection& found, PurgeReply& reply) {
  const auto add = [](std::vector<std::string>& list, const std::string& path) {
    if (list.size() < limits::history_listed) list.push_back(path);
  };
  if (!reply.pattern.empty()) {
    for (const std::string& path : found.paths()) add(reply.matches, path);
    reply.match_count = found.paths().size();
  }
  for (const auto& [path, before] : found.earlier_names()) add(reply.earlier_names, path);
  reply.earlier_name_count = found.earlier_names().size();
  for (const auto& [relation, path] : found.related())
    reply.related.push_back({path, relation_text(relation)});
  reply.related_count = found.related_count();
  reply.current = found.current();
  reply.untraced = found.is_untraced();
}

Leftover leftover_of(const std::set<std::string>& paths, const std::string& root) {
  const std::string others =
      paths.size() > 1 ? " and " + counted(paths.size() - 1, "other path") : "";
  return {"", "some of the contents remain in the history of " + *paths.begin() + others,
          "if that is the same file, run",
          "syncline history purge " + shell_word(root + '/' + *paths.begin()), true};
}

Leftover leftover_on_archive(const std::string& archive, const PurgeReply& reply) {
  const std::string& pattern = reply.pattern;
  std::string typed;  // without what with_only_stars() has added
  for (std::size_t at = 0; at < pattern.size(); ++at) typed += pattern[at += pattern[at] == '\\'];
  const std::string place =
      !pattern.empty() ? "--folder " + shell_word(reply.folder) + ' ' + shell_word(typed)
                       : shell_word(reply.folder + (reply.path.empty() ? "" : '/' + reply.path));
  return {archive,
          "the purge was sent, but the archive " + archive +
              " still has these versions, unless they were purged there too",
          "run this on the archive", "syncline history purge " + place};
}

// Like a path, a pattern with an inner slash counts from the top of the folder.
std::string anchored_like_a_path(const std::string& pattern) {
  const bool has_inner_slash =
      std::string_view(pattern).substr(0, pattern.size() - 1).contains('/');
  return has_inner_slash && !pattern.starts_with('/') && !pattern.starts_with("**") ? '/' + pattern
                                                                                    : pattern;
}

// Makes `*` the only wildcard. Uploads are often named like "scan[1].jpg", and a purge of such a
// name must not erase scan1.jpg.
std::string with_only_stars(const std::string& pattern) {
  std::string escaped;
  for (const char c : pattern) {
    if (c == '?' || c == '[' || c == '\\') escaped += '\\';
    escaped += c;
  }
  return escaped;
}

// A hacked site may have chosen where a symlink leads. A pattern that begins with `*` at the top
// may select as much as the folder's root does.
Status check_way_to_root(const CommandPaths& paths, const PurgeRequest& request,
                         const Target& target) {
  const std::size_t stars = request.path.find("/*");
  const bool is_at_top =
      target.pattern.starts_with("/*") && stars != 0 && stars != std::string::npos;
  const std::string way = is_at_top ? request.path.substr(0, stars) : request.path;
  const auto reached = is_at_top && is_absolute_path(way) ? paths.pin(request.folder, way) : target;
  if (reached && reached->reach == Target::Reach::below) return {};
  if (reached && reached->reach == Target::Reach::named) return {};
  return std::unexpected(whole_folder_refusal(way, *target.folder));
}

}  // namespace

Result<PurgeTarget> PurgeCommand::find_target() const {
  using Takes = CommandPaths::Takes;
  const bool has_stars = request_.path.find('*') != std::string::npos;
  const auto all = paths().pin_everywhere(request_.folder, request_.path,
                                          has_stars ? Takes::path_or_wildcards : Takes::path);
  if (!all) return std::unexpected(all.error());
  const Target& target = all->front();
  const LocalFolder& folder = *target.folder;
  if (const Status trusted = check_way_to_root(paths(), request_, target); !trusted)
    return std::unexpected(trusted.error());
  if (!target.pattern.empty() && all->size() > 1)
    return fail(
        Error::Code::invalid,
        "this server has several folders; say with --folder to which one the pattern applies");
  if (const auto known_in = paths().folders_knowing(request_.folder, request_.path);
      known_in.size() > 1)
    return fail(Error::Code::invalid,
                fmt::format("{} is known in the folders {}; say with --folder which one you mean",
                            request_.path, fmt::join(known_in, ", ")));
  // An archive must keep what a hostile member has renamed. And ransomware renames its victims, so
  // that a purge of its files would erase the originals.
  const bool trusts_renames = !traits_of(members_.all().front()).archive &&
                              driver_.replica().history_summary(folder.id()).alarms.empty();
  PurgeTarget purged{folder.id(), target.path,
                     with_only_stars(anchored_like_a_path(target.pattern)), trusts_renames};
  if (purged.pattern.size() > PurgeQuery::kMaxPatternBytes)
    return fail(Error::Code::invalid, "the pattern is too long");
  load_related_paths(driver_.index(), purged);
  purged.never_renamed = request_.never_renamed;
  return purged;
}

Status PurgeCommand::start() {
  const auto target = find_target();
  if (!target) return std::unexpected(target.error());
  if (!driver_.problem().empty()) return fail(Error::Code::refused, driver_.problem());
  const auto obeying = [this] {
    std::vector<NodeId> members{members_.all().front().node};
    for (const NodeId& peer : members_.peers())
      if (!traits_of(*members_.find(peer)).archive) members.push_back(peer);
    return members;
  };
  const Now now = current_time();
  // A command is about the disk as it is now, even if the watcher has not reported that yet. The
  // run's wait covers this read.
  if (!target->path.empty() && driver_.replica().folder_stopped(target->folder).empty())
    driver_.replica().read_path(target->folder, target->path, {}, now);
  run_.emplace(driver_.replica(), driver_.index(),
               PurgeRun::Host{[this] { driver_.post(Tick{}); }, obeying,
                              std::bind_front(&PurgeInspector::ask, &inspector_)},
               *target, members_without(target->folder, members_, links_), !request_.dry_run, now);
  return {};
}

Status PurgeCommand::take(const PurgeRequest& request) {
  request_.dry_run &= request.dry_run;
  request_.timeout_ms = request.timeout_ms;
  return {};
}

Coroutines::Wait PurgeCommand::reach(PurgePhase phase) {
  return work_.until([this, phase] {
    const Now now = current_time();
    const std::uint64_t due_ms = run_->poll(now);
    if (due_ms != UINT64_MAX)
      work_.wake_in(std::chrono::milliseconds(due_ms - std::min(due_ms, now.mono_ms)));
    return run_->phase() >= phase;
  });
}

AsyncReply PurgeCommand::carry_out() {
  if (const Status started = start(); !started) co_return std::unexpected(started.error());
  co_await reach(PurgePhase::planned);
  if (has_news()) {
    const bool is_meant = co_await await_client([this] { return !request_.dry_run; });
    if (!is_meant) co_return unknown_run();
  }
  run_->confirm();
  co_await reach(PurgePhase::ordering);
  if (!run_->error()) save_related_paths(driver_.index(), run_->selection());
  inspector_.listeners.insert(&*run_);
  co_await reach(PurgePhase::over);
  inspector_.listeners.erase(&*run_);
  PurgeReply reply = describe();
  if (run_->error() && !folders_.find(run_->selection().target().folder))
    co_return fail(Error::Code::refused, "the folder was removed meanwhile; use another server");
  if (run_->error() && run_->error()->code == Error::Code::not_found) {
    const Error miss{Error::Code::not_found,
                     fmt::format("this server knows no {} in the folder {}, and no connected "
                                 "server has old versions of it",
                                 reply.pattern.empty() ? reply.path : reply.pattern, reply.folder)};
    co_return std::unexpected(paths().with_hint(miss, request_.folder, request_.path));
  }
  if (run_->error()) co_return std::unexpected(*run_->error());
  add_verdict(reply);
  if (request_.timeout_ms == 0 && !reply.failure.empty())
    co_return fail(Error::Code::refused, reply.failure);
  co_return reply;
}

PurgeReply PurgeCommand::describe() const {
  const PurgeTarget& target = run_->selection().target();
  PurgeReply reply{.run = id_,
                   .phase = run_->phase(),
                   .folder = folders_.name_of(target.folder),
                   .path = target.path,
                   .pattern = target.pattern};
  std::tie(reply.count, reply.total) = run_->progress();
  if (reply.phase == PurgePhase::planned || reply.phase == PurgePhase::over)
    add_purge_plan(run_->selection(), reply);
  return reply;
}

void PurgeCommand::add_verdict(PurgeReply& reply) const {
  const PurgeSelection& selection = run_->selection();
  // Somebody may have restored a file since the plan was made.
  const auto is_current = [&](const std::string& path) {
    const auto entry =
        path.empty() ? std::nullopt : driver_.index().get(selection.target().folder, path);
    return entry && core::exists(*entry) && entry->held != Held::ignored &&
           (entry->live->content.kind != Kind::directory || entry->live->cause == Cause::restore);
  };
  const auto current = std::ranges::count_if(selection.paths(), is_current);
  reply.current = std::max(reply.current, static_cast<std::uint64_t>(current));
  std::vector<Leftover>& left = reply.verdict.left;
  for (const PurgeRun::Gap& gap : run_->gaps()) {
    left.push_back(leftover_of(*run_, gap, members_.name_of(gap.member), reply.folder));
    if (gap.why == PurgeRun::Gap::Why::down) reply.absent.push_back(left.back().server);
  }
  const LocalFolder* folder = folders_.find(selection.target().folder);
  if (!selection.left_over().empty())
    left.push_back(leftover_of(selection.left_over(), folder ? folder->path() : reply.folder));
  reply.archives = members_.other_archives();
  for (const std::string& archive : reply.archives)
    left.push_back(leftover_on_archive(archive, reply));
  const bool are_all_down = left.size() == reply.absent.size();
  conclude(reply.verdict);
  if (!are_all_down) reply.failure = left_text(reply.verdict);
}

}  // namespace syncline
