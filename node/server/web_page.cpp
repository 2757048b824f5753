#include "node/server/web_page.h"

#include <fmt/format.h>
#include <sodium.h>

#include <charconv>

#include "node/server/http_reply.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

#include "web_page.inc"  // kPageHtml, kPageStyle, kPageScript

constexpr std::chrono::hours kTokenLifetime{12};
constexpr std::chrono::seconds kPageTimeout{30};
constexpr std::size_t kMaxTokens = 64, kMaxPageRequests = 16;
constexpr std::uint64_t kMaxPagePieceBytes = 4 << 20;

// A token allows only what the page does. `invite` or `folder_add` would give away the machine, and
// restoring a picture "as" a script would give away the site. With `keep_both`, the node chooses
// the name. The page changes nothing without a plan that it has shown.
bool page_may_ask(const ControlRequest& request) {
  if (const auto* restore = std::get_if<ConflictRestoreRequest>(&request))
    return restore->check || (restore->as.empty() && (restore->dry_run || !restore->plan.empty()));
  if (const auto* drop = std::get_if<ConflictDropRequest>(&request))
    return drop->dry_run || !drop->plan.empty();
  if (const auto* rewind = std::get_if<RewindRequest>(&request)) {
    using Action = RewindRequest::Action;
    return (rewind->action != Action::restore || !rewind->version.empty()) && rewind->as.empty() &&
           !rewind->remove_new && (rewind->dry_run || rewind->run != 0 || !rewind->plan.empty());
  }
  if (const auto* approve = std::get_if<ApproveRequest>(&request))
    return approve->dry_run || !approve->plan.empty();
  static constexpr std::string_view kAllowed[] = {
      "status", "events", "conflicts", "diff", "history", "deleted", "explain", "locate", "wait"};
  return std::ranges::count(kAllowed, request_name(request)) > 0;
}

std::string csp_hash(std::string_view text) {
  unsigned char hash[crypto_hash_sha256_BYTES];
  crypto_hash_sha256(hash, reinterpret_cast<const unsigned char*>(text.data()), text.size());
  char base64[2 * sizeof hash];
  return fmt::format("'sha256-{}'", sodium_bin2base64(base64, sizeof base64, hash, sizeof hash,
                                                      sodium_base64_VARIANT_ORIGINAL));
}

void refuse_page_request(http::Response& response, const Error& why) {
  http_reply_error(response, http_status_of(why.code), why.code, why.message);
  // The error's text may lead up to a time, which the page adds in the browser's zone.
  response.set_content(encode_reply(std::unexpected(why)) + "\n", "application/json");
}

std::unexpected<Error> page_file_has_changed() {
  return fail(Error::Code::busy, "the file has just changed; try again");
}

// Returns nullopt if the parameter is there, but is no number.
std::optional<std::uint64_t> page_query_number(const http::Request& request, const char* name,
                                               std::uint64_t otherwise) {
  const auto text = request.parameter(name);
  if (!text) return otherwise;
  std::uint64_t number = 0;
  const char* last = text->data() + text->size();
  const auto [end, error] = std::from_chars(text->data(), last, number);
  return error == std::errc{} && end == last ? std::optional(number) : std::nullopt;
}

}  // namespace

WebPage::WebPage(ControlHandler& node, FileSource* files)
    : node_(node), files_(files), requests_(kMaxPageRequests) {}

UiReply WebPage::open(Address local) {
  Bytes noise(16, '\0');
  randombytes_buf(noise.data(), noise.size());
  if (local.is_wildcard()) local.host = local.host == "::" ? "::1" : "127.0.0.1";
  const auto expires = std::chrono::system_clock::now() + kTokenLifetime;
  const std::lock_guard lock(mutex_);
  if (tokens_.size() == kMaxTokens) tokens_.pop_front();
  tokens_.push_back({to_hex(noise), std::chrono::steady_clock::now() + kTokenLifetime, expires});
  // A browser sends the part after '#' to nobody, so the token gets into no log.
  return {fmt::format("http://{}/#token={}", local.text(), tokens_.back().secret),
          WallTime{static_cast<std::uint64_t>(expires.time_since_epoch() /
                                              std::chrono::milliseconds(1))}};
}

bool WebPage::knows(std::string_view given) const {
  const std::lock_guard lock(mutex_);
  return std::ranges::any_of(tokens_, [&](const Token& token) {
    return std::chrono::steady_clock::now() < token.expires &&
           std::chrono::system_clock::now() < token.expires_by_wall &&
           given.size() == token.secret.size() &&
           sodium_memcmp(given.data(), token.secret.data(), given.size()) == 0;
  });
}

// The policy names the script by its hash.
void WebPage::send_page(http::Response& response) {
  static const std::string policy = fmt::format(
      "default-src 'none'; script-src {}; style-src {}; img-src data:; connect-src 'self'; "
      "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
      "require-trusted-types-for 'script'",
      csp_hash(kPageScript), csp_hash(kPageStyle));
  response.headers["Content-Security-Policy"] = policy;
  response.headers["Cache-Control"] = "no-store";
  response.set_content(fmt::format(fmt::runtime(kPageHtml), fmt::arg("style", kPageStyle),
                                   fmt::arg("script", kPageScript)),
                       "text/html; charset=utf-8");
}

