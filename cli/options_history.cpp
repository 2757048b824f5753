#include "cli/options_history.h"

#include <CLI/CLI.hpp>
#include <chrono>

#include "cli/parse_time.h"

namespace syncline {

static CLI::Option* add_time(CLI::App* command, const char* name, WallTime& time) {
  static constexpr const char* kForms = "10:42, \"10m ago\" or 2026-05-04T10:42:00Z";
  const auto take = [name, &time](const std::string& text) {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    const auto parsed =
        parse_time(text, {static_cast<std::uint64_t>(now / std::chrono::milliseconds(1))});
    if (!parsed) throw CLI::ValidationError(name, text + " is not a time like " + kForms);
    time = *parsed;
  };
  return command->add_option_function<std::string>(name, take, kForms)->type_name("TIME");
}

void HistoryOptions::add_to(CLI::App& app, bool& json) {
  const auto add = [&](CLI::App& above, const char* name, const char* help) {
    CLI::App* command = above.add_subcommand(name, help)->fallthrough();
    command->add_flag("--json", json, "print JSON");
    command->add_option("--folder", request_.folder, "the folder of this name");
    return command;
  };
  constexpr const char* kPath = "absolute, FOLDER/PATH, or relative to the folder";
  list_ = add(app, "history", "list the versions of a path that any server still has");
  list_->require_subcommand(0, 1)->add_option("PATH", request_.path, kPath);
  list_->callback([this] {
    if (request_.path.empty()) throw CLI::RequiredError("PATH");
  });
  purge_ = add(*list_, "purge", "erase the past of a path and all below it, on every server");
  purge_->add_option("PATH", request_.path, kPath)->required();

  restore_ = add(app, "restore", "bring back an earlier version of a path, on all servers");
  restore_->add_option("PATH", request_.path, kPath)->required();
  restore_->add_option("--version", request_.version, "an id from `syncline history`")
      ->excludes(add_time(restore_, "--at", request_.to));
  restore_->add_option("--as", request_.as, "restore to this path instead");
  restore_->callback([this] {
    if (request_.version.empty() && request_.to.ms == 0)
      throw CLI::RequiredError("--at or --version");
  });
  deleted_ = add(app, "deleted", "list the files that were deleted or replaced");
  deleted_->add_option("PATTERN", request_.path, "a path, or a pattern like '*.jpg'");
  add_time(deleted_, "--since", request_.to);
  undelete_ = add(app, "undelete", "bring back deleted files, on all servers");
  undelete_->add_option("PATTERN", request_.path, "a path, or a pattern like '*.jpg'")->required();
  rewind_ = add(app, "rewind", "put a folder back as it was at some time, on all servers");
  rewind_->add_option("PATH", request_.path, kPath)->required();
  add_time(rewind_, "--to", request_.to)->required();
  rewind_->add_flag("--remove-new", request_.remove_new, "also remove what was uploaded since");

  approve_ = add(app, "approve", "accept a mass change, and end its alarm");
  reject_ = add(app, "reject", "undo a mass change, and end its alarm");
  reject_->add_flag("--remove-new", request_.remove_new, "also remove that server's new files");
  for (CLI::App* command : {approve_, reject_})
    command->add_option("--server", request_.server, "the server that made the change");
  for (CLI::App* command : {restore_, undelete_, rewind_, reject_})
    command->add_flag("--dry-run", request_.dry_run, "only print what would happen");
  for (CLI::App* command : {purge_, rewind_, reject_})
    command->add_flag("--yes", yes_, "do not ask");
}

bool HistoryOptions::take(Command& out) const {
  using Action = RewindRequest::Action;
  const auto rewind = [&](Action action, bool asks) {
    RunRewind run{request_, asks && !yes_ && !request_.dry_run};
    run.request.action = action;
    return run;
  };
  if (purge_->parsed())
    out.what = RunPurge{{request_.folder, request_.path}, !yes_};
  else if (list_->parsed())
    out.what = Ask(HistoryRequest{request_.folder, request_.path});
  else if (deleted_->parsed())
    out.what = ShowDeleted{{request_.folder, request_.path, request_.to}};
  else if (approve_->parsed())
    out.what = Ask(ApproveRequest{request_.folder, request_.server});
  else if (restore_->parsed() || undelete_->parsed())
    out.what = rewind(restore_->parsed() ? Action::restore : Action::undelete, false);
  else if (rewind_->parsed() || reject_->parsed())
    out.what = rewind(rewind_->parsed() ? Action::rewind : Action::reject, true);
  else
    return false;
  return true;
}

}  // namespace syncline
