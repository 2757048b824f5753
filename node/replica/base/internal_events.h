#pragma once
// A part of the core never calls a part above it. It posts an internal event, and the replica
// delivers these in order once it has handled the event from outside. Tree::deliver() shows what
// follows from each internal event.
#include <functional>
#include <optional>
#include <string>
#include <variant>

#include "protocol/bytes.h"
#include "protocol/record.h"

namespace syncline::core {

// What arrived together with a version.
struct Payload {
  Dot dot{};
  NodeId sender{};
  std::optional<SharedBytes> bytes{};  // the whole content
  std::optional<SharedBytes> delta{};  // from Record::base

  bool has_data() const { return bytes || delta; }
  std::size_t size() const { return (bytes ? bytes->size() : 0) + (delta ? delta->size() : 0); }
};

// The live version, the version on disk or the hold of the path has changed.
struct PathChanged {};
// A peer's version has become the live one.
struct VersionArrived {
  Kind kind = Kind::deleted;
  Payload payload;
  std::string renamed_from{};  // of a directory
};
// The second version has replaced the first as the live one, or is the first of its path.
struct VersionReplaced {
  std::shared_ptr<const std::pair<std::optional<Record>, Record>> versions;
  std::uint64_t folder_bytes = 0;  // before the change
};
// This node has removed an entry of the directory, which may be empty now.
struct ChildRemoved {};
// The observer is done with the path: the index says what is on disk.
struct PathInspected {
  bool changed = false;
  bool ignored = false;
};
// The task that was to bring `version` to the path has ended, with or without success.
struct TaskEnded {
  Dot version;
};
// The path's task holds the staging lock that it has waited for.
struct LockGranted {};
// The job that has waited for the path may try to start again: see PathTable.
struct TurnCame {
  bool is_read = false;
};
// Somebody has asked for the path to be read, and gets the result.
struct ReadAnswered {
  std::function<void()> answer;
};
// The rename of directory `from` to the path is done or given up.
struct RenameEnded {
  std::string from;
};
// A pending version with this content is not live any more.
struct ContentSuperseded {
  Hash128 hash;
};
// A conflict was opened or resolved.
struct ConflictChanged {
  Conflict conflict;
  bool opened_by_peer = false;
};
// The bytes of an open conflict's loser have arrived with its record.
struct LoserArrived {
  Content content;
  SharedBytes bytes;
};
// The lag should be measured at once.
struct LagChanged {};

struct InternalEvent {
  using Body =
      std::variant<PathChanged, VersionArrived, VersionReplaced, ChildRemoved, PathInspected,
                   TaskEnded, LockGranted, TurnCame, ReadAnswered, RenameEnded, ContentSuperseded,
                   ConflictChanged, LoserArrived, LagChanged>;
  FolderId folder = 0;
  std::string path;
  Body body;
};

// Makes one visitor of several lambdas.
template <class... Handlers>
struct Overloaded : Handlers... {
  using Handlers::operator()...;
};
template <class... Handlers>
Overloaded(Handlers...) -> Overloaded<Handlers...>;

}  // namespace syncline::core
