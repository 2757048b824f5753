#include <fmt/format.h>

#include "cli/commands.h"
#include "cli/follow.h"
#include "cli/recover/losses.h"
#include "cli/table.h"
#include "protocol/text/plural.h"

namespace syncline {
namespace {

std::string render_verified(const VerifyReply& v) {
  std::string out = fmt::format("checked {} file{} ({}) and {} conflict version{}\n",
                                human_count(v.files), v.files == 1 ? "" : "s", human_size(v.bytes),
                                human_count(v.kept), v.kept == 1 ? "" : "s");
  if (v.changed > 0)
    out += fmt::format("skipped because they are being changed: {}\n", human_count(v.changed));
  if (v.pending > 0)
    out += fmt::format("not yet replicated to this server: {}\n", human_count(v.pending));
  for (const std::string& path : v.damaged) out += fmt::format("damaged: {}\n", printable(path));
  out += cut_list_line(v.damaged.size(), v.damaged_count);
  for (const std::string& path : v.unreadable)
    out += fmt::format("cannot be read: {}\n", printable(path));
  out += cut_list_line(v.unreadable.size(), v.unreadable_count);
  for (const std::string& path : v.unreplicated)
    out += fmt::format("not replicated: {}\n", printable(path));
  out += cut_list_line(v.unreplicated.size());
  for (const std::string& directory : v.directories)
    out += fmt::format("copies of the damaged files are in {}\n", printable(directory));
  if (v.repair && v.damaged_count > 0)
    out +=
        fmt::format("repaired: {} of {}\n", human_count(v.repaired), human_count(v.damaged_count));
  return out + name_line("servers with the same versions", v.agree) +
         name_line("servers that differ or are behind", v.differ) +
         name_line("not connected", v.absent) +
         name_line("not compared, because the server does not sync the folder", v.declined) +
         cut_list_line(v.declined.size());
}

// Returns 0 if the node does not say.
std::uint64_t files_to_verify(const Context& context, const std::string& folder) {
  const StatusReply status = ask(context.home, StatusRequest{}).value_or(StatusReply{});
  std::uint64_t files = 0;
  for (const FolderStatus& each : status.folders)
    if (folder.empty() || each.name == folder) files += each.files;
  return files;
}

// The requests are short, because the node notices a Ctrl-C only when the next one fails to come.
int run_verify(const Context& context, VerifyRequest request) {
  request.timeout_ms = 250;
  std::optional<std::uint64_t> total;
  bool has_announced = false;
  const auto is_final = [&](const VerifyReply& reply, ProgressDisplay& progress) {
    if (!total) total = files_to_verify(context, request.folder);
    progress.count(reply.files + reply.changed + reply.unreadable_count, *total);
    if (reply.replacing > 0 && !std::exchange(has_announced, true)) {
      progress.erase();
      announce(context, counted(reply.replacing, "damaged file") +
                            " will be copied to the history directory, and then replaced\n");
    }
    return reply.done;
  };
  const auto reply = follow_run(context, request, "checking files", is_final);
  return reply ? tell_verdict(context, *reply, render_verified(*reply)) : failed(reply.error());
}

}  // namespace

void add_verify_command(Command above) {
  Command command =
      above
          .add("verify",
               "check every file against its checksum, and compare with the other servers")
          .with_json();
  auto& request = command.values<VerifyRequest>();
  command.flag(
      "--repair", request.repair,
      "replace damaged files with a good copy from another server, and keep the damaged ones");
  command.option("--folder", request.folder, "read only the files of this folder");
  command.runs([&request](const Context& context) { return run_verify(context, request); });
}

}  // namespace syncline
