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
  // The caller of these two has checked the token.
  void ask(HttpExchange& exchange);
  void send_conflict_side(HttpExchange& exchange);

 private:
  struct Token {
    std::string secret;
    std::chrono::steady_clock::time_point expires;
  };
  void send_side(HttpExchange& exchange, const ConflictEntry& conflict);
  Result<Bytes> read_side(const ConflictEntry& conflict, bool loser);

  ControlHandler& node_;
  FileSource* const files_;
  HttpQuota requests_;
  mutable std::mutex mutex_;
  std::deque<Token> tokens_;
};

}  // namespace syncline
