#pragma once
#include <span>

#include "cli/command.h"

namespace syncline {

// Declares every command below the program's name.
void add_all_commands(Command program);

// A part of `syncline --help`.
struct HelpGroup {
  const char* title;
  const char* commands;  // their names, with spaces between them
};
std::span<const HelpGroup> help_groups();
const char* help_footer();

// Each of these declares one command below `above`. There is a folder for each HelpGroup.

// setup/
void add_init_command(Command above);
void add_invite_command(Command above);
void add_join_command(Command above);
void add_import_command(Command above);
void add_lb_command(Command above);

// status/
void add_status_command(Command above);
void add_ui_command(Command above);
void add_explain_command(Command above);
void add_backlog_command(Command above);
void add_doctor_command(Command above);
void add_conflicts_command(Command above);

// recover/
void add_deleted_command(Command above);
void add_restore_command(Command above);
void add_rewind_command(Command above);

// servers/
void add_drain_command(Command above);
void add_resume_command(Command above);
void add_restart_command(Command above);
void add_members_command(Command above);
void add_address_command(Command above);
void add_leave_command(Command above);
void add_evict_command(Command above);
void add_key_command(Command above);
void add_run_command(Command above);
void add_ready_command(Command above);
void add_bootstrap_command(Command above);

// folders/
void add_folder_command(Command above);
void add_ignore_command(Command above);
void add_cache_command(Command above);
void add_config_command(Command above);
void add_verify_command(Command above);

// history/
void add_history_command(Command above);
void add_history_usage_command(Command history, std::string& folder);  // shares its --folder
void add_approve_command(Command above);
void add_reject_command(Command above);

// integrate/
void add_wait_command(Command above);
void add_events_command(Command above);
void add_hook_command(Command above);
void add_monitoring_command(Command above);

}  // namespace syncline
