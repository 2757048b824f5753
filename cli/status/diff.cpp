#include "cli/status/diff.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "cli/table.h"
#include "protocol/control/control.h"
#include "protocol/text/local_time.h"

namespace syncline {
namespace {

std::string name_of(const ConflictSide& side, const std::string& path) {
  return fmt::format("{}\t{} on {}", visible_path(path), exact_local_time(side.time),
                     printable(side.node));
}

std::string summary(const ConflictSide& side) {
  if (side.kind == Kind::symlink) return fmt::format("symlink to {}", visible_path(side.target));
  if (side.kind == Kind::file)
    return fmt::format("{}, mode {:04o}", human_size(side.size), side.mode);
  return std::string(kind_name(side.kind));
}

}  // namespace

std::string render_diff(const DiffReply& reply) {
  const auto& [c, difference] = reply;
  std::string out;
  if (!difference.hunks.empty())
    out = fmt::format("--- {}\n+++ {}\n{}", name_of(c.winner, c.path), name_of(c.loser, c.path),
                      difference.hunks);
  else if (!difference.same || c.winner.mode != c.loser.mode)
    out = fmt::format("live: {}\nloser: {}\n", summary(c.winner), summary(c.loser));
  if (!difference.note.empty()) out += printable(difference.note) + '\n';
  if (!difference.compared)
    out += "`syncline conflicts show` names both files for another program\n";
  return out;
}

std::string diff_json(const DiffReply& reply) {
  const nlohmann::ordered_json json{{"id", reply.conflict.id},
                                    {"same", reply.difference.same},
                                    {"text", !reply.difference.hunks.empty()},
                                    {"diff", render_diff(reply)},
                                    {"compared", reply.difference.compared}};
  return json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace syncline