void WebPage::ask(HttpExchange& exchange) {
  http::Response& response = exchange.response;
  const auto question = decode_request(exchange.request.body);
  if (!question) return refuse_page_request(response, question.error());
  if (!page_may_ask(*question))
    return refuse_page_request(response, {Error::Code::refused, "use the command line for this"});
  if (!exchange.hold(requests_)) return http_reply_silent(response);
  exchange.ask_control(node_, *question, kPageTimeout, [&response](const auto& reply) {
    if (!reply) return http_reply_silent(response);
    if (!*reply) return refuse_page_request(response, reply->error());
    response.set_content(encode_reply(*reply), "application/json");
  });
}

void WebPage::send_conflict_side(HttpExchange& exchange) {
  const http::Request& request = exchange.request;
  const auto find = [&request](const ControlReply& reply) -> Result<Contents> {
    const ConflictEntry& conflict = std::get<ConflictShowReply>(reply).conflict;
    const bool is_live = request.parameter("side") != "loser";
    const ConflictSide& side = is_live ? conflict.winner : conflict.loser;
    const std::string hash = to_hex(side.hash);
    if (request.parameter("hash").value_or(hash) != hash) return page_file_has_changed();
    return Contents{conflict.folder, conflict.path, side.kind, side.hash, side.size, is_live};
  };
  send_contents(exchange, ConflictShowRequest{request.parameter("id").value_or("")}, find);
}

void WebPage::send_version(HttpExchange& exchange) {
  const auto text = [&](const char* name) { return exchange.request.parameter(name).value_or(""); };
  const auto find = [id = text("id")](const ControlReply& reply) -> Result<Contents> {
    const auto& history = std::get<HistoryReply>(reply);
    const auto found = std::ranges::find(history.versions, id, &VersionEntry::id);
    if (found == history.versions.end())
      return fail(Error::Code::not_found, "no server has this version any more");
    return Contents{history.folder, history.path, found->kind,
                    found->hash,    found->size,  found->live};
  };
  const HistoryRequest question{text("folder"), text("path")};
  if (question.folder.size() > limits::name_bytes ||
      question.path.size() > limits::control_path_bytes)
    return refuse_page_request(exchange.response, {Error::Code::invalid, "the path is too long"});
  send_contents(exchange, question, find);
}

void WebPage::send_contents(HttpExchange& exchange, ControlRequest question, FindContents find) {
  if (!files_ || !exchange.hold(requests_)) return http_reply_silent(exchange.response);
  auto on_reply = [this, &exchange, find = std::move(find)](const auto& reply) {
    if (!reply) return http_reply_silent(exchange.response);
    if (!*reply) return refuse_page_request(exchange.response, reply->error());
    const Result<Contents> contents = find(**reply);
    if (!contents) return refuse_page_request(exchange.response, contents.error());
    send_piece(exchange, *contents);
  };
  exchange.ask_control(node_, std::move(question), kPageTimeout, std::move(on_reply));
}

void WebPage::send_piece(HttpExchange& exchange, const Contents& contents) {
  http::Response& response = exchange.response;
  if (contents.kind != Kind::file)
    return refuse_page_request(response, {Error::Code::invalid, "this version is not a file"});
  const auto offset = page_query_number(exchange.request, "offset", 0);
  const auto wanted = page_query_number(exchange.request, "length", kMaxPagePieceBytes);
  if (!offset || !wanted || *offset > contents.size)
    return refuse_page_request(
        response, {Error::Code::invalid, "offset and length must be numbers within the file"});
  const auto length =
      static_cast<std::size_t>(std::min({*wanted, kMaxPagePieceBytes, contents.size - *offset}));
  exchange.read_disk(
      [this, contents, at = *offset, length] { return read_piece(contents, at, length); },
      [&response](Result<Bytes> bytes) {
        if (!bytes) return refuse_page_request(response, bytes.error());
        response.headers["Cache-Control"] = "no-store";
        response.headers["Content-Disposition"] = "attachment";
        response.set_content(*std::move(bytes), "application/octet-stream");
      });
}

Result<Bytes> WebPage::read_piece(const Contents& contents, std::uint64_t offset,
                                  std::size_t length) {
  if (!contents.is_live) return files_->read_kept(contents.folder, contents.hash, offset, length);
  std::string path = contents.path;
  const auto opened = files_->open(contents.folder, path);
  if (!opened) return std::unexpected(opened.error());
  Bytes bytes(length, '\0');
  const auto stat = (*opened)->stat();
  if (path != contents.path || !stat || stat->fingerprint.size != contents.size ||
      (*opened)->read_at(offset, bytes).value_or(0) != length)
    return page_file_has_changed();
  return bytes;
}

}  // namespace syncline
