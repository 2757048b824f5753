#include "node/server/http_message.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "protocol/check.h"
#include "protocol/ids.h"
#include "protocol/text/ascii.h"

namespace syncline::http {

std::string_view Request::path() const {
  return std::string_view(target).substr(0, target.find_first_of("?#"));
}

std::string Request::header(const std::string& name) const {
  const auto found = headers.find(name);
  return found == headers.end() ? "" : found->second;
}

std::optional<std::string> Request::parameter(std::string_view name) const {
  std::string_view query = std::string_view(target).substr(0, target.find('#'));
  query.remove_prefix(path().size());
  while (!query.empty()) {
    query.remove_prefix(1);  // '?' or '&'
    const std::string_view pair = query.substr(0, query.find('&'));
    query.remove_prefix(pair.size());
    if (!pair.starts_with(name) || !pair.substr(name.size()).starts_with('=')) continue;
    std::string value(pair.substr(name.size() + 1));
    std::ranges::replace(value, '+', ' ');
    auto decoded = percent_decode(value);
    return decoded ? std::optional(*std::move(decoded)) : std::nullopt;
  }
  return std::nullopt;
}

void Response::set_content(std::string text, std::string type) {
  body = std::move(text);
  headers["Content-Type"] = std::move(type);
}

static std::string_view reason_phrase(int status) {
  static const std::map<int, std::string_view> phrases{{200, "OK"},
                                                       {202, "Accepted"},
                                                       {204, "No Content"},
                                                       {400, "Bad Request"},
                                                       {401, "Unauthorized"},
                                                       {403, "Forbidden"},
                                                       {404, "Not Found"},
                                                       {409, "Conflict"},
                                                       {413, "Content Too Large"},
                                                       {500, "Internal Server Error"},
                                                       {503, "Service Unavailable"},
                                                       {504, "Gateway Timeout"}};
  return phrases.contains(status) ? phrases.at(status) : "";
}

std::string Response::head(bool keep_alive) const {
  fmt::memory_buffer text;
  const auto out = std::back_inserter(text);
  fmt::format_to(out, "HTTP/1.1 {} {}\r\nConnection: {}\r\n", status, reason_phrase(status),
                 keep_alive ? "keep-alive" : "close");
  if (status != 204) fmt::format_to(out, "Content-Length: {}\r\n", body.size());
  for (const auto& [name, value] : headers) fmt::format_to(out, "{}: {}\r\n", name, value);
  fmt::format_to(out, "\r\n");
  return fmt::to_string(text);
}

Result<std::string> percent_decode(std::string_view text) {
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    char c = text[i];
    if (c == '%') {
      const auto byte = from_hex(text.substr(i + 1, 2));
      if (!byte || byte->size() != 1)
        return fail(Error::Code::invalid, "a % is not followed by two hexadecimal digits");
      c = byte->front();
      i += 2;
    }
    if (c == '\0') return fail(Error::Code::invalid, "the text has a NUL in it");
    out += c;
  }
  return out;
}

static RequestParser& owner_of(llhttp_t* parser) {
  return *static_cast<RequestParser*>(parser->data);
}

static int append_piece(std::string& text, const char* piece, std::size_t size) {
  text.append(piece, size);
  return HPE_OK;
}

std::optional<Response> parse_response(std::string_view text) {
  struct Parts {
    Response response;
    std::string name;  // of the header that is being read
    static Parts& of(llhttp_t* parser) { return *static_cast<Parts*>(parser->data); }
  } parts;
  llhttp_settings_t settings;
  llhttp_settings_init(&settings);
  // The text is in one piece, so each name and value is.
  settings.on_header_field = [](llhttp_t* p, const char* at, std::size_t size) {
    Parts::of(p).name.clear();
    return append_piece(Parts::of(p).name, at, size);
  };
  settings.on_header_value = [](llhttp_t* p, const char* at, std::size_t size) {
    return append_piece(Parts::of(p).response.headers[Parts::of(p).name], at, size);
  };
  settings.on_body = [](llhttp_t* p, const char* at, std::size_t size) {
    return append_piece(Parts::of(p).response.body, at, size);
  };
  settings.on_message_complete = [](llhttp_t* p) -> int {
    Parts::of(p).response.status = p->status_code;
    return HPE_PAUSED;
  };
  llhttp_t parser;
  llhttp_init(&parser, HTTP_RESPONSE, &settings);
  parser.data = &parts;
  if (llhttp_execute(&parser, text.data(), text.size()) != HPE_PAUSED) return std::nullopt;
  return std::move(parts.response);
}

