#include "node/home/setting_table.h"

#include <gtest/gtest.h>

#include <cctype>

#include "node/home/setting_keys.h"

namespace syncline::setting_table_cases {
namespace {

// Every setting must accept one of these that is not its default.
constexpr const char* kSamples[] = {"true",         "false",
                                    "42",           "strict",
                                    "send-only",    "number",
                                    "hold",         "debug",
                                    "open+web:80",  "http://www.example.com/up",
                                    "/srv/a \"b\"", "192.0.2.7:9000",
                                    "20 MiB/s",     "08:00-18:00 5 MiB/s, 18:00-22:00 9 MiB/s",
                                    "arrived, lost"};

Config plain_config() {
  Config config;
  config.name = "web1";
  config.hook.user = "www-data";
  config.folders["up"].path = "/srv/uploads";
  return config;
}

Settings rows_of(Config& config) {
  Settings rows = server_settings(config);
  for (const Setting& row : folder_settings(config.folders.at("up"))) rows.push_back(row);
  return rows;
}

std::map<std::string_view, std::string> texts_of(Config config) {
  std::map<std::string_view, std::string> texts;
  for (const Setting& row : rows_of(config)) texts[row.name] = typed_text(row.field.get());
  return texts;
}

SettingValues values_of(const Config& config) {
  return setting_values(config, config.folders.at("up"));
}

Config with_variable_of(std::string_view key, const std::string& text) {
  std::string name(key == "path" ? "folder" : key);
  for (char& c : name) c = static_cast<char>(std::toupper(c));
  const auto variable = [&](const std::string& asked) -> std::string {
    for (const char* start :
         {"SYNCLINE_", "SYNCLINE_LIMITS_", "SYNCLINE_HOOK_", "SYNCLINE_BALANCER_"})
      if (asked == start + name) return text;
    return "";
  };
  return with_environment(plain_config(), "up", variable).value();
}

// `changed` is the plain configuration after `row` was set to `sample`.
void expect_round_trips(const Setting& row, const std::string& sample, const Config& changed) {
  const Config plain = plain_config();
  auto expected = texts_of(plain);
  expected.at(row.name) = sample;
  EXPECT_EQ(texts_of(changed), expected);
  EXPECT_EQ(parse_config(config_text(changed), "config.toml"), changed);
  EXPECT_EQ(with_variable_of(row.name, sample), row.has(Setting::variable) ? changed : plain);

  const auto key = find_setting_key(std::string(row.name));
  ASSERT_EQ(key.has_value(), row.has(Setting::cluster));
  EXPECT_EQ(values_of(changed) != values_of(plain), row.has(Setting::cluster));
  if (!key) return;
  EXPECT_EQ(with_setting(values_of(plain), *key, sample), values_of(changed));
  EXPECT_EQ(setting_text(values_of(changed), *key), sample);
  EXPECT_EQ(is_attribute_key(*key), values_of(changed).attributes != values_of(plain).attributes);
}

TEST(SettingTable, EverySettingCanBeSetPrintedParsedAndRead) {
  for (const auto& [name, unchanged] : texts_of(plain_config())) {
    bool has_sample = false;
    for (const char* sample : kSamples) {
      SCOPED_TRACE(std::string(name) + " = " + sample);
      Config config = plain_config();
      const Setting row = *find_setting(rows_of(config), name);
      if (sample == unchanged || set_typed_text(row.field, sample)) continue;
      if (typed_text(row.field.get()) != sample) continue;  // a host has got a port, for example
      has_sample = true;
      expect_round_trips(row, sample, config);
    }
    EXPECT_TRUE(has_sample) << "add a value for " << name << " to kSamples";
  }
}

TEST(SettingTable, NoTwoSettingsHaveOneName) {
  Config config = plain_config();
  EXPECT_EQ(texts_of(config).size(), rows_of(config).size());
}

}  // namespace
}  // namespace syncline::setting_table_cases
