#include "node/server/http_message.h"

#include <gtest/gtest.h>

namespace syncline::http::http_message_cases {
namespace {

using State = RequestParser::State;
constexpr std::size_t kBodyBytes = 100;

State parse(const std::string& text) { return RequestParser(kBodyBytes).feed(text); }

TEST(HttpMessage, PercentEncodingIsDecodedOnlyOnce) {
  EXPECT_EQ(*percent_decode("a%20b/%C3%A4+c.jpg"), "a b/\xC3\xA4+c.jpg");
  EXPECT_EQ(*percent_decode("%252e%252e"), "%2e%2e");
  EXPECT_EQ(*percent_decode("%2e%2E%2f"), "../");
  for (const char* bad : {"%", "a%2", "%zz", "%u0041", "a%00b", "% 1"})
    EXPECT_FALSE(percent_decode(bad)) << bad;
}

TEST(HttpMessage, ATargetHasAPathAndParameters) {
  Request request;
  request.target = "/a%20b?ab=1&a=x+y%2B&&empty=&bad=%&a=again#c=3";
  EXPECT_EQ(request.path(), "/a%20b");
  EXPECT_EQ(request.parameter("a"), "x y+");
  EXPECT_EQ(request.parameter("empty"), "");
  for (const char* name : {"b", "bad", "c"}) EXPECT_FALSE(request.parameter(name)) << name;
}

TEST(HttpMessage, ARequestMayComeInAnyPieces) {
  const std::string text =
      "POST /\xC3\xA4?x HTTP/1.1\r\nEmpty:\r\nHOST: a\r\nhost: b\r\nTransfer-Encoding: "
      "chunked\r\n\r\n"
      "2\r\nab\r\n1\r\nc\r\n0\r\n\r\nGET /next HTTP/1.1\r\n\r\n";
  for (const std::size_t size : {std::size_t{1}, std::size_t{7}, text.size()}) {
    RequestParser parser(kBodyBytes);
    State state = State::in_head;
    for (std::size_t at = 0; parser.wants_more(); at += size)
      state = parser.feed(text.substr(at, size));
    ASSERT_EQ(state, State::complete) << size;
    const Request& request = parser.request();
    EXPECT_EQ(request.method + " " + request.target + " " + request.body, "POST /\xC3\xA4?x abc");
    EXPECT_EQ(request.header("host"), "a");
    EXPECT_TRUE(request.headers.contains("empty"));
  }
}

TEST(HttpMessage, OnlyARequestWithAnUnambiguousEndKeepsItsConnection) {
  const auto keeps = [](std::string_view text, std::size_t piece) {
    RequestParser parser(kBodyBytes);
    State state = State::in_head;
    for (std::size_t at = 0; at < text.size() && parser.wants_more(); at += piece)
      state = parser.feed(text.substr(at, piece));
    return state == State::complete && parser.may_keep_alive();
  };
  for (const char* good :
       {"GET / HTTP/1.1\r\n\r\n", "GET / HTTP/1.0\r\nConnection: Keep-Alive\r\n\r\n",
        "POST / HTTP/1.1\r\nContent-Length: 2\r\n\r\n{}"})
    EXPECT_TRUE(keeps(good, 1) && keeps(good, 1000)) << good;
  for (const char* bad :
       {"GET / HTTP/1.0\r\n\r\n", "GET / HTTP/1.1\r\nConnection: close\r\n\r\n",
        "GET / HTTP/1.1\r\n\r\nG", "GET / HTTP/1.1\nA: b\n\n", "CONNECT a:1 HTTP/1.1\r\n\r\n",
        "GET / HTTP/1.1\r\nA: b\rXContent-Length: 1\r\n\r\nG",
        "GET / HTTP/1.1\r\nContent-Length : 1\r\n\r\n",
        "GET / HTTP/1.1\r\nConnection: upgrade\r\nUpgrade: h2c\r\n\r\n",
        "GET / HTTP/1.1\r\nTransfer-Encoding: \r\n\r\n",
        "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
        "POST / HTTP/1.1\r\nContent-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n"})
    EXPECT_FALSE(keeps(bad, 1000)) << bad;
}

TEST(HttpMessage, MalformedAndLongRequestsAreRefused) {
  for (const char* bad : {"nonsense\r\n\r\n", "GET /a b HTTP/1.1\r\n\r\n",
                          "POST / HTTP/1.1\r\nContent-Length: -1\r\n\r\n",
                          "POST / HTTP/1.1\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n"})
    EXPECT_EQ(parse(bad), State::malformed) << bad;
  const auto post = [](std::size_t size) {
    return parse("POST / HTTP/1.1\r\nContent-Length: " + std::to_string(size) + "\r\n\r\n" +
                 std::string(size, 'x'));
  };
  EXPECT_EQ(post(kBodyBytes), State::complete);
  EXPECT_EQ(post(kBodyBytes + 1), State::too_large);
  EXPECT_EQ(post(1 << 20), State::too_large);
  EXPECT_EQ(parse("GET /" + std::string(RequestParser::kHeadBytes, 'a') + " HTTP/1.1\r\n\r\n"),
            State::too_large);
}

}  // namespace
}  // namespace syncline::http::http_message_cases
