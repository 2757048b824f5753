#pragma once
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "protocol/path_reason.h"
#include "protocol/record.h"
#include "protocol/text/text.h"

// The data behind `syncline explain`, and the messages by which a node asks its peers for their
// part (PROTOCOL.md, "Explanations"). The functions are thread-safe.
namespace syncline {

// The version that a server's disk shows. `kind` is Kind::deleted if it shows none.
struct ShownVersion {
  Kind kind = Kind::deleted;
  std::uint64_t size = 0;  // bytes
  std::string writer{};    // a server's name
  WallTime time{};
  bool operator==(const ShownVersion&) const = default;
};

// What one node has found out about a path.
struct PathDiagnostic {
  PathReason reason = PathReason::unknown;
  std::string detail{};  // one line, or ""
  WallTime since{};      // by that server's clock; may be unknown
  ShownVersion shown{};
  Hlc latest{};  // of the data of the latest version that it knows; zero if there is none
  std::string local_path{};  // absolute
  bool operator==(const PathDiagnostic&) const = default;
};

struct ServerExplanation {
  std::string server;
  std::string reason;  // the name of a PathReason
  std::string text;    // one line, with the detail
  std::string advice;  // what to do or type; may be empty
  WallTime since;
  ShownVersion version;
  bool operator==(const ServerExplanation&) const = default;
};
struct ExplainReply {
  std::string folder, path;
  std::vector<ServerExplanation> servers;  // by name
  std::vector<std::string> notes{};        // lines about the path's conflicts
  ShownVersion deletion{};  // who has deleted the path, and when; no writer unless it is deleted
  bool operator==(const ExplainReply&) const = default;
};
// Asks every server why a path is there or not. Fails with Error::not_found outside the folders.
struct ExplainRequest {
  using Reply = ExplainReply;
  std::string folder;  // name; optional with a single folder or an absolute path
  std::string path;    // absolute, or relative to the folder
  bool operator==(const ExplainRequest&) const = default;
};

// Puts the diagnostic into words. The advice is this release's own: a peer cannot choose a command.
ServerExplanation in_words(std::string server, const PathDiagnostic& diagnostic,
                           const std::string& folder, const std::string& path);
// Returns "SERVER: TEXT" for each server on which something is left to do.
std::vector<std::string> open_reasons(const ExplainReply& reply);

struct ExplainQuery {
  std::uint64_t id = 0;  // chosen by the sender
  FolderId folder = 0;
  std::string path;
  bool operator==(const ExplainQuery&) const = default;
};
struct ExplainAnswer {
  std::uint64_t id = 0;
  PathDiagnostic diagnostic;
  bool operator==(const ExplainAnswer&) const = default;
};
using ExplainMessage = std::variant<ExplainQuery, ExplainAnswer>;

bool is_explain_message(BytesView message);
// Cuts texts to their limits.
Bytes encode_explain_message(const ExplainMessage& message);
// Returns nullopt if the message is malformed.
std::optional<ExplainMessage> decode_explain_message(BytesView message);

}  // namespace syncline
