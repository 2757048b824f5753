#include <fmt/format.h>

#include "cli/ask.h"
#include "cli/commands.h"
#include "cli/output.h"
#include "cli/progress.h"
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

int judge_comparison(const VerifyReply& reply) {
  if (!reply.unreplicated.empty())
    return failed({Error::Code::refused,
                   "some files are not replicated, so the servers differ; see: syncline status"});
  if (reply.differ.empty() && reply.absent.empty()) return kDone;
  if (reply.diverged.empty() && reply.absent.empty())
    return failed({Error::Code::refused,
                   fmt::format("this server's files are intact, but {} could not be shown to have "
                               "the same files; see: syncline status",
                               reply.differ.front())});
  if (reply.diverged.empty()) {
    fmt::print(stderr,
               "syncline: this server's files are intact, but {} could not be compared; see: "
               "syncline status\n",
               printable(reply.absent.front()));
    return kFailed;
  }
  fmt::print(stderr,
             "syncline: {} has different files, although no change is waiting to be replicated; "
             "see \"Servers differ for good\" in the manual's recovery.md\n",
             printable(reply.diverged.front()));
  return kFailed;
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
Result<VerifyReply> follow_verify(const Context& context, VerifyRequest request) {
  ProgressDisplay progress(context, "checking files");
  const std::uint64_t total = files_to_verify(context, request.folder);
  request.timeout_ms = 250;
  for (bool has_announced = false;;) {
    auto reply = ask(context.home, request);
    if (!reply) return reply;
    request.run = reply->run;
    progress.count(reply->files + reply->changed + reply->unreadable_count, total);
    if (reply->replacing > 0 && !std::exchange(has_announced, true)) {
      progress.erase();
      announce(context, counted(reply->replacing, "damaged file") +
                            " will be copied to the history directory, and then replaced\n");
    }
    if (reply->done) return reply;
  }
}

int run_verify(const Context& context, const VerifyRequest& request) {
  const auto reply = follow_verify(context, request);
  if (!reply) return failed(reply.error());
  tell(context, *reply, render_verified(*reply));
  const std::uint64_t left = reply->damaged_count + reply->unreadable_count - reply->repaired;
  if (left == 0) return judge_comparison(*reply);
  if (!reply->copy_error.empty())
    return failed(
        {Error::Code::io, "a damaged file was not replaced, because no copy of it could be kept: " +
                              reply->copy_error + "; fix that, and try again"});
  fmt::print(stderr, "syncline: {} file{} damaged or unreadable{}\n", left,
             left == 1 ? " is" : "s are",
             request.repair ? "; `syncline status` shows why they cannot be repaired"
                            : "; to repair them, run: syncline verify --repair");
  return kFailed;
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
