#include "cli/commands.h"

#include <fmt/format.h>
#include <sodium.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <thread>

#include "cli/ask.h"
#include "cli/diff.h"
#include "cli/doctor/bug_report.h"
#include "cli/history.h"
#include "cli/import/batch.h"
#include "cli/lb/lb.h"
#include "cli/render.h"
#include "cli/setup.h"
#include "cli/system.h"
#include "protocol/address.h"
#include "protocol/control/text.h"
#include "protocol/key.h"

namespace syncline {
namespace {

constexpr int kDone = 0, kFailed = 1, kTimedOut = 3;

int failed(const Error& error) {
  fmt::print(stderr, "syncline: {}\n", printable(error.message));
  return error.code == Error::Code::timed_out ? kTimedOut : kFailed;
}

// Returns false if the reader has gone (`syncline status --watch | head`).
bool print(std::string_view text) {
  return std::fwrite(text.data(), 1, text.size(), stdout) == text.size() &&
         std::fflush(stdout) == 0;
}

int run(const Command&, const StartNode& start) {
  return failed(become_synclined(start.arguments));
}

int run(const Command& command, const SetUpNode& setup) {
  const auto status = set_up_node(command, setup);
  return status ? *status : failed(status.error());
}

int run(const Command& command, const RestartNode&) {
  const auto status = restart_node(command.home);
  return status ? *status : failed(status.error());
}

// Once --watch has shown something on a terminal, it outlasts restarts of the node.
int run(const Command& command, const ShowStatus& show) {
  const bool redraws = show.watch && !command.json && writes_to_terminal();
  for (bool first = true;; first = false) {
    const auto status = ask(command.home, StatusRequest{});
    if (!status && (first || !redraws)) return failed(status.error());
    std::string text = !status        ? printable(status.error().message) + "\n"
                       : command.json ? json_text(*status) + "\n"
                                      : render(*status, show.verbose);
    if (show.watch && !command.json) text = redraws ? "\x1b[H\x1b[2J" + text : text + "\n";
    if (!print(text)) return kFailed;
    if (!show.watch) return kDone;
    std::this_thread::sleep_for(std::chrono::seconds(1));
  }
}

int run(const Command& command, const ShowEvents& show) {
  const Status shown = show_events(command.home, show, command.json);
  return shown ? kDone : failed(shown.error());
}

int run(const Command& command, const PrintMonitoring& what) {
  const auto text = monitoring_file(command.home, what);
  if (!text) return failed(text.error());
  return print(*text) ? kDone : kFailed;
}

int run(const Command& command, const ShowFolders&) {
  const auto status = ask(command.home, StatusRequest{});
  if (!status) return failed(status.error());
  print(command.json ? folders_json(*status) + "\n" : render_folders(*status));
  return kDone;
}

int run(const Command& command, const RunRewind& rewind) {
  const Status done = run_rewind(command, rewind);
  return done ? kDone : failed(done.error());
}

int run(const Command& command, const RunPurge& purge) {
  const Status done = run_purge(command, purge);
  return done ? kDone : failed(done.error());
}

int run(const Command& command, const ShowDeleted& show) {
  const Status shown = show_deleted(command, show);
  return shown ? kDone : failed(shown.error());
}

int run(const Command& command, const ShowDiff& show) {
  const auto conflict = ask(command.home, ConflictShowRequest{show.id});
  if (!conflict) return failed(conflict.error());
  const auto diff = diff_conflict(*conflict);
  if (!diff) return failed(diff.error());
  print(command.json ? diff_json(*conflict, *diff) + "\n" : diff->output);
  return kDone;
}

int run(const Command& command, const PrintLb& print_lb) {
  const auto members = ask(command.home, MembersRequest{});
  if (!members) return failed(members.error());
  const auto status = ask(command.home, StatusRequest{});
  if (!status) return failed(status.error());
  const auto plan = make_lb_plan(print_lb.options, *members, *status);
  if (!plan) return failed(plan.error());
  auto parts = make_lb_parts(*plan, print_lb.explain);
  if (!print_lb.part.empty()) {
    const auto part = find_lb_part(parts, print_lb.part);
    if (!part) return failed(part.error());
    parts = {*part};
  }
  std::string text = render(parts);
  if (!print_lb.output_dir.empty()) {
    const auto written = write_lb_parts(parts, print_lb.output_dir);
    if (!written) return failed(written.error());
    text = fmt::format("{}\nThe head of each file says how to install it.\n",
                       fmt::join(*written, "\n"));
  } else if (parts.size() > 1 && !command.json && writes_to_file()) {
    fmt::print(stderr,
               "syncline: this output holds {} parts; for one of them add --part balancer, for all "
               "--output-dir DIR\n",
               parts.size());
  }
  print(command.json ? lb_json(*plan, parts) + "\n" : text);
  return kDone;
}

int run(const Command& command, const CheckLb& check) {
  LbCheckOptions options = check.options;
  if (const auto status = ask(command.home, StatusRequest{})) {  // else this is no member
    const auto folder = check.folder.empty()
                            ? status->folders.begin()
                            : std::ranges::find(status->folders, check.folder, &FolderStatus::name);
    if (folder != status->folders.end()) options.member = LbMember{command.home, *status, *folder};
  }
  if (!check.folder.empty() && !options.member)
    return failed(
        {Error::Code::not_found,
         fmt::format("--folder {}: no running node here has it; see: syncline folder list",
                     check.folder)});
  catch_interrupts();
  const auto seen = observe(options);
  if (!seen) return failed(seen.error());
  const auto findings = judge(options, *seen);
  print(command.json ? lb_check_json(*seen, findings) + "\n" : render(findings));
  const bool bad = std::ranges::any_of(
      findings, [](const LbFinding& f) { return f.grade == LbFinding::Grade::bad; });
  return bad ? kFailed : kDone;
}

int run(const Command& command, const ImportRsync& import) {
  const auto text = import.file.empty() ? Result<std::string>("") : read_import_file(import.file);
  if (!text) return failed(text.error());
  const auto clients = expand_batch_files(import.clients);
  if (!clients) return failed(clients.error());
  const ImportResult result =
      import_rsync(*text, import.file == "-" ? "standard input" : import.file, *clients);
  print(command.json ? import_json(result) + "\n" : render(result));
  if (result.doubts.empty()) return kDone;
  return failed({Error::Code::unsupported,
                 "no commands, because they might sync other files than the job does; see what is "
                 "not understood"});
}

// A report is written on bad days, so its exit status says only that it was written.
int run(const Command& command, const RunDoctor& doctor) {
  const auto findings = examine(command.home, doctor);
  if (!findings) return failed(findings.error());
  if (doctor.report) return print(bug_report(command.home, *findings)) ? kDone : kFailed;
  print(command.json ? findings_json(*findings) : render(*findings));
  if (std::ranges::count(*findings, Finding::Grade::bad, &Finding::grade) == 0) return kDone;
  return failed({Error::Code::refused, "something does not work; see the lines marked bad"});
}

// Prints a reply and returns the exit status.
template <class Reply>
int tell(const Command& command, const Reply& reply) {
  print(command.json ? json_text(reply) + "\n" : render(reply));
  return kDone;
}
int tell(const Command& command, const Done& reply) {
  if (command.json) print(json_text(reply) + "\n");
  return kDone;
}
int tell(const Command& command, const InviteReply& reply) {
  if (command.json || !writes_to_terminal()) return tell<InviteReply>(command, reply);
  const auto status = ask(command.home, StatusRequest{});
  const std::string folder =
      status && !status->folders.empty() ? status->folders.front().path : "FOLDER";
  print(fmt::format("On the new server, run this line. It is a secret.\n  {}\n",
                    join_command(reply.token, folder)));
  return kDone;
}
// The key alone goes to standard output, so that it can be piped.
int tell(const Command& command, const KeyReply& reply) {
  return print((command.json ? json_text(reply) : printable(reply.key)) + "\n") ? kDone : kFailed;
}
int tell(const Command& command, const RestoreReply& reply) {
  print(command.json ? json_text(reply) + "\n"
                     : fmt::format("restored {}\n", printable(reply.path)));
  return kDone;
}
int tell(const Command& command, const EvictReply& reply) {
  print(command.json ? json_text(reply) + "\n"
                     : fmt::format("{} is not a member any more; its files stay on its disk\n",
                                   printable(reply.name)));
  if (!command.json && !reply.open_keys.empty())
    fmt::print(stderr,
               "! It can come back with an open key. To prevent that, run `syncline key revoke ID` "
               "for: {}\n",
               printable(fmt::format("{}", fmt::join(reply.open_keys, " "))));
  if (command.json) return kDone;
  if (!reply.awaited.empty())
    print(
        "It wrote these files, and they have not arrived here. If no other server has them, they "
        "are missing\nuntil it joins again with its folder:\n");
  for (const std::string& path : reply.awaited) print("  " + printable(path) + "\n");
  if (reply.admitted.empty()) return kDone;
  print(
      "It may have admitted these members. Remove any that you do not know: syncline cluster evict "
      "ID\n");
  for (const auto& member : reply.admitted)
    print(fmt::format("  {:.16}  {}\n", to_hex(member.id), printable(member.name)));
  return kDone;
}
int tell(const Command& command, const AddressReply& reply) {
  const std::string text =
      reply.linked
          ? fmt::format("{} is linked already, at {}", reply.name, reply.address)
          : fmt::format("dialing {} at {}; see: syncline status", reply.name, reply.address);
  print((command.json ? json_text(reply) : printable(text)) + "\n");
  return kDone;
}
int tell(const Command& command, const FolderReply& reply) {
  print(command.json ? json_text(reply) + "\n"
                     : fmt::format("{}: {}{}\n", printable(reply.name), printable(reply.path),
                                   reply.founded ? "; new to the cluster" : ""));
  if (!command.json && !reply.note.empty()) print(printable(reply.note) + "\n");
  return kDone;
}
int tell(const Command& command, const ConfigReply& reply) {
  const auto action = std::get<ConfigRequest>(std::get<Ask>(command.what)).action;
  print(command.json ? json_text(reply) + "\n" : render(reply, action));
  return kDone;
}
int tell(const Command& command, const RevertReply& reply) {
  print(command.json
            ? json_text(reply) + "\n"
            : fmt::format("reverting {} path{}\n", reply.paths, reply.paths == 1 ? "" : "s"));
  return kDone;
}
int tell(const Command& command, const WaitReply& reply) {
  if (command.json) print(json_text(reply) + "\n");
  if (reply.done) {
    if (!command.json) print(render(reply));
    if (!command.strict || (reply.absent.empty() && reply.lacking.empty())) return kDone;
    auto names = reply.lacking;
    names.insert(names.end(), reply.absent.begin(), reply.absent.end());
    return failed({Error::Code::refused, fmt::format("not confirmed by {}; see: syncline status",
                                                     fmt::join(names, ", "))});
  }
  if (!reply.never.empty())
    return failed({Error::Code::refused,
                   fmt::format("never there: {} cannot hold this path; see: syncline status",
                               fmt::join(reply.never, ", "))});
  std::string why = reply.lacking.empty()
                        ? "too few nodes are in service"
                        : fmt::format("not confirmed by {}", fmt::join(reply.lacking, ", "));
  if (!reply.have.empty())
    why += fmt::format("; {} ha{} it", fmt::join(reply.have, ", "),
                       reply.have.size() == 1 ? "s" : "ve");
  if (!reply.absent.empty())
    why += fmt::format("; out of service: {}", fmt::join(reply.absent, ", "));
  fmt::print(stderr, "syncline: timed out: {}\n", printable(why));
  return kTimedOut;
}

// `resume` gets this reply too. It has done its work even if the node must still catch up.
int tell(const Command& command, const ReadyReply& reply) {
  print(command.json ? json_text(reply) + "\n" : render(reply));
  const bool is_check = std::holds_alternative<ReadyRequest>(std::get<Ask>(command.what));
  return is_check && !reply.ready ? kFailed : kDone;
}
std::string why_not_drained(const DrainReply& reply) {
  std::string why = reply.lacking.empty()
                        ? "no other node is linked"
                        : fmt::format("files are still missing on {}, or it is leaving too",
                                      fmt::join(reply.lacking, ", "));
  if (!reply.have.empty())
    why = fmt::format("{} may lack what was written last", fmt::join(reply.have, ", "));
  if (!reply.absent.empty())
    why += fmt::format("; out of service: {}", fmt::join(reply.absent, ", "));
  return why;
}
int tell(const Command& command, const DrainReply& reply) {
  if (command.json) print(json_text(reply) + "\n");
  if (reply.done) {
    if (!command.json) print(render(reply));
    return kDone;
  }
  if (reply.state == NodeState::stopped) {
    fmt::print(stderr,
               "syncline: timed out: this node has left, and no other has heard of it yet; let it "
               "run until one has\n");
    return kTimedOut;
  }
  fmt::print(stderr, "syncline: timed out: {}; the node goes on draining until `syncline resume`\n",
             printable(why_not_drained(reply)));
  return kTimedOut;
}

int run(const Command& command, const NewKey& wanted) {
  if (sodium_init() < 0) return failed({Error::Code::io, "the system gives no random numbers"});
  const Token key = new_cluster_key(wanted.folder);
  return tell(command, KeyReply{key_name(key_of(key).admitter), token_text(key)});
}

int run(const Command& command, const AddFolder& add) {
  warn_of_rsync_jobs(add.request.path);
  if (add.dry_run) {
    const auto preview = preview_folder_on_node(command.home, add.request);
    return preview ? tell(command, *preview) : failed(preview.error());
  }
  const auto added = add_folder_to_node(command.home, add.request);
  return added ? tell(command, *added) : failed(added.error());
}

// The node reports its progress regularly, so that a dead node is noticed.
int run(const Command& command, const RunVerify& verify) {
  VerifyRequest request{.repair = verify.repair};
  for (;;) {
    const auto reply = ask(command.home, request, kAnswerMs + request.timeout_ms);
    if (!reply) return failed(reply.error());
    request.run = reply->run;
    if (!reply->done) continue;
    print(command.json ? json_text(*reply) + "\n" : render(*reply));
    const std::uint64_t left = reply->damaged_count + reply->unreadable_count - reply->repaired;
    if (left == 0) return kDone;
    fmt::print(stderr, "syncline: {} file{} damaged or unreadable{}\n", left,
               left == 1 ? " is" : "s are",
               verify.repair ? "; `syncline status` says what keeps them from being repaired"
                             : "; repair with: syncline verify --repair");
    return kFailed;
  }
}

int run(const Command& command, const Ask& request) {
  return std::visit(
      [&](const auto& r) {
        std::uint64_t timeout_ms = kAnswerMs;
        if constexpr (requires { r.timeout_ms; }) timeout_ms += r.timeout_ms;
        const auto reply = ask(command.home, r, timeout_ms);
        if (!reply) return failed(reply.error());
        return tell(command, *reply);
      },
      request);
}

}  // namespace

int run_command(const Command& command) {
  return std::visit([&](const auto& what) { return run(command, what); }, command.what);
}

}  // namespace syncline
