// Text from users, applications and HTTP clients.
#include <sodium.h>

#include "node/server/http_barrier.h"
#include "node/server/http_message.h"
#include "protocol/address.h"
#include "protocol/codec.h"
#include "protocol/control/control.h"
#include "protocol/control/purge_messages.h"
#include "protocol/control/report.h"
#include "protocol/ignore.h"
#include "protocol/token.h"
#include "tests/fuzz/targets.h"

namespace syncline::fuzz {
namespace {

bool run_control(BytesView input) {
  require(printable(input).find('\n') == Bytes::npos, "printable text is one line");
  if (const auto report = decode_report(input)) {
    require(decode_report(encode_report(*report)) == report, "a report survives the wire");
    return true;
  }
  if (const auto message = decode_explain_message(input)) {
    require(decode_explain_message(encode_explain_message(*message)) == message,
            "an explanation survives the wire");
    return true;
  }
  if (const auto message = decode_purge_message(input)) {
    require(decode_purge_message(encode_purge_message(*message)) == message,
            "a message about a purge survives the wire");
    return true;
  }
  return decode_request(input) || parse_wait(input) || decode_reply<StatusReply>(input) ||
         decode_reply<ConflictsReply>(input) || parse_iso8601(input);
}

Seeds control_seeds() {
  StatusReply status;
  status.peers.emplace_back();
  status.folders.emplace_back();
  ConflictsReply conflicts;
  conflicts.conflicts.emplace_back();
  return {R"({"request":"evict","node":"web2"})",
          R"({"request":"invite","uses":3,"ttl_ms":1000})",
          R"({"path":"a.jpg","nodes":2,"durable":true,"timeout_ms":2000})",
          "2026-01-31T19:00:00.000Z",
          encode_report(
              {"stopped", "why", "1.0", {1, 2}, 3, {4, 5, 6}, 7, {{"f", "p", "x", {8}}}, {{9, 1}}}),
          encode_explain_message(ExplainQuery{1, 1, "d/f"}),
          encode_explain_message(ExplainAnswer{1, {PathReason::transfer, "5 % done", {2}}}),
          encode_purge_message(PurgeQuery{1, "d/f", {2}}),
          encode_purge_message(PurgeQuery{1, "d/f", {2}, "/d/f*"}),
          encode_purge_message(PurgeAnswer{{2}, {Remainder::What::unapplied, "d/f"}}),
          encode_purge_message(PurgeAnswer{{2}, {Remainder::What::unfinished, "", 1000}}),
          encode_reply(ControlReply(status)),
          encode_reply(ControlReply(conflicts))};
}

// The first line is a path, the other lines are rules.
bool run_ignore(BytesView input) {
  const BytesView path = input.substr(0, input.find('\n'));
  const IgnoreRules rules = IgnoreRules::parse(input.substr(path.size()));
  if (!is_canonical_path(path)) return false;
  const bool ignored = rules.ignores(path, false) || rules.ignores(path, true);
  require(rules.ignores_either(path) == ignored, "both ways to ask agree");
  return ignored;
}

Seeds ignore_seeds() {
  return {"cache/a/x.tmp\n/cache/\n+ keep.tmp\n*.tmp\n", "a/x/y/b12\na/**/b*[!a-z]?\n",
          "q/x/1\n[[:digit:]]x\\*\n!\n**/x/***\n"};
}

// Adds the checksum and the base64 form, which a fuzzer would not find.
std::string as_token(Bytes body) {
  Bytes hash(16, '\0');
  crypto_generichash(raw(hash), hash.size(), raw(body), body.size(), nullptr, 0);
  body += hash.substr(0, 4);
  std::string text(2 * body.size() + 4, '\0');
  return std::string("syncline-") + sodium_bin2base64(text.data(), text.size(), raw(body),
                                                      body.size(),
                                                      sodium_base64_VARIANT_URLSAFE_NO_PADDING);
}

bool run_token(BytesView input) {
  return round_trips(input, parse_token, token_text) ||
         round_trips(as_token(Bytes(input)), parse_token, token_text) ||
         round_trips(input, parse_address, [](const Address& address) { return address.text(); });
}

Seeds token_seeds() {
  Writer body;  // see MEMBERSHIP.md, "Keys"
  body.u8(2), body.raw(Bytes(16 + 32 + 32, 'k')), body.u64(5), body.varint(1),
      body.bytes("web1.example:7440");
  Writer key;
  key.u8(2), key.raw(Bytes(16 + 32 + 32, 'k')), key.u64(0), key.raw(Bytes(64, 's')),
      key.bytes("up");
  return {body.data(), key.data(), as_token(body.data()), "[2001:db8::1]:7440", "192.0.2.1:1"};
}

// The input is what a client sends. It arrives in two pieces.
bool run_http(BytesView input) {
  constexpr std::size_t kBodyBytes = 100;
  http::RequestParser parser(kBodyBytes);
  auto state = parser.feed(input.substr(0, input.size() / 2));
  if (parser.wants_more()) state = parser.feed(input.substr(input.size() / 2));
  if (state != http::RequestParser::State::complete) return false;
  const http::Request& request = parser.request();
  require(request.body.size() <= kBodyBytes, "a body keeps its limit");
  for (const std::string& text :
       {http::percent_decode(request.path()).value_or(""), request.parameter("path").value_or("")})
    require(text.find('\0') == Bytes::npos, "a path holds no NUL");
  const Visit visit = visit_of(request);
  const std::string told = request.header("syncline-method") + request.header("syncline-request");
  require(visit.kind == Visit::Kind::read || !told.empty(), "only a method makes a visit a write");
  if (!parser.may_keep_alive()) return true;
  require(!request.headers.contains("transfer-encoding"), "a chunked request is the last one");
  http::RequestParser again(kBodyBytes);
  const bool complete = again.feed(Bytes(input) + "G") == http::RequestParser::State::complete;
  require(!complete || !again.may_keep_alive(), "a pipelined request ends the connection");
  return true;
}

Seeds http_seeds() {
  return {"GET /v1/fetch/a%20b?x=1&path=c+%2F HTTP/1.1\r\nHost: localhost\r\n\r\n",
          "GET /v1/barrier?long=1 HTTP/1.1\r\nSyncline-Client: 192.0.2.7, ::1\r\n"
          "Syncline-Agent: curl\r\nSyncline-Method: PUT\r\nSyncline-Type: multipart/mixed\r\n"
          "Syncline-Length: 65536\r\n\r\n",
          "POST /v1/handover HTTP/1.1\r\nContent-Length: 0\r\n\r\n",
          "POST /v1/wait HTTP/1.0\r\nContent-Length: 2\r\n\r\n{}",
          "POST /v1/wait HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n"};
}

}  // namespace

std::vector<Target> parser_targets() {
  return {{"control", run_control, control_seeds},
          {"ignore", run_ignore, ignore_seeds},
          {"token", run_token, token_seeds},
          {"http", run_http, http_seeds}};
}

}  // namespace syncline::fuzz