const llhttp_settings_t& RequestParser::callbacks() {
  static const llhttp_settings_t settings = [] {
    llhttp_settings_t s;
    llhttp_settings_init(&s);
    s.on_url = [](llhttp_t* p, const char* at, std::size_t size) {
      return owner_of(p).keep_piece(owner_of(p).request_.target, at, size);
    };
    s.on_url_complete = [](llhttp_t* p) -> int {
      owner_of(p).has_target_ = true;
      return HPE_OK;
    };
    s.on_header_field = [](llhttp_t* p, const char* at, std::size_t size) {
      return owner_of(p).keep_piece(owner_of(p).name_, at, size);
    };
    s.on_header_value = [](llhttp_t* p, const char* at, std::size_t size) {
      return owner_of(p).keep_piece(owner_of(p).value_, at, size);
    };
    s.on_header_value_complete = [](llhttp_t* p) -> int {
      RequestParser& self = owner_of(p);
      self.value_.erase(self.value_.find_last_not_of(" \t") + 1);
      std::string name = ascii_lower(std::exchange(self.name_, {}));
      std::string value = std::exchange(self.value_, {});
      if (self.keep_ == Keep::all || name == "expect" || name == "transfer-encoding")
        self.request_.headers.emplace(std::move(name), std::move(value));
      if (self.request_.headers.size() > kMaxHeaders) return HPE_USER;
      return HPE_OK;
    };
    s.on_headers_complete = [](llhttp_t* p) -> int {
      owner_of(p).request_.method = llhttp_method_name(static_cast<llhttp_method_t>(p->method));
      owner_of(p).state_ = State::in_body;
      return HPE_OK;
    };
    s.on_body = [](llhttp_t* p, const char* at, std::size_t size) -> int {
      if (owner_of(p).keep_ != Keep::all) return HPE_OK;
      return append_piece(owner_of(p).request_.body, at, size);
    };
    s.on_message_complete = [](llhttp_t* p) -> int {
      RequestParser& self = owner_of(p);
      self.state_ = State::complete;
      // Parsers differ most about chunks and upgrades, and no hook sends either.
      // llhttp's own flag misses an empty Transfer-Encoding.
      const bool has_encoding = (p->flags & F_TRANSFER_ENCODING) != 0 ||
                                self.request_.headers.contains("transfer-encoding");
      if (!llhttp_should_keep_alive(p) || p->upgrade || has_encoding) self.reusable_ = false;
      return HPE_PAUSED;
    };
    return s;
  }();
  return settings;
}

int RequestParser::keep_piece(std::string& text, const char* piece, std::size_t size) const {
  const std::size_t kept = &text == &request_.target ? kKeptTargetBytes : kKeptBytes;
  return append_piece(text, piece, keep_ == Keep::all ? size : std::min(size, kept - text.size()));
}

RequestParser::RequestParser(std::size_t body_bytes, Keep keep)
    : body_bytes_(body_bytes), keep_(keep) {
  llhttp_init(&parser_, HTTP_REQUEST, &callbacks());
  parser_.data = this;
}

// nginx passes on a target in raw UTF-8, which llhttp 9 refuses. So such bytes go around it.
llhttp_errno_t RequestParser::execute(std::string_view part) {
  const auto is_ascii = [](char c) { return static_cast<unsigned char>(c) < 0x80; };
  while (!has_target_) {
    const auto size =
        static_cast<std::size_t>(std::ranges::find_if_not(part, is_ascii) - part.begin());
    if (size == part.size()) break;
    if (const auto error = llhttp_execute(&parser_, part.data(), size)) return error;
    part.remove_prefix(size);
    if (has_target_ || request_.target.empty()) break;
    keep_piece(request_.target, part.data(), 1);
    part.remove_prefix(1);
  }
  return llhttp_execute(&parser_, part.data(), part.size());
}

// llhttp takes a lone CR or LF for the end of a line, where a proxy may not.
void RequestParser::check_line_ends(std::string_view part) {
  for (const char c : part) {
    if (after_cr_ != (c == '\n')) reusable_ = false;
    after_cr_ = c == '\r';
  }
}

// A body that is a little too long is read to its end. Else the reset of the connection could
// destroy the answer that says so.
RequestParser::State RequestParser::feed(std::string_view piece) {
  CHECK(wants_more());
  while (wants_more() && !piece.empty()) {
    const auto limit = [&] { return kHeadBytes + (state_ == State::in_body ? body_bytes_ : 0); };
    const std::string_view part = piece.substr(0, limit() - fed_bytes_);
    piece.remove_prefix(part.size());
    fed_bytes_ += part.size();
    const llhttp_errno_t error = execute(part);
    check_line_ends(part);
    if (state_ == State::complete) {
      if (!piece.empty() || llhttp_get_error_pos(&parser_) != part.data() + part.size())
        reusable_ = false;
      if (request_.body.size() > body_bytes_) state_ = State::too_large;
    } else if (error != HPE_OK) {
      state_ = State::malformed;
    } else if (fed_bytes_ == limit()) {
      state_ = State::too_large;
    }
  }
  return state_;
}

}  // namespace syncline::http
