#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "node/home/setting_field.h"
#include "protocol/address.h"

namespace syncline {
namespace {

constexpr std::string_view kOpenWithWebServer = "open+web:";
constexpr std::string_view kOpenWithPage = "open+web:http://";
constexpr std::size_t kMaxHealthUrlBytes = 1024;

// `url` is HOST[:PORT][/PATH]. Both parts go into a request as they are.
Problem parse_health_url(std::string_view url, HealthPortSetting& setting) {
  if (url.size() > kMaxHealthUrlBytes)
    return fmt::format("the URL is longer than {} characters", kMaxHealthUrlBytes);
  if (std::ranges::any_of(url, [](char c) { return c <= ' ' || c > '~' || c == '#'; }))
    return "write blanks, # and other special characters of the URL with %, as in %20";
  const std::string host(url.substr(0, url.find('/')));
  const bool has_port = host.find(':') != std::string::npos && !host.ends_with(']');
  const auto address = parse_address(has_port ? host : host + ":80");
  if (!address || address->port == 0)
    return "the URL needs your site's host name, as in http://www.example.com:8080/";
  const std::string path(url.substr(host.size()));
  setting = {true, address->port, host, path.empty() ? "/" : path};
  return std::nullopt;
}

Problem parse_health_port(const std::string& text, HealthPortSetting& into) {
  if (text.starts_with(kOpenWithPage))
    return parse_health_url(text.substr(kOpenWithPage.size()), into);
  if (text.starts_with("open+web:https:"))
    return "Syncline asks the local web server without TLS, so write http:// and its plain HTTP "
           "port; if it has none, use \"open+web:443\"";
  HealthPortSetting setting{.is_open = text != "closed"};
  if (text.starts_with(kOpenWithWebServer))
    std::from_chars(text.data() + kOpenWithWebServer.size(), text.data() + text.size(),
                    setting.web_port);
  if (setting.text() != text)
    return "must be \"closed\", \"open\", \"open+web:80\" with the port of your web server, or "
           "\"open+web:http://www.example.com/\" with a page of your site";
  into = setting;
  return std::nullopt;
}

Problem parse_health_page(const std::string& text, HealthPortSetting& into) {
  constexpr std::string_view kScheme = "http://";
  if (text.starts_with(kScheme)) return parse_health_url(text.substr(kScheme.size()), into);
  if (text.starts_with("https:"))
    return "Syncline asks the local web server without TLS, so write http:// and its plain HTTP "
           "port";
  return "must be a page of the folder's site, such as \"http://www.example.com/up.php\"";
}

}  // namespace

HealthPortSetting checking_page(const std::string& health_page) {
  HealthPortSetting setting;
  return parse_health_page(health_page, setting) ? HealthPortSetting{} : setting;
}

std::string HealthPortSetting::text() const {
  if (!web_path.empty()) return fmt::format("{}{}{}", kOpenWithPage, web_host, web_path);
  if (web_port != 0) return fmt::format("{}{}", kOpenWithWebServer, web_port);
  return is_open ? "open" : "closed";
}

SettingField health_port_field(HealthPortSetting& member) {
  return {[&member] { return SettingValue{member.text()}; },
          [&member](const SettingValue& value) {
            const auto* text = value.as<std::string>();
            return parse_health_port(text ? *text : "", member);
          }};
}

SettingField health_page_field(std::string& member) {
  return {[&member] { return SettingValue{member}; },
          [&member](const SettingValue& value) -> Problem {
            const auto* text = value.as<std::string>();
            HealthPortSetting unused;
            if (!text || !text->empty()) {
              if (Problem problem = parse_health_page(text ? *text : "", unused)) return problem;
            }
            member = *text;
            return std::nullopt;
          }};
}

}  // namespace syncline
