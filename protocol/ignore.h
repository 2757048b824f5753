#pragma once
#include <cstddef>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/ids.h"
#include "protocol/pattern_set.h"

namespace syncline {

// The file with the ignore rules, at the root of a folder. It is synced, and cannot ignore itself.
inline constexpr std::string_view kIgnoreFile = ".synclineignore";

// The node's private directory in a synced folder. This name is not synced at any depth: deeper
// down it belongs to another node, or to a copied folder.
inline constexpr std::string_view kOwnDirectory = ".syncline";
// True for every spelling that means kOwnDirectory on Windows: any case, and with dots or spaces at
// the end. All systems reserve these names.
bool is_own_name(std::string_view name);
// True if any component of the path is_own_name().
bool is_own_path(std::string_view path);

struct IgnoreProblem {
  std::size_t line = 0;  // from 1; 0: the file as a whole
  std::string text;      // "line 3: what is wrong"
  // If the line excludes access rules by accident: the rules that have to be put above it.
  std::vector<std::string> exceptions{};
};

// The content hashes of the files that a folder's rules come from. Zero stands for no file, or an
// empty one. Rules are *in effect* if their hashes are those that the index has.
struct IgnoreSources {
  Hash128 own{};      // the folder's ignore file
  Hash128 cluster{};  // the cluster's, if a send-only folder does not have that one
  // An own file with this hash does not count, because the cluster has replaced it.
  Hash128 superseded{};
  bool operator==(const IgnoreSources&) const = default;
};

// A line of the ignore file that is in force.
struct IgnoreRule {
  std::size_t line = 0;  // from 1
  std::string text;      // as it is written
  bool includes() const { return text.starts_with("+ "); }
  std::string_view pattern() const {
    return std::string_view(text).substr(includes() || text.starts_with("- ") ? 2 : 0);
  }
};

// Removes the first line from `text`, and returns it without its end: LF, CRLF or CR.
std::string_view take_ignore_line(std::string_view& text);

// The ignore rules of one folder, in the format of rsync --exclude-from. "- PATTERN" or a bare
// PATTERN excludes, "+ PATTERN" includes, and "!" clears the rules above it. Lines that begin with
// '#' or ';' are comments.
// The first matching rule decides, and a path without a match is synced. No rule can include a path
// below an excluded directory, or one that is_own_path(). Immutable and thread-safe.
class IgnoreRules {
 public:
  IgnoreRules() = default;
  // Parses the file's bytes, which decode_text() decodes. Rules that are malformed or beyond the
  // limits are listed in problems(). `folder_path` only serves warnings(); see rule_mistake().
  static IgnoreRules parse(std::string_view bytes, std::string_view folder_path = "");
  // Returns these rules and then the others, whose lines are numbered on from own_lines().
  IgnoreRules followed_by(const IgnoreRules& others, std::string_view folder_path = "") const;
  // Returns rules that also exclude these paths and their subtrees. Their text() differs too.
  IgnoreRules without(std::span<const std::string> paths) const;

  // True if the canonical `path` or a directory above it is excluded. The root never is.
  bool ignores(std::string_view path, bool is_directory) const;
  // Like ignores(), but does not check the directories above. For walks from the root.
  bool excludes(std::string_view path, bool is_directory) const;
  // Check a path of unknown type, as a file and as a directory.
  bool ignores_either(std::string_view path) const {
    return ignores(path, false) || ignores(path, true);
  }
  bool ignores_both(std::string_view path) const {
    return ignores(path, false) && ignores(path, true);
  }

  // Why ignores() answers as it does. It refers to these rules and to the path that was asked.
  struct Decision {
    bool ignored = false;
    const IgnoreRule* rule = nullptr;  // null if none matches, or if the path needs no rule
    std::string_view matched{};        // the path, or the excluded directory above it
  };
  Decision decide(std::string_view path, bool is_directory) const;

  // Names the first rule of the opposite sense that keeps another from ever having its effect.
  struct Overruling {
    std::size_t line = 0;  // 0 if there is none
    bool excludes_parent = false;
  };
  // `rule` is one of rules(), or would be appended to them. Judges by typical paths that it
  // matches.
  Overruling overruling(const IgnoreRule& rule) const;

  const std::vector<IgnoreRule>& rules() const { return rules_; }
  bool empty() const { return size() == 0; }
  std::size_t size() const { return patterns_.size() + left_out_.size(); }
  const std::vector<IgnoreProblem>& problems() const { return problems_; }
  // The lines that are in force, but look like mistakes.
  const std::vector<IgnoreProblem>& warnings() const { return warnings_; }
  // Returns the bytes that were parsed, and what followed_by() and without() have added.
  const std::string& text() const { return text_; }
  // Returns how many lines the parsed text has, without those of followed_by().
  std::size_t own_lines() const { return own_lines_; }
  // Returns the paths of without().
  const std::set<std::string, std::less<>>& left_out() const { return left_out_; }

  IgnoreSources sources;  // for the caller to set, before the rules are shared

 private:
  void take_lines(std::string_view text, std::string_view folder_path);
  bool take_line(IgnoreRule rule, std::string_view folder_path);
  void find_useless_rules(std::string_view folder_path);
  bool replicates_files_in(const std::string& directory) const;
  std::vector<std::string> exceptions_for(const IgnoreRule& rule) const;
  Decision decide_next(PatternSet::Walk& walk) const;

  std::string text_;
  std::size_t own_lines_ = 0;
  PatternSet patterns_;
  std::vector<IgnoreRule> rules_;                // by the number of the pattern
  std::set<std::string, std::less<>> left_out_;  // see without()
  std::vector<IgnoreProblem> problems_, warnings_;
};

}  // namespace syncline
