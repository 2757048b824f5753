#pragma once
#include <functional>
#include <memory>
#include <string>

#include "node/server/barrier_source.h"
#include "node/server/control_server.h"
#include "protocol/error.h"

namespace syncline {

class FileSource;

// Serves health checks, metrics, status, events, wait, fetches, barriers and the web page over
// HTTP/1.1. A waiting request holds no thread. The process must ignore SIGPIPE.
class HttpServer {
 public:
  struct Options {
    std::string listen;  // HOST:PORT, port 0 = any; 127.0.0.1 answers at that port as well
    // The bearer token. Required of callers from other machines; /healthz and /readyz never need
    // it.
    std::string token;
    // Sent as the header Syncline-Node with both checks and /v1/barrier. By it `syncline lb check`
    // sees where a balancer sends a GET or a POST. Every visitor may read it.
    std::string tag{};
    // The process's limit of open files is raised towards this. Connections take at most half.
    std::size_t open_files = 65536;
    // The path of a Unix socket for this user, whose callers count as 127.0.0.1. Empty: none.
    std::string socket{};
    // Serves POST /v1/handover on the loop's thread, with a DrainReply. Null: there is no such
    // path.
    std::function<void(std::uint64_t timeout_ms, ControlAnswer)> hand_over{};
    // Called on a listener's thread whenever /readyz has told a balancer that this server is ready.
    std::function<void()> on_ready_check = [] {};
  };
  // Runs a function on the loop's thread soon. Called from any thread.
  using Post = std::function<void(std::function<void()>)>;

  // Starts listening. Without `files` there is no /v1/fetch, and without `barriers` no /v1/barrier.
  // Returns Error::busy if the port is in use. The handler and both sources must outlive the
  // server.
  static Result<std::unique_ptr<HttpServer>> start(const Options& options, ControlHandler& handler,
                                                   Post post, FileSource* files = nullptr,
                                                   BarrierSource* barriers = nullptr);
  // Call on the loop thread, or after the loop has ended. Requests in progress get 503. Functions
  // that are already posted may still run, and do nothing.
  ~HttpServer();
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  std::string local_address() const;  // the HOST:PORT actually bound
  UiReply open_page();                // makes a token for the web page
  // Counts since the start. Thread-safe.
  UnansweredBarriers unanswered_barriers() const;

 private:
  struct Impl;
  explicit HttpServer(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace syncline
