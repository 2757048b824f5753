#include "node/daemon/commands/conflicts/conflict_commands.h"

#include "node/daemon/commands/folder/losses.h"
#include "node/daemon/commands/recovery/recovery_reply.h"
#include "node/daemon/commands/runs/plan_token.h"
#include "protocol/arrival.h"
#include "protocol/codec.h"
#include "protocol/limits.h"
#include "protocol/subtree.h"
#include "storage/folder/version_files.h"

namespace syncline {

// "offer.tar.gz" becomes "offer-ID.tar.gz". All extensions stay as they are, because web servers
// decide by them whether to serve, run or refuse a file.
static std::string name_of_kept_loser(const Record& loser) {
  const std::string name = loser.path.substr(loser.path.rfind('/') + 1);
  const std::size_t dot = std::min(name.find('.', 1), name.size());
  const std::string tail = '-' + conflict_id(loser) + name.substr(dot);
  std::size_t stem = std::min(dot, limits::name_bytes - std::min(tail.size(), limits::name_bytes));
  while (stem > 0 && (name[stem] & 0xc0) == 0x80) --stem;  // cuts between two UTF-8 characters
  return name.substr(0, stem) + tail;
}

// One request: plan, keep the file that is replaced, bring back the access rules that the loser was
// written under, write, and wait for the verdict.
class ConflictCommands::Restore : public std::enable_shared_from_this<Restore> {
 public:
  Restore(ConflictCommands& commands, ConflictRestoreRequest request, Conflict conflict,
          ControlAnswer answer)
      : commands_(commands),
        request_(std::move(request)),
        conflict_(std::move(conflict)),
        answer_(std::move(answer)) {}

  void start();

 private:
  FolderId folder() const { return conflict_.loser.folder; }
  Result<std::string> choose_path() const;
  Status check_possible() const;
  Status check_place() const;
  std::string token() const;
  void protect(bool dry_run, std::function<void()> then);
  void plan();
  void on_surveyed(const Result<ControlReply>& losses);
  void write_loser();
  std::optional<Clock::duration> time_out(Clock::time_point deadline);
  void judge(std::vector<ServerState> servers, bool is_checked);

