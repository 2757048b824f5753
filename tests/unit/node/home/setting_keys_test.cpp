#include "node/home/setting_keys.h"

#include <gtest/gtest.h>

namespace syncline::setting_keys_cases {
namespace {

const SettingValues kDefaults = setting_values({}, {});

TEST(SettingKeys, EveryValueReadsBackAsItIsPrinted) {
  for (const SettingKey& key : setting_keys())
    EXPECT_EQ(with_setting(kDefaults, key, setting_text(kDefaults, key)), kDefaults) << key.name;
}

TEST(SettingKeys, AListIsTypedWithCommasAndReplacesTheOldOne) {
  const SettingKey key = find_setting_key("schedule").value();
  const std::string two = "08:00-18:00 5 MiB/s, 18:00-22:00 9 MiB/s";
  const SettingValues values = with_setting(kDefaults, key, two).value();
  EXPECT_EQ(values.bandwidth.rate_at(19 * 60), 9u << 20);
  EXPECT_EQ(setting_text(values, key), two);
  EXPECT_EQ(with_setting(values, key, ""), kDefaults);
}

TEST(SettingKeys, ADurationMayHaveAUnit) {
  const auto stored = [](const char* name, const char* text) {
    const SettingKey key = find_setting_key(name).value();
    const auto values = with_setting(kDefaults, key, text);
    return values ? setting_text(*values, key) : values.error().message;
  };
  EXPECT_EQ(stored("days", "30"), "30");
  EXPECT_EQ(stored("days", "2 weeks"), "14");
  EXPECT_EQ(stored("days", "12h"), "days: must be whole days");
  EXPECT_EQ(stored("days", "9999d"), "days: must be a number from 0 to 3650");
  EXPECT_EQ(stored("protect_after_seconds", "5m"), "300");
  EXPECT_EQ(stored("rescan_seconds", "1 hour"), "3600");
}

TEST(SettingKeys, TheHealthPortRefusesAnAddress) {
  const SettingKey key = find_setting_key("health_port").value();
  for (const char* text : {"closed", "open", "open+web:80", "open+web:65535"})
    EXPECT_EQ(setting_text(with_setting(kDefaults, key, text).value(), key), text);
  for (const char* text : {"", "true", "22", "0.0.0.0:22", "open+web:", "open+web:0",
                           "open+web:65536", "open+web:80x", "open+web:10.0.0.1:80"})
    EXPECT_FALSE(with_setting(kDefaults, key, text)) << text;
}

TEST(SettingKeys, TheHealthPortAcceptsAUrlButNoHeaderInjection) {
  const SettingKey key = find_setting_key("health_port").value();
  const auto with = [&](const std::string& url) {
    return with_setting(kDefaults, key, "open+web:" + url);
  };
  EXPECT_EQ(with("http://a.example").value().health_port,
            (HealthPortSetting{true, 80, "a.example", "/"}));
  EXPECT_EQ(with("http://[::1]:81/up?a=b:c").value().health_port,
            (HealthPortSetting{true, 81, "[::1]:81", "/up?a=b:c"}));
  for (const char* url :
       {"http://", "http:///up", "http://a:0/", "http://a:65536/", "http://u:p@a/", "http://a/b c",
        "http://a/\r\nCookie:x", "http://a/\xc3\xa4", "https://a/"})
    EXPECT_FALSE(with(url)) << url;
  EXPECT_FALSE(with("http://a/" + std::string(1024, 'x')));
}

TEST(SettingKeys, PerServerSettingsAreRefused) {
  for (const char* name :
       {"path", "mode", "durability", "name", "listen", "http", "advertise", "discover", "key_file",
        "ephemeral", "bootstrap", "hook", "command", "seconds_behind"})
    EXPECT_EQ(find_setting_key(name).error().message,
              std::string(name) +
                  " is a setting of a single server; set it in that server's config.toml");
}

}  // namespace
}  // namespace syncline::setting_keys_cases
