#pragma once
#include <deque>

#include "node/server/file_source.h"
#include "node/server/http_exchange.h"
#include "protocol/address.h"

namespace syncline {

// Serves the web page (node/server/page/) and what it asks for below /ui/. Thread-safe.
//
// The page has tokens of its own, because the application may know the one in http-token. They
// end with the process: while the node is down, anybody can take its port and collect them.
class WebPage {
 public:
  // `files` may be null. Both must outlive the page.
  WebPage(ControlHandler& node, FileSource* files);

  // Makes a token, and returns the page's address with it.
  UiReply open(Address local);
  bool knows(std::string_view token) const;

  static void send_page(http::Response& response);
  // The caller of the next three has checked the token.
  void ask(HttpExchange& exchange);
  // These two send a piece of a file's contents: at most 4 MiB, from the query's `offset` and up to
  // its `length`. The query also has a conflict's `id` and `side`, or a version's `folder`, `path`
  // and `id`. A side is refused if it no longer has the query's `hash`.
  void send_conflict_side(HttpExchange& exchange);
  void send_version(HttpExchange& exchange);

 private:
  struct Token {
    std::string secret;
    // Either ends it. The first stands still while a machine sleeps, and the second can be set
    // back.
    std::chrono::steady_clock::time_point expires;
    std::chrono::system_clock::time_point expires_by_wall;
  };
  struct Contents {
    std::string folder, path;
    Kind kind = Kind::deleted;
    Hash128 hash;
    std::uint64_t size = 0;
    bool is_live = false;  // in the folder; otherwise in the history directory
  };
  using FindContents = std::function<Result<Contents>(const ControlReply&)>;
  void send_contents(HttpExchange& exchange, ControlRequest question, FindContents find);
  void send_piece(HttpExchange& exchange, const Contents& contents);
  Result<Bytes> read_piece(const Contents& contents, std::uint64_t offset, std::size_t length);

  ControlHandler& node_;
  FileSource* const files_;
  HttpQuota requests_;
  mutable std::mutex mutex_;
  std::deque<Token> tokens_;
};

}  // namespace syncline
