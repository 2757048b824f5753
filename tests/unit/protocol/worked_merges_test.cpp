// Runs the examples of PROTOCOL.md. They are read from the page, so that it cannot become outdated.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <set>
#include <sstream>

#include "protocol/content_hash.h"
#include "protocol/merge.h"
#include "protocol/messages.h"

namespace syncline::worked_merge_cases {
namespace {

// Returns the page's lines between this heading and the next one.
std::vector<std::string> lines_below(const std::string& heading) {
  std::ifstream page(PROTOCOL_PAGE);
  std::vector<std::string> lines;
  bool is_inside = false;
  for (std::string line; std::getline(page, line);) {
    if (line.starts_with('#'))
      is_inside = line == heading;
    else if (is_inside)
      lines.push_back(line);
  }
  return lines;
}

// Returns the parts without the spaces and braces around them.
std::vector<std::string> split(const std::string& text, char separator) {
  std::vector<std::string> parts;
  std::istringstream in(text);
  for (std::string part; std::getline(in, part, separator);) {
    part.erase(part.find_last_not_of(" }") + 1);
    parts.push_back(part.erase(0, part.find_first_not_of(" {")));
  }
  return parts;
}

// The actor of "A:7" has the letter A in each of its bytes.
Dot parse_dot(const std::string& text) {
  return {ActorId::from(std::string(ActorId::size, text.at(0))), std::stoull(text.substr(2))};
}

struct Row {
  std::string name, content;
  Record record;
};

Row parse_row(const std::string& line, const std::vector<Row>& above) {
  enum Column { kDot = 1, kContent, kMode, kHlc, kContext, kOrigin };
  const auto cells = split(line, '|');
  Record record{.dot = parse_dot(cells.at(kDot)), .hlc = {std::stoull(cells.at(kHlc))}};
  if (cells[kContent] != "deleted")
    record.content = {.kind = Kind::file,
                      .hash = HashKey(Key32{}).hash(cells[kContent]),
                      .size = cells[kContent].size(),
                      .mode = static_cast<std::uint32_t>(std::stoul(cells[kMode], nullptr, 8))};
  for (const std::string& seen : split(cells.at(kContext), ','))
    if (!seen.empty()) record.context.raise(parse_dot(seen));
  for (const Row& row : above)
    if (row.name == cells.at(kOrigin))
      record.revision = Revision{.origin = origin_of(row.record),
                                 .mode_bits = row.record.content.mode ^ record.content.mode,
                                 .mode_by = record.dot};
  EXPECT_EQ(origin_of(record).dot, parse_dot(cells.at(kOrigin))) << line;
  return {cells[kDot], cells[kContent], record};
}

// Merges the rows in their order, and describes the outcome in the page's words.
std::string result_of(const std::vector<Row>& rows) {
  Row live = rows.front();
  std::set<std::string> conflicts;
  for (Row other : rows) {
    const Merged merged = merge(live.record, other.record);
    if (merged.incoming_wins) std::swap(live, other);
    if (merged.loser_unseen) conflicts.insert(other.name);
    if (const auto attributes = merge_attributes(live.record, other.record)) {
      live.record.content = attributes->content;
      live.record.revision = attributes->revision;
    }
  }
  if (conflicts.empty()) conflicts.insert("none");
  const Content& content = live.record.content;
  const std::string state = content.kind == Kind::deleted ? "is deleted"
                                                          : fmt::format("has {} with mode {:04o}",
                                                                        live.content, content.mode);
  return fmt::format("**Result:** the path {}. Conflicts: {}.", state, fmt::join(conflicts, ", "));
}

void run_example(const std::string& title) {
  std::vector<Row> rows;
  std::string result;
  for (const std::string& line : lines_below("#### " + title)) {
    if (line.starts_with("| ") && !line.starts_with("| dot")) rows.push_back(parse_row(line, rows));
    if (line.starts_with("**Result:**")) result = line;
  }
  ASSERT_GE(rows.size(), 2u) << "the page has no table below: " << title;
  std::ranges::sort(rows, {}, &Row::name);
  do {
    EXPECT_EQ(result_of(rows), result) << "beginning with " << rows[0].name << ", " << rows[1].name;
  } while (std::ranges::next_permutation(rows, {}, &Row::name).found);
}

TEST(ProtocolPage, TwoEdits) { run_example("Two edits at the same time"); }
TEST(ProtocolPage, DeletionAndEdit) { run_example("A deletion overtakes an edit"); }
TEST(ProtocolPage, ChmodAndEdit) { run_example("A chmod of an outdated file"); }

TEST(ProtocolPage, TheExampleOfANeedMatchesItsEncoding) {
  std::string shown, encoded;
  bool is_code = false;
  for (const std::string& line : lines_below("## Messages")) {
    if (line == "```")
      is_code = !is_code;
    else if (is_code)
      shown += split(line, ' ').at(0);
  }
  const Dot after = parse_dot("A:300");
  for (const char byte : encode(Need{{{after.actor, after.seq}}}))
    encoded += fmt::format("{:02x}", static_cast<std::uint8_t>(byte));
  EXPECT_EQ(encoded, shown);
}

}  // namespace
}  // namespace syncline::worked_merge_cases
