#include "node/daemon/commands/purge/purge_command.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ranges>

#include "node/daemon/monitoring/folder_copies.h"
#include "node/replica/base/entries.h"
#include "protocol/codec.h"
#include "protocol/content_hash.h"
#include "protocol/text/native_path.h"
#include "protocol/text/plural.h"

namespace syncline {
namespace {

constexpr std::size_t kMaxPurgeJobs = 16;
constexpr std::uint64_t kPurgePlanLifetimeMs = 3'600'000;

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

// `places` names the members of the gaps, each with its cause.
std::string unerased_text(const std::vector<PurgeRun::Gap>& gaps,
                          const std::vector<std::string>& places) {
  if (std::ranges::all_of(gaps, is_unsearched_place, &PurgeRun::Gap::remainder))
    return fmt::format(
        "the purge was sent, but copies may remain on {}; look for them there yourself",
        fmt::join(places, ", "));
  return fmt::format(
      "not erased yet on {}; {}, and run this command again", fmt::join(places, ", "),
      std::ranges::all_of(gaps, may_close_by_itself)
          ? "the purge goes on by itself; wait until `syncline status` shows no backlog"
          : "fix that");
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

std::string saved_paths_key(std::string_view list, const PurgeTarget& target) {
  const Hash128 hash = HashKey(Key32{}).hash(target.path + '\0' + target.pattern);
  return fmt::format("{}/{}/{}", list, target.folder, to_hex(hash));
}

// A purge erases what has shown that these paths are related, but is often run a second time.
void save_related_paths(Index& index, const PurgeSelection& selection) {
  const auto save = [&](std::string_view list, const auto& paths) {
    const std::string key = saved_paths_key(list, selection.target());
    if (paths.empty()) return index.drop_meta(key);
    Writer out;
    for (const std::string& path : paths) out.bytes(path);
    index.put_meta(key, out.data());
  };
  save("related", selection.related() | std::views::values);
  save("left over", selection.left_over());
}

std::set<std::string> load_saved_paths(const Index& index, std::string_view list,
                                       const PurgeTarget& target) {
  const Bytes saved = index.meta(saved_paths_key(list, target)).value_or("");
  std::set<std::string> paths;
  for (Reader in(saved); in.ok() && in.left() > 0;) paths.emplace(in.bytes(limits::path_bytes));
  paths.erase("");
  return paths;
}

std::string left_over_text(const std::set<std::string>& paths, const std::string& root) {
  return fmt::format(
      "some of the contents remain in the history of {}{}; if that is the same file, run `syncline "
      "history purge {}`, and then this command again",
      *paths.begin(), paths.size() > 1 ? " and " + counted(paths.size() - 1, "other path") : "",
      shell_word(root + '/' + *paths.begin()));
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

// A hacked site may have chosen where a symlink or the current directory leads. A pattern that
// begins with `*` at the top may select as much as the folder's root does.
Status check_way_to_root(const CommandPaths& paths, const PurgeRequest& request,
                         const Target& target) {
  const auto is_trusted = [](const Target& each) {
    return each.reach == Target::Reach::below || each.reach == Target::Reach::named;
  };
  const std::size_t stars = request.path.find("/*");
  const bool is_at_top =
      target.pattern.starts_with("/*") && stars != 0 && stars != std::string::npos;
  const std::string way = is_at_top ? request.path.substr(0, stars) : request.path;
  const auto reached = is_at_top && is_absolute_path(way) ? paths.pin(request.folder, way) : target;
  if (reached && is_trusted(*reached)) return {};
  return std::unexpected(whole_folder_refusal(way, *target.folder));
}

}  // namespace

PurgeCommand::PurgeCommand(Loop& loop, WorkScheduler& scheduler, ReplicaDriver& driver,
                           const Members& members, const Folders& folders, Links& links)
    : driver_(driver),
      members_(members),
      folders_(folders),
      links_(links),
      inspector_(scheduler, driver, folders),
      alarm_(loop.alarm([this] { poll(); })) {
  links_.on_purge_message = std::bind_front(&PurgeCommand::on_message, this);
}

Result<PurgeTarget> PurgeCommand::target_of(const PurgeRequest& request) const {
  using Takes = CommandPaths::Takes;
  const bool has_stars = request.path.find('*') != std::string::npos;
  const auto all = paths_.pin_everywhere(request.folder, request.path,
                                         has_stars ? Takes::path_or_wildcards : Takes::path);
  if (!all) return std::unexpected(all.error());
  const Target& target = all->front();
  const LocalFolder& folder = *target.folder;
  if (const Status trusted = check_way_to_root(paths_, request, target); !trusted)
    return std::unexpected(trusted.error());
  if (!target.pattern.empty() && all->size() > 1)
    return fail(
        Error::Code::invalid,
        "this server has several folders; say with --folder to which one the pattern applies");
  if (const auto known_in = paths_.folders_knowing(request.folder, request.path);
      known_in.size() > 1)
    return fail(Error::Code::invalid,
                fmt::format("{} is known in the folders {}; say with --folder which one you mean",
                            request.path, fmt::join(known_in, ", ")));
  // An archive must keep what a hostile member has renamed. And ransomware renames its victims, so
  // that a purge of its files would erase the originals.
  const bool trusts_renames = !traits_of(members_.all().front()).archive &&
                              driver_.replica().history_summary(folder.id()).alarms.empty();
  PurgeTarget purged{folder.id(), target.path,
                     with_only_stars(anchored_like_a_path(target.pattern)), trusts_renames};
  if (purged.pattern.size() > PurgeQuery::kMaxPatternBytes)
    return fail(Error::Code::invalid, "the pattern is too long");
  purged.named_before = load_saved_paths(driver_.index(), "related", purged);
  purged.left_before = load_saved_paths(driver_.index(), "left over", purged);
  purged.never_renamed = request.never_renamed;
  return purged;
}

Result<std::uint64_t> PurgeCommand::start(const PurgeRequest& request) {
  const auto target = target_of(request);
  if (!target) return std::unexpected(target.error());
  if (!driver_.problem().empty()) return fail(Error::Code::refused, driver_.problem());
  if (jobs_.size() >= kMaxPurgeJobs) {
    const auto idle = std::ranges::find_if(jobs_, [](const auto& each) {
      const Job& job = each.second;
      return !job.answer && (job.request.dry_run || job.run->phase() == PurgePhase::over);
    });
    if (idle == jobs_.end()) return fail(Error::Code::busy, "too many purges at once; try again");
    jobs_.erase(idle);
  }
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
  // IDs come from the clock, because a client may still ask for an ID from before a restart.
  last_id_ = std::max(last_id_ + 1, now.wall_ms);
  Job& job = jobs_[last_id_];
  job.request = request;
  job.run.emplace(driver_.replica(), driver_.index(),
                  PurgeRun::Host{[this] { driver_.post(Tick{}); }, obeying,
                                 std::bind_front(&PurgeCommand::ask, this)},
                  *target, members_without(target->folder, members_, links_), !request.dry_run,
                  now);
  return last_id_;
}

void PurgeCommand::purge(const PurgeRequest& request, ControlAnswer answer) {
  const auto id = request.run == 0 ? start(request) : request.run;
  if (!id) return answer(std::unexpected(id.error()));
  const auto found = jobs_.find(*id);
  if (found == jobs_.end() || found->second.answer)
    return answer(
        fail(Error::Code::refused, "Syncline no longer knows this purge; run the command again"));
  Job& job = found->second;
  job.request.dry_run &= request.dry_run;
  job.request.timeout_ms = request.timeout_ms;
  job.answer = std::move(answer);
  job.asked_ms = current_time().mono_ms;
  if (!request.dry_run) job.run->confirm();
  alarm_.set(Clock::now());
}

bool PurgeCommand::ask(const NodeId& member, const PurgeQuery& query) {
  if (member != members_.all().front().node) return links_.send_purge_message(member, query);
  inspector_.inspect(query, [this, member, ordered = query.ordered](Remainder own) {
    on_message(member, PurgeAnswer{ordered, std::move(own)});
  });
  return true;
}

void PurgeCommand::on_message(const NodeId& peer, const PurgeMessage& message) {
  if (const auto* query = std::get_if<PurgeQuery>(&message)) {
    inspector_.inspect(*query, [this, peer, ordered = query->ordered](Remainder remainder) {
      (void)links_.send_purge_message(peer, PurgeAnswer{ordered, std::move(remainder)});
    });
    return;
  }
  for (auto& [id, job] : jobs_)
    job.run->on_answer(peer, std::get<PurgeAnswer>(message), current_time());
  if (!jobs_.empty()) alarm_.set(Clock::now());
}

void PurgeCommand::poll() {
  if (jobs_.empty()) return;
  const Now now = current_time();
  std::uint64_t due_ms = now.mono_ms + kPurgePlanLifetimeMs;
  for (auto at = jobs_.begin(); at != jobs_.end();) {
    Job& job = at->second;
    due_ms = std::min(due_ms, job.run->poll(now));
    const PurgePhase phase = job.run->phase();
    if (phase >= PurgePhase::ordering && !job.run->error() &&
        !std::exchange(job.has_saved_related, true))
      save_related_paths(driver_.index(), job.run->selection());
    const bool is_over = phase == PurgePhase::over;
    const bool has_stopped = is_over || (phase == PurgePhase::planned && job.request.dry_run);
    const bool is_polled = job.answer && job.request.timeout_ms != 0;
    const std::uint64_t reply_ms = is_polled ? job.asked_ms + job.request.timeout_ms : UINT64_MAX;
    const bool answers = job.answer && (has_stopped || now.mono_ms >= reply_ms);
    if (answers)
      std::exchange(job.answer, {})(reply_of(at->first, job));
    else
      due_ms = std::min(due_ms, reply_ms);
    const bool has_expired = has_stopped && now.mono_ms >= job.asked_ms + kPurgePlanLifetimeMs;
    at = (is_over && answers) || has_expired ? jobs_.erase(at) : std::next(at);
  }
  alarm_.set(Clock::now() + std::chrono::milliseconds(due_ms - std::min(due_ms, now.mono_ms)));
}

void PurgeCommand::add_result(const PurgeRun& run, PurgeReply& reply) const {
  // Somebody may have restored a file since the plan was made.
  const auto is_current = [&](const std::string& path) {
    const auto entry =
        path.empty() ? std::nullopt : driver_.index().get(run.selection().target().folder, path);
    return entry && core::exists(*entry) && entry->held != Held::ignored &&
           (entry->live->content.kind != Kind::directory || entry->live->cause == Cause::restore);
  };
  const auto current = std::ranges::count_if(run.selection().paths(), is_current);
  reply.current = std::max(reply.current, static_cast<std::uint64_t>(current));
  const std::vector<PurgeRun::Gap> gaps = run.gaps();
  std::vector<std::string> places, parts;
  for (const PurgeRun::Gap& gap : gaps) {
    const std::string name = members_.name_of(gap.member);
    places.push_back(fmt::format("{} ({})", name, purge_gap_text(run, gap)));
    if (gap.why == PurgeRun::Gap::Why::down) reply.absent.push_back(name);
  }
  reply.archives = members_.other_archives();
  const std::set<std::string>& left = run.selection().left_over();
  if (reply.archives.empty() && left.empty() && gaps.size() == reply.absent.size()) return;
  if (!gaps.empty()) parts.push_back(unerased_text(gaps, places));
  if (const LocalFolder* folder = folders_.find(run.selection().target().folder); !left.empty())
    parts.push_back(left_over_text(left, folder ? folder->path() : reply.folder));
  if (!reply.archives.empty()) {
    const std::string& pattern = reply.pattern;
    std::string typed;  // without what with_only_stars() has added
    for (std::size_t at = 0; at < pattern.size(); ++at) typed += pattern[at += pattern[at] == '\\'];
    const std::string place =
        !pattern.empty() ? "--folder " + shell_word(reply.folder) + ' ' + shell_word(typed)
                         : shell_word(reply.folder + (reply.path.empty() ? "" : '/' + reply.path));
    parts.push_back(fmt::format(
        "the purge was sent, but the archive {} still has these versions, unless "
        "they were purged there too; run this on the archive: syncline history purge {}",
        fmt::join(reply.archives, " and the archive "), place));
  }
  reply.failure = fmt::format("{}", fmt::join(parts, "; "));
}

Result<ControlReply> PurgeCommand::reply_of(std::uint64_t id, const Job& job) const {
  const PurgeRun& run = *job.run;
  const PurgeTarget& target = run.selection().target();
  PurgeReply reply{.run = id,
                   .phase = run.phase(),
                   .folder = folders_.name_of(target.folder),
                   .path = target.path,
                   .pattern = target.pattern};
  if (run.error() && run.error()->code == Error::Code::not_found) {
    const Error miss{
        Error::Code::not_found,
        fmt::format("this server knows no {} in the folder {}, and no connected "
                    "server has old versions of it",
                    target.pattern.empty() ? target.path : target.pattern, reply.folder)};
    return std::unexpected(paths_.with_hint(miss, job.request.folder, job.request.path));
  }
  if (run.error()) return std::unexpected(*run.error());
  std::tie(reply.count, reply.total) = run.progress();
  if (reply.phase == PurgePhase::planned || reply.phase == PurgePhase::over)
    add_purge_plan(run.selection(), reply);
  if (reply.phase == PurgePhase::over) add_result(run, reply);
  if (job.request.timeout_ms == 0 && !reply.failure.empty())
    return fail(Error::Code::refused, reply.failure);
  return reply;
}

}  // namespace syncline
