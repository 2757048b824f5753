#include "cli/status/diff.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "cli/site_files.h"
#include "cli/table.h"
#include "protocol/text/local_time.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

constexpr std::uint64_t kTextBytes = 16 * 1024 * 1024;  // larger files are compared, not shown

// `file` ends with `below`, which is the part in which no symlink is followed.
Result<Bytes> read_side(const std::string& file, const std::string& below) {
  std::optional<Bytes> bytes;
  if (file.ends_with('/' + below))
    bytes = read_file_below(file.substr(0, file.size() - below.size()), below, kTextBytes);
  if (bytes) return *std::move(bytes);
  return fail(Error::Code::io, fmt::format("{}: cannot be read as a regular file, or the way to it "
                                           "leads through a symlink; see: syncline doctor",
                                           printable(file)));
}

bool is_text(BytesView bytes) { return is_utf8(bytes) && bytes.find('\0') == BytesView::npos; }

std::string name_of(const ConflictSide& side, const std::string& path) {
  return fmt::format("{}\t{} on {}", printable(path), exact_local_time(side.time),
                     printable(side.node));
}

// Makes untrusted text safe for a terminal. Tabs and newlines are the only control characters kept.
std::string safe_text(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const std::size_t end = text.find_first_of("\t\n");
    out += printable(text.substr(0, end));
    if (end == std::string_view::npos) break;
    out += text[end];
    text.remove_prefix(end + 1);
  }
  return out;
}

std::string summary(const ConflictSide& side) {
  if (side.kind == Kind::symlink) return fmt::format("symlink to {}", printable(side.target));
  if (side.kind == Kind::file)
    return fmt::format("{}, mode {:04o}", human_size(side.size), side.mode);
  return std::string(kind_name(side.kind));
}

}  // namespace

Result<Diff> diff_conflict(const ConflictShowReply& reply) {
  const ConflictEntry& c = reply.conflict;
  const std::string sides =
      fmt::format("live: {}\nloser: {}\n", summary(c.winner), summary(c.loser));
  if (c.winner.kind != Kind::file || c.loser.kind != Kind::file) return Diff{false, false, sides};
  if (c.winner.hash == c.loser.hash)
    return Diff{
        true, false,
        (c.winner.mode == c.loser.mode ? "" : sides) + std::string("the contents are identical\n")};
  if (std::max(c.winner.size, c.loser.size) > kTextBytes)
    return Diff{false, false, sides + "the contents differ\n"};
  if (reply.winner_file.empty() || reply.loser_file.empty())
    return fail(Error::Code::not_found,
                "the content has not reached this server yet; try again, or run this on the server "
                "that wrote it");
  const auto live = read_side(reply.winner_file, c.path);
  const auto loser =
      read_side(reply.loser_file, reply.loser_file.substr(reply.loser_file.rfind('/') + 1));
  if (!live) return tl::unexpected(live.error());
  if (!loser) return tl::unexpected(loser.error());
  if (!is_text(*live) || !is_text(*loser))
    return Diff{*live == *loser, false, sides + "the contents differ\n"};
  return unified_diff(*live, *loser, name_of(c.winner, c.path), name_of(c.loser, c.path))
      .map([&](const std::string& lines) {
        return Diff{*live == *loser, true, safe_text(lines)};
      });
}

std::string diff_json(const ConflictShowReply& conflict, const Diff& diff) {
  const nlohmann::ordered_json json{{"id", conflict.conflict.id},
                                    {"same", diff.same},
                                    {"text", diff.text},
                                    {"diff", diff.output}};
  return json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace syncline
