#include "node/server/web_page.h"

#include <fmt/format.h>
#include <sodium.h>

#include "node/server/http_reply.h"

namespace syncline {
namespace {

#include "web_page.inc"  // kPageHtml, kPageStyle, kPageScript

constexpr std::chrono::hours kTokenLifetime{12};
constexpr std::chrono::seconds kPageTimeout{30};
constexpr std::size_t kMaxTokens = 64, kMaxPageRequests = 16, kMaxShownBytes = 16 << 20;

// A token allows only what the page does. `invite` or `folder_add` would give away the machine, and
// restoring a picture "as" a script would give away the site. With `keep_both`, the node chooses
// the name. The page changes nothing without a plan that it has shown.
bool page_may_ask(const ControlRequest& request) {
  if (const auto* restore = std::get_if<ConflictRestoreRequest>(&request))
    return restore->as.empty() && (restore->dry_run || !restore->plan.empty());
  if (const auto* drop = std::get_if<ConflictDropRequest>(&request))
    return drop->dry_run || !drop->plan.empty();
  if (const auto* rewind = std::get_if<RewindRequest>(&request)) {
    using Action = RewindRequest::Action;
    const bool one_version = rewind->action == Action::restore && !rewind->version.empty();
    return (one_version || rewind->action == Action::reject || rewind->action == Action::rewind) &&
           rewind->as.empty() && !rewind->remove_new &&
           (rewind->dry_run || rewind->run != 0 || !rewind->plan.empty());
  }
  if (const auto* approve = std::get_if<ApproveRequest>(&request))
    return approve->dry_run || !approve->plan.empty();
  static constexpr std::string_view kAllowed[] = {"status",  "events",  "conflicts",
                                                  "history", "deleted", "explain"};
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
}

}  // namespace

WebPage::WebPage(ControlHandler& node, FileSource* files)
    : node_(node), files_(files), requests_(kMaxPageRequests) {}

UiReply WebPage::open(Address local) {
  Bytes noise(16, '\0');
  randombytes_buf(noise.data(), noise.size());
  if (local.is_wildcard()) local.host = local.host == "::" ? "::1" : "127.0.0.1";
  const auto expires = (std::chrono::system_clock::now() + kTokenLifetime).time_since_epoch();
  const std::lock_guard lock(mutex_);
  if (tokens_.size() == kMaxTokens) tokens_.pop_front();
  tokens_.push_back({to_hex(noise), std::chrono::steady_clock::now() + kTokenLifetime});
  // A browser sends the part after '#' to nobody, so the token gets into no log.
  return {fmt::format("http://{}/#token={}", local.text(), tokens_.back().secret),
          WallTime{static_cast<std::uint64_t>(expires / std::chrono::milliseconds(1))}};
}

bool WebPage::knows(std::string_view given) const {
  const std::lock_guard lock(mutex_);
  return std::ranges::any_of(tokens_, [&](const Token& token) {
    return std::chrono::steady_clock::now() < token.expires &&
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
  if (!files_ || !exchange.hold(requests_)) return http_reply_silent(exchange.response);
  const ConflictShowRequest show{exchange.request.parameter("id").value_or("")};
  exchange.ask_control(node_, show, kPageTimeout, [this, &exchange](const auto& reply) {
    if (!reply) return http_reply_silent(exchange.response);
    if (!*reply) return refuse_page_request(exchange.response, reply->error());
    send_side(exchange, std::get<ConflictShowReply>(**reply).conflict);
  });
}

void WebPage::send_side(HttpExchange& exchange, const ConflictEntry& conflict) {
  const bool loser = exchange.request.parameter("side") == "loser";
  exchange.read_disk([this, conflict, loser] { return read_side(conflict, loser); },
                     [&response = exchange.response](Result<Bytes> bytes) {
                       if (!bytes) return refuse_page_request(response, bytes.error());
                       response.headers["Cache-Control"] = "no-store";
                       response.set_content(*std::move(bytes), "application/octet-stream");
                     });
}

Result<Bytes> WebPage::read_side(const ConflictEntry& conflict, bool loser) {
  const ConflictSide& side = loser ? conflict.loser : conflict.winner;
  if (side.kind != Kind::file || side.size > kMaxShownBytes)
    return fail(Error::Code::refused, "only files of up to 16 MiB are shown");
  if (loser) return files_->read_kept(conflict.folder, side.hash, side.size);
  std::string path = conflict.path;
  const auto opened = files_->open(conflict.folder, path);
  if (!opened) return tl::unexpected(opened.error());
  Bytes bytes(side.size, '\0');
  const auto stat = (*opened)->stat();
  if (path != conflict.path || !stat || stat->fingerprint.size != side.size ||
      (*opened)->read_at(0, bytes).value_or(0) != side.size)
    return fail(Error::Code::busy, "the file has just changed; try again");
  return bytes;
}

}  // namespace syncline
