#pragma once
#include <cstdint>
#include <string>
#include <vector>

#include "protocol/ids.h"
#include "protocol/text/text.h"

// The request behind `syncline backlog`.
namespace syncline {

namespace limits {
inline constexpr std::size_t backlog_listed = 500;  // changes that one reply covers
}  // namespace limits

// A change of a path that a server does not have yet.
struct BacklogEntry {
  std::string folder, path;
  std::string what;        // "file", "directory", "symlink" or "deleted"
  std::uint64_t size = 0;  // bytes
  std::string writer{};    // a server's name
  WallTime written{};
  std::string reason{};  // the name of a PathReason
  bool operator==(const BacklogEntry&) const = default;
};
struct BacklogReply {
  std::vector<BacklogEntry> changes{};
  std::uint64_t count = 0, bytes = 0;          // of all changes in this page, listed or not
  bool known = true;                           // false if this node cannot tell what the server has
  std::string next{};                          // `after` for the next page; empty at the end
  std::vector<std::string> missing_folders{};  // the server has neither added nor declined them
  bool operator==(const BacklogReply&) const = default;
};
// Returns one page of a server's backlog, as far as this node knows it. For this node, those are
// the versions that it knows and has not applied. For another member, they are the versions that it
// has not confirmed. Fails with Error::not_found for an unknown folder.
struct BacklogRequest {
  using Reply = BacklogReply;
  NodeId server{};
  std::string folder{};                          // name; empty: all
  std::string after{};                           // from an earlier reply
  std::uint64_t limit = limits::backlog_listed;  // further changes of the page are only counted
  bool operator==(const BacklogRequest&) const = default;
};

// The backlog of one server, as `syncline backlog --json` prints it.
struct ServerBacklog {
  std::string server;
  bool self = false;
  bool known = true;
  std::uint64_t count = 0, bytes = 0;
  std::vector<BacklogEntry> changes{};  // the first of `count`
  std::uint64_t unnamed = 0;  // further changes, of any folder, that only that server can list
  std::vector<std::string> missing_folders{};  // their files are not in `count`
};
std::string json_text(const std::vector<ServerBacklog>& servers);

}  // namespace syncline