  ConflictCommands& commands_;
  const ConflictRestoreRequest request_;
  const Conflict conflict_;
  ControlAnswer answer_;  // empty once the verdict is given
  const Hlc began_ = plan_began(request_.plan, current_time().wall_ms)
                         .value_or(Hlc::at_ms(current_time().wall_ms));
  RestoreReply reply_;
  HistoryView protection_;  // the result of the last protect()
};

Result<std::string> ConflictCommands::Restore::choose_path() const {
  const Record& loser = conflict_.loser;
  const std::string asked = request_.keep_both ? name_of_kept_loser(loser) : request_.as;
  if (asked.empty()) return loser.path;
  return CommandPaths(commands_.driver_, commands_.folders_)
      .locate_copy(commands_.folders_.name_of(folder()), loser.path, asked)
      .transform([](const Folders::Location& place) { return place.path; });
}

Status ConflictCommands::Restore::check_possible() const {
  if (const Status serves = commands_.check_in_service(folder()); !serves) return serves;
  const auto open = commands_.folders_.slots()->get(folder());
  const Content& content = conflict_.loser.content;
  if (content.kind == Kind::file && content.size > 0 &&
      !(open && open->folder->versions().has(content.hash))) {
    return fail(Error::Code::busy,
                "this version has not arrived yet; try again, or use the server that wrote it");
  }
  return check_place();
}

// The replica refuses the same when it writes, but a plan must not promise what will be refused.
Status ConflictCommands::Restore::check_place() const {
  const Index& index = commands_.driver_.index();
  const auto refusal = [this](const std::string& why) {
    return fail(Error::Code::refused, why + "; choose another path: `syncline conflicts restore " +
                                          conflict_id(conflict_.loser) + " --as PATH`");
  };
  for (auto above = parent_path(reply_.path); !above.empty(); above = parent_path(above)) {
    const auto live = index.get(folder(), std::string(above)).value_or(PathEntry{}).live;
    if (live && live->content.kind != Kind::deleted && live->content.kind != Kind::directory)
      return refusal(std::string(above) + " is not a directory");
  }
  if (!index.has_live_child(folder(), reply_.path)) return {};
  return refusal(reply_.path + " is a directory with files in it");
}

std::string ConflictCommands::Restore::token() const {
  Writer facts;
  facts.raw(conflict_id(conflict_.loser));
  write(facts, commands_.winner_of(key_of_conflict(conflict_)));
  facts.u8(commands_.has_history(folder()) ? 1 : 0);
  facts.raw(reply_.path);
  facts.id(protection_.digest);
  return plan_token(began_, facts.data());
}

// Calls `then` when the run has succeeded, and otherwise answers the request.
void ConflictCommands::Restore::protect(bool dry_run, std::function<void()> then) {
  const Record& loser = conflict_.loser;
  const HistoryOrder order{.what = HistoryOrder::What::protect,
                           .folder = folder(),
                           .path = loser.path,
                           .at_ms = arrival_ms(loser, current_time().wall_ms),
                           .as = reply_.path == loser.path ? "" : reply_.path,
                           .dry_run = dry_run};
  const auto run = commands_.driver_.replica().start_history(order, current_time());
  if (!run) return answer_(std::unexpected(run.error()));
  commands_.driver_.post(Tick{});
  commands_.work_.add([self = shared_from_this(), id = *run,
                       then = std::move(then)]() -> std::optional<Clock::duration> {
    const HistoryView* view = self->commands_.driver_.replica().history_state(id);
    if (view && !view->over) return std::chrono::milliseconds(2);
    if (view && view->error) {
      self->answer_(std::unexpected(*view->error));
    } else if (!view || view->failed > 0) {
      self->answer_(fail(Error::Code::busy,
                         "the file was not restored, because its access rule could not be brought "
                         "back first; see: syncline status"));
    } else {
      self->protection_ = *view;
      then();
    }
    return std::nullopt;
  });
}

void ConflictCommands::Restore::plan() {
  reply_.conflict = commands_.entry_of(conflict_);
  reply_.plan = {.token = token()};
  const bool is_outdated = !request_.plan.empty() && request_.plan != reply_.plan.token;
  if (is_outdated) reply_.plan.warnings.push_back(plan_changed_warning());
  reply_.dry_run = request_.dry_run || is_outdated;
  const auto shown = [this](const std::string& path) {
    return commands_.driver_.replica().shown(folder(), path);
  };
  add_protection(reply_.plan, protection_, shown, reply_.conflict.folder);
  if (reply_.path != conflict_.loser.path || reply_.conflict.winner.kind == Kind::directory)
    return on_surveyed(LossesReply{});
  const LossesRequest losses{.command = LossesRequest::Command::overwrite,
                             .folder = reply_.conflict.folder,
                             .path = "./" + reply_.path,
                             .keep = !reply_.dry_run};
  survey_losses(
      losses, commands_.folders_, commands_.driver_, commands_.scheduler_,
      [self = shared_from_this()](const Result<ControlReply>& reply) { self->on_surveyed(reply); });
}

void ConflictCommands::Restore::start() {
  const auto path = choose_path();
  if (!path) return answer_(std::unexpected(path.error()));
  reply_.path = *path;
  if (const Status can = check_possible(); !can) return answer_(std::unexpected(can.error()));
  protect(/*dry_run=*/true, std::bind_front(&Restore::plan, this));
}

void ConflictCommands::Restore::on_surveyed(const Result<ControlReply>& losses) {
  if (!losses) return answer_(losses);
  reply_.losses = std::get<LossesReply>(*losses);
  // The survey has taken a while. A version that has come meanwhile was neither shown nor copied.
  if (!reply_.dry_run && token() != reply_.plan.token) {
    if (!request_.plan.empty()) return start();
    if (!reply_.losses.has_history)
      return answer_(fail(Error::Code::busy,
                          "nothing was changed, because the file has just changed; try again"));
  }
  if (!reply_.losses.has_history && reply_.losses.replaced.files > 0)
    reply_.plan.warnings.push_back(
        {"history_off",
         "the history is off, so the replaced file is kept only as a copy on this server"});
  if (!reply_.dry_run && protection_.restored + protection_.directories > 0)
    return protect(/*dry_run=*/false, std::bind_front(&Restore::write_loser, this));
  if (!reply_.dry_run) return write_loser();
  reply_.verdict.servers = commands_.arrivals_.servers_in_trouble(folder());
  answer_(reply_);
}

void ConflictCommands::Restore::write_loser() {
  const Record& loser = conflict_.loser;
  commands_.driver_.post(Tick{});
  const Status written = check_possible().and_then([&] {
    return commands_.driver_.replica().restore_conflict(folder(), loser.path, loser.dot,
                                                        reply_.path, current_time());
  });
  if (!written) return answer_(std::unexpected(written.error()));
  commands_.arrivals_.await(folder(), {reply_.path},
                            [self = shared_from_this()](const auto& missing) {
                              self->judge(servers_of(missing), /*is_checked=*/true);
                            });
  const auto deadline = Clock::now() + std::chrono::milliseconds(request_.timeout_ms);
  commands_.work_.add([self = shared_from_this(), deadline] { return self->time_out(deadline); });
}

std::optional<Clock::duration> ConflictCommands::Restore::time_out(Clock::time_point deadline) {
  if (!answer_) return std::nullopt;
  const Clock::duration left = deadline - Clock::now();
  if (left > Clock::duration{}) return std::min<Clock::duration>(left, std::chrono::seconds(1));
  judge(commands_.arrivals_.servers_in_trouble(folder()), /*is_checked=*/false);
  return std::nullopt;
}

// Running the command again never helps, because the conflict is closed.
void ConflictCommands::Restore::judge(std::vector<ServerState> servers, bool is_checked) {
  if (!answer_) return;
  RecoveryVerdict& verdict = reply_.verdict;
  verdict.complete = is_checked && servers.empty();
  verdict.servers = std::move(servers);
  if (!is_checked)
    verdict.advice = {"the file is still being copied; see: syncline status"};
  else if (!verdict.complete)
    verdict.advice = {"it follows by itself once that is fixed; see: syncline status"};
  std::exchange(answer_, nullptr)(reply_);
}

void ConflictCommands::restore(const ConflictRestoreRequest& request, ControlAnswer answer) {
  find_one(choice_of(request.id, request.choice), answer,
           [this, request, answer](Conflict conflict) {
             std::make_shared<Restore>(*this, request, std::move(conflict), answer)->start();
           });
}

}  // namespace syncline
