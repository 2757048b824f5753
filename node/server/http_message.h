#pragma once
#include <llhttp.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/error.h"

// HTTP/1.1 requests and responses (RFC 9112), without I/O.
namespace syncline::http {

struct Request {
  std::string method;
  std::string target;                          // as sent: percent-encoded, with the query
  std::map<std::string, std::string> headers;  // names in lower case; of equal names the first
  std::string body;
  std::string client;    // its numeric address
  std::string server{};  // the numeric address at which the client has reached this machine

  // Returns the target without its query, still percent-encoded.
  std::string_view path() const;
  // True if the query ends with "peek", by which a script that asks /readyz says that it is no
  // balancer.
  bool is_peek() const { return target.ends_with("?peek") || target.ends_with("&peek"); }
  // Returns the value of a header, or "". `name` must be in lower case.
  std::string header(const std::string& name) const;
  // Returns a decoded value of the query. Returns nullopt if it is missing or malformed.
  std::optional<std::string> parameter(std::string_view name) const;
};

struct Response {
  int status = 200;
  std::map<std::string, std::string> headers{};
  std::string body{};

  void set_content(std::string text, std::string type);
  // Returns the status line and the headers.
  std::string head(bool keep_alive) const;
};

// Returns nullopt unless `text` begins with a whole response that states its length.
std::optional<Response> parse_response(std::string_view text);

// Returns the percent-decoded text. Error::invalid means a bad escape or a NUL.
Result<std::string> percent_decode(std::string_view text);

// Reads one request from pieces of any size. Not thread-safe.
class RequestParser {
 public:
  enum class State : std::uint8_t { in_head, in_body, complete, malformed, too_large };
  static constexpr std::size_t kHeadBytes = 32 * 1024;
  static constexpr std::size_t kMaxHeaders = 1024;

  // What the Request gets. With `request_line` it has no body, no header but those that steer the
  // connection, and only the beginning of each text. So a client cannot make it large.
  enum class Keep : std::uint8_t { all, request_line };
  static constexpr std::size_t kKeptBytes = 30;
  static constexpr std::size_t kKeptTargetBytes = 512;  // a health check may name folders

  // Takes requests whose head has up to kHeadBytes, and whose body has up to `body_bytes`.
  explicit RequestParser(std::size_t body_bytes, Keep keep = Keep::all);
  RequestParser(const RequestParser&) = delete;
  RequestParser& operator=(const RequestParser&) = delete;

  // Requires wants_more(). Ignores what follows the end of the request.
  State feed(std::string_view piece);
  bool wants_more() const { return state_ == State::in_head || state_ == State::in_body; }
  Request& request() { return request_; }
  // Requires State::complete. True if the client wants to send another request, has not begun to,
  // and no proxy could disagree about where this one ends.
  bool may_keep_alive() const { return reusable_; }

 private:
  static const llhttp_settings_t& callbacks();
  llhttp_errno_t execute(std::string_view part);
  int keep_piece(std::string& text, const char* piece, std::size_t size) const;
  void check_line_ends(std::string_view part);

  const std::size_t body_bytes_;
  const Keep keep_;
  llhttp_t parser_{};
  State state_ = State::in_head;
  std::size_t fed_bytes_ = 0;
  bool reusable_ = true;
  bool has_target_ = false;  // llhttp has seen its end
  bool after_cr_ = false;    // the last byte was a carriage return
  Request request_;
  std::string name_, value_;  // of the header that is being read
};

}  // namespace syncline::http
