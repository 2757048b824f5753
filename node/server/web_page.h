#pragma once
#include <deque>

#include "node/server/file_source.h"
#include "node/server/http_bridge.h"
#include "node/server/http_message.h"
#include "protocol/address.h"

namespace syncline {

// Serves the web page (node/server/page/) and what it asks for below /ui/. Thread-safe.
//
// The page has tokens of its own, because the application may know the one in http-token. They
// end with the process: while the node is down, anybody can take its port and collect them.
class WebPage {
 public:
  // `files` may be null. It must outlive the page.
  WebPage(std::shared_ptr<HttpBridge> bridge, FileSource* files)
      : bridge_(std::move(bridge)), files_(files) {}

  // Makes a token, and returns the page's address with it.
  UiReply open(Address local);
  bool knows(std::string_view token) const;

  static void send_page(http::Response& response);
  // The caller of these two has checked the token.
  void ask(const http::Request& request, http::Response& response);
  void send_conflict_side(const http::Request& request, http::Response& response);

 private:
  struct Token {
    std::string secret;
    std::chrono::steady_clock::time_point expires;
  };
  Result<Bytes> read_side(const ConflictEntry& conflict, bool loser);

  const std::shared_ptr<HttpBridge> bridge_;
  FileSource* const files_;
  std::atomic<std::size_t> requests_{0};
  mutable std::mutex mutex_;
  std::deque<Token> tokens_;
};

}  // namespace syncline
