#include "cli/setup/lb/site.h"

#include <fmt/format.h>

#include <random>
#include <thread>

#include "cli/system.h"
#include "protocol/address.h"
#include "protocol/text/text.h"

namespace syncline {

Result<LbSite> lb_site_of(const std::string& url, const std::vector<std::string>& headers) {
  const auto bad = [&](const char* why) {
    return fail(Error::Code::invalid, fmt::format("{}: {}", printable(url), why));
  };
  const std::string_view scheme = url.starts_with("https://") ? "https://" : "http://";
  if (!url.starts_with(scheme)) return bad("expected http://HOST[:PORT]/PREFIX/ or https://...");
  const std::size_t slash = url.find('/', scheme.size());
  const std::string host = url.substr(scheme.size(), slash - scheme.size());
  if (!parse_address(host) && !parse_address(host + ":80"))
    return bad("HOST or HOST:PORT is missing after ://");
  std::string prefix = slash == std::string::npos ? "/" : url.substr(slash);
  if (prefix.find_first_of(" ?#\r\n") != std::string::npos)
    return bad(
        "the prefix must be a plain path; name a script that delivers uploads with --read-path "
        "'/download.php?file={name}'");
  if (!prefix.ends_with('/')) prefix += '/';
  LbSite site{std::string(scheme) + host, prefix};
  for (const std::string& header : headers) {
    const std::size_t colon = header.find(':');
    if (colon == 0 || colon == std::string::npos || printable(header) != header)
      return fail(Error::Code::invalid, "--header: expected 'NAME: VALUE'");
    site.headers.emplace(header.substr(0, colon), header.substr(colon + 1));
  }
  return site;
}

std::string LbSite::path_of(const std::string& pattern, const std::string& name) const {
  std::string path = pattern;
  if (const std::size_t at = path.find("{name}"); at != std::string::npos)
    path.replace(at, 6, name);
  return path.starts_with('/') ? path : prefix + path;
}

httplib::Client& LbSite::client() const {
  // An upload may wait for the other servers before it is answered.
  constexpr std::chrono::seconds kSiteTimeout{10};
  if (!*shared_client) {
    // cpp-httplib 0.11 finds no IPv6 address in a URL if that has one of the digits a to f.
    const std::string rest = origin.starts_with("http://[") ? origin.substr(origin.find('[')) : "";
    if (const auto ipv6 = parse_address(rest.ends_with(']') ? rest + ":80" : rest))
      shared_client->emplace(ipv6->host, ipv6->port);
    else
      shared_client->emplace(origin);
  }
  httplib::Client& made = **shared_client;
  made.set_tcp_nodelay(true);  // or each request after a TLS handshake waits for a delayed ACK
  made.set_connection_timeout(kSiteTimeout);
  made.set_read_timeout(kSiteTimeout);
  made.set_write_timeout(kSiteTimeout);
  made.set_keep_alive(false);
  const auto given = headers.find("User-Agent");
  const std::string agent = given == headers.end() ? "syncline-lb-check" : given->second;
  const std::string unique = fmt::format("{} {:08x}", agent, std::random_device{}());
  httplib::Headers sent = with_agent(unique).headers;
  // Many servers read only one Cookie header. Of two cookies with one name, nginx takes the first.
  const auto own = sent.extract("Cookie");
  std::string cookie = own ? own.mapped() + "; " : "";
  if (!cookies.empty()) cookie += cookies[std::random_device{}() % cookies.size()] + "; ";
  sent.emplace("Cookie", fmt::format("{}{}={:08x}", cookie, kLbKeyCookie, std::random_device{}()));
  made.set_default_headers(std::move(sent));
  return made;
}

LbSite LbSite::with_agent(const std::string& agent) const {
  LbSite site = *this;
  site.headers.erase("User-Agent");
  site.headers.emplace("User-Agent", agent);
  return site;
}

void say_step(const std::string& step) { fmt::print(stderr, "{}\n", printable(step)); }

bool poll_site(std::uint64_t timeout_ms, const std::function<bool()>& done) {
  using std::chrono::steady_clock;
  const auto until = steady_clock::now() + std::chrono::milliseconds(timeout_ms);
  // The pauses grow, so that a live site gets few requests.
  for (std::chrono::milliseconds pause{20};; pause += pause / 2) {
    const bool is_last = steady_clock::now() >= until;
    if (done()) return true;
    if (is_last || is_interrupted()) return false;
    std::this_thread::sleep_until(std::min(until, steady_clock::now() + pause));
  }
}

}  // namespace syncline
