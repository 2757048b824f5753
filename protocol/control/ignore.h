#pragma once
#include <cstdint>
#include <string>
#include <vector>

// The requests of `syncline ignore`, and their replies.
namespace syncline {

// A line of the ignore file, or what is wrong with it.
struct IgnoreLine {
  std::uint64_t line = 0;  // from 1; 0: none, or the file as a whole
  std::string text{};
  bool operator==(const IgnoreLine&) const = default;
};

struct IgnoreListReply {
  struct Folder {
    std::string folder, path;
    std::vector<IgnoreLine> rules{};  // those in force on this node
    std::vector<IgnoreLine> problems{};
    bool operator==(const Folder&) const = default;
  };
  std::vector<Folder> folders;
  bool operator==(const IgnoreListReply&) const = default;
};
struct IgnoreListRequest {
  using Reply = IgnoreListReply;
  std::string folder;  // name; empty for all
  bool operator==(const IgnoreListRequest&) const = default;
};

struct IgnoreEditReply {
  struct Rule {
    std::uint64_t line = 0;  // where it is now, or where it was before its removal
    std::string text;
    bool changed = true;                 // false if the file had this rule already
    std::uint64_t files = 0, bytes = 0;  // the replicated files that an added rule excludes
    bool operator==(const Rule&) const = default;
  };
  std::string folder, path;  // `folder` is empty for a directory that is not synced yet
  std::vector<Rule> rules{};
  bool converted = false;  // the file was in UTF-16, or had lines that end in CR alone
  // The members that have not confirmed the new file. Only the command fills this in.
  std::vector<std::string> lacking{};
  bool operator==(const IgnoreEditReply&) const = default;
};
// Changes the ignore file, with all rules or none. The new rules are in force on this node when it
// answers. Fails with Error::invalid for a rule that can never match, with Error::not_found for a
// rule that is not there, and with Error::busy while the file is being written or fetched.
struct IgnoreEditRequest {
  using Reply = IgnoreEditReply;
  enum class Action : std::uint8_t { add, remove };
  Action action = Action::add;
  std::string folder{};             // name; optional with a single folder
  std::vector<IgnoreLine> rules{};  // to remove a line by its number, leave its text empty
  bool operator==(const IgnoreEditRequest&) const = default;
};

struct IgnoreCheckReply {
  struct Verdict {
    std::string folder, path;
    bool ignored = false;
    std::uint64_t line = 0;  // of the deciding rule; 0 if no rule decides
    std::string rule{};
    std::string matched{};  // `path`, or the excluded directory above it; empty if nothing matches
    bool operator==(const Verdict&) const = default;
  };
  std::vector<Verdict> paths;  // one for each folder in which the path has a meaning
  bool operator==(const IgnoreCheckReply&) const = default;
};
struct IgnoreCheckRequest {
  using Reply = IgnoreCheckReply;
  std::string folder, path;  // as in ExplainRequest
  bool directory = false;    // the path counts as a directory even if there is none
  bool operator==(const IgnoreCheckRequest&) const = default;
};

}  // namespace syncline
