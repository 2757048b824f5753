#include "cli/history/purge.h"

#include <fmt/format.h>

#include <filesystem>

#include "cli/follow.h"
#include "cli/recover/losses.h"
#include "cli/recover/run_rewind.h"
#include "protocol/text/plural.h"

namespace syncline {
namespace {

struct PurgeOptions {
  bool dry_run = false, yes = false;
};

const char* purge_activity(PurgePhase phase) {
  switch (phase) {
    case PurgePhase::selecting:
      return "searching the history";
    case PurgePhase::ordering:
      return "sending the purge";
    case PurgePhase::erasing:
      return "erasing";
    default:
      return "waiting for the other servers";
  }
}

// Leaves the ID of the run in `request`.
Result<PurgeReply> follow_purge(const Context& context, PurgeRequest& request) {
  const auto is_final = [&](const PurgeReply& reply, ProgressDisplay& progress) {
    progress.begin(purge_activity(reply.phase));
    progress.count(reply.count, reply.total);
    return reply.phase == PurgePhase::over ||
           (request.dry_run && reply.phase == PurgePhase::planned);
  };
  return follow_run(context, request, purge_activity(PurgePhase::catching_up), is_final);
}

std::string purge_list(const std::string& head, const std::vector<std::string>& lines,
                       std::uint64_t count, bool lists_all) {
  constexpr std::size_t kFewLines = 20;
  if (count == 0) return {};
  const std::size_t listed = lists_all ? lines.size() : std::min(lines.size(), kFewLines);
  std::string out = head + ":\n";
  for (std::size_t n = 0; n < listed; ++n) out += "  " + printable(lines[n]) + '\n';
  return out + (count > listed ? fmt::format("  and {} more\n", count - listed) : "");
}

// The related files are always listed in full, because only this server remembers them.
std::string render_purge_plan(const PurgeReply& plan, const std::string& root, bool lists_all) {
  std::vector<std::string> related;
  for (const auto& [path, why] : plan.related) related.push_back(path + ": " + why);
  std::string out = purge_list("the pattern matches", plan.matches, plan.match_count, lists_all) +
                    purge_list("included up to their rename, because they are earlier names",
                               plan.earlier_names, plan.earlier_name_count, lists_all) +
                    purge_list("NOT included, but some of the contents may remain there", related,
                               plan.related_count, true);
  if (!related.empty())
    out += "check those files, and for each that is the same, run: syncline history purge " +
           shell_word(root + "/PATH") + '\n';
  if (plan.untraced) out += "there are too many files to search for all of their earlier names\n";
  return out;
}

std::string current_files_line(const PurgeReply& reply) {
  if (reply.current == 0) return {};
  return fmt::format("NOT erased: {} that nobody has deleted; to erase a file, delete it first\n",
                     counted(reply.current, "current file"));
}

int report_purge(const Context& context, const PurgeReply& reply, const std::string& plan) {
  if (!reply.verdict.complete)
    return tell_verdict(context, reply,
                        (reply.failure.empty() ? order_line(reply.absent) : "") + plan);
  const char* erased =
      reply.current == 0 ? "erased on all servers\n" : "erased the old versions on all servers\n";
  return tell_verdict(context, reply, erased + current_files_line(reply) + plan);
}

// Makes the path absolute, and returns the directory of its folder.
Result<std::string> resolve_for_purge(const Context& context, PurgeRequest& request) {
  const std::filesystem::path typed = request.path;
  const auto place =
      TypedPaths(context, request.folder).resolve_pattern(request.path).and_then([&] {
        return ask(context.home, LocateRequest{request.folder, request.path});
      });
  if (!place) return std::unexpected(place.error());
  // A last name that was typed says which directory is meant, wherever the command runs.
  const std::filesystem::path last = (typed / "").lexically_normal().parent_path().filename();
  const bool is_by_current_directory =
      typed.is_relative() &&
      (last.empty() || last == ".." || (!place->path.empty() && typed != request.path));
  // A hacked site may have chosen that directory. A pattern at the top may select all files, too.
  if (is_by_current_directory && (place->path.empty() || place->path.starts_with('*')))
    return fail(Error::Code::invalid,
                fmt::format("the current directory leads to the whole folder {}; name a path below "
                            "{}, or that directory itself if you mean all files",
                            place->folder, place->root));
  return place->root;
}

int run_purge(const Context& context, PurgeRequest request, const PurgeOptions& options) {
  constexpr std::uint64_t kPurgeProgressMs = 400;
  const auto root = resolve_for_purge(context, request);
  if (!root) return failed(root.error());
  request.dry_run = options.dry_run || !options.yes;
  request.timeout_ms = kPurgeProgressMs;
  const auto first = follow_purge(context, request);
  if (!first) return failed(first.error());
  const std::string plan = render_purge_plan(*first, *root, options.dry_run);
  if (!request.dry_run) return report_purge(context, *first, plan);
  const std::string what = first->pattern.empty()
                               ? target_text(first->folder, first->path)
                               : target_text(first->folder, counted(first->match_count, "path"));
  if (options.dry_run)
    return tell(context, *first,
                "would erase the history of " + what + '\n' + current_files_line(*first) + plan);
  announce(context, current_files_line(*first) + plan);
  const auto reply =
      confirm(fmt::format("Permanently erase the history of {} on all servers?", what))
          .and_then([&] {
            request.dry_run = false;
            return follow_purge(context, request);
          });
  return reply ? report_purge(context, *reply, "") : failed(reply.error());
}

}  // namespace

void add_purge_command(Command history, HistoryRequest& arguments) {
  Command purge =
      history.add("purge", "permanently erase the history of a file or directory on all servers")
          .with_json();
  auto& options = purge.values<PurgeOptions>();
  purge.option("--folder", arguments.folder, kFolderHelp);
  purge.option("PATH", arguments.path, "a file, a directory, or a quoted pattern like 'photo*'")
      .required();
  purge.flag("--dry-run", options.dry_run, kDryRunHelp);
  purge.flag("--yes", options.yes, "do not ask for confirmation");
  purge.runs([&arguments, &options](const Context& context) {
    return run_purge(context, {arguments.folder, arguments.path}, options);
  });
}

}  // namespace syncline
