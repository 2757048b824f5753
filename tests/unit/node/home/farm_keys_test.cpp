#include "node/home/farm_keys.h"

#include <gtest/gtest.h>

namespace syncline::farm_keys_cases {
namespace {

const FarmValues kDefaults = farm_values({}, {});

TEST(FarmKeys, every_value_reads_back_as_it_is_printed) {
  for (const FarmKey& key : farm_keys())
    EXPECT_EQ(with_farm_value(kDefaults, key, farm_value_text(kDefaults, key)), kDefaults)
        << key.name;
}

TEST(FarmKeys, a_list_is_typed_with_commas_and_replaces_the_old_one) {
  const FarmKey key = find_farm_key("schedule").value();
  const std::string two = "08:00-18:00 5 MiB/s, 18:00-22:00 9 MiB/s";
  const FarmValues values = with_farm_value(kDefaults, key, two).value();
  EXPECT_EQ(values.bandwidth.rate_at(19 * 60), 9u << 20);
  EXPECT_EQ(farm_value_text(values, key), two);
  EXPECT_EQ(with_farm_value(values, key, ""), kDefaults);
}

TEST(FarmKeys, what_belongs_to_one_server_is_no_key) {
  for (const char* name :
       {"path", "mode", "durability", "name", "listen", "http", "advertise", "discover", "key_file",
        "ephemeral", "begin", "hook", "command", "agent"})
    EXPECT_EQ(find_farm_key(name).error().message,
              std::string(name) + " belongs to one server; set it in that server's config.toml");
}

}  // namespace
}  // namespace syncline::farm_keys_cases
