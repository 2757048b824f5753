#include "cli/commands.h"

namespace syncline {

void add_all_commands(Command program) {
  add_init_command(program);
  add_run_command(program);
  add_restart_command(program);
  const Command cluster = program.add_group(
      "cluster", "manage the servers of the cluster: members, leave, evict, address");
  add_invite_command(cluster);
  add_join_command(cluster);
  add_members_command(cluster);
  add_address_command(cluster);
  add_leave_command(cluster);
  add_evict_command(cluster);
  add_key_command(program);
  add_status_command(program);
  add_ready_command(program);
  add_config_command(program);
  add_ui_command(program);
  add_events_command(program);
  add_hook_command(program);
  add_monitoring_command(program);
  add_conflicts_command(program);
  add_history_command(program);
  add_restore_command(program);
  add_deleted_command(program);
  add_rewind_command(program);
  add_approve_command(program);
  add_reject_command(program);
  add_wait_command(program);
  add_verify_command(program);
  add_explain_command(program);
  add_backlog_command(program);
  add_doctor_command(program);
  add_folder_command(program);
  add_ignore_command(program);
  add_cache_command(program);
  add_drain_command(program);
  add_resume_command(program);
  add_bootstrap_command(program);
  add_lb_command(program);
  add_import_command(program);
}

std::span<const HelpGroup> help_groups() {
  // The first three have the commands that a newcomer needs.
  static constexpr HelpGroup kGroups[] = {
      {"Set up", "init invite join import lb"},
      {"Monitor and troubleshoot", "status ui explain backlog doctor conflicts"},
      {"Recover files", "deleted restore rewind"},
      {"Manage servers", "drain resume restart cluster key"},
      {"Manage folders and settings", "folder ignore cache config verify"},
      {"Manage the history", "history approve reject"},
      {"Integrate with other programs", "wait events hook monitoring"},
  };
  return kGroups;
}

const char* help_footer() {
  return "\n"
         "Run `syncline help COMMAND` for options and examples. Most commands accept --json, and "
         "all\n"
         "accept --home DIR. `syncline version` prints the version. `man syncline` describes the "
         "rarely\n"
         "used options, and the commands for containers: run, ready, bootstrap.\n";
}

}  // namespace syncline
