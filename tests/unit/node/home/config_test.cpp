#include "node/home/config.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace syncline::config_cases {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

constexpr const char* kLeast = "name = \"web1\"\n[folders.up]\npath = \"/srv/uploads\"\n";

Result<Config> parse(const std::string& text) { return parse_config(text, "home/config.toml"); }

TEST(Config, AFileFromWindowsPowerShellIsReadAndEdited) {
  std::string utf16 = "\xff\xfe";
  for (const char c : std::string_view(kLeast)) utf16 += {c, '\0'};
  EXPECT_EQ(parse(utf16).value_or(Config{}), *parse(kLeast));
  FolderSettings media;
  media.path = "/srv/media";
  EXPECT_EQ(with_folder(utf16, "config.toml", "media", media).value_or("refused"),
            *with_folder(kLeast, "config.toml", "media", media));
}

TEST(Config, MissingSettingsHaveTheirDefaults) {
  const auto c = parse(kLeast);
  ASSERT_TRUE(c) << c.error().message;
  Config expected;
  expected.name = "web1";
  expected.folders["up"].path = "/srv/uploads";
  EXPECT_EQ(*c, expected);
  EXPECT_EQ(c->listen, "[::]:7440");
  EXPECT_EQ(c->http, "127.0.0.1:7441");
}

TEST(Config, ADeeplyDottedKeyIsRefusedButDotsInTextAreNot) {
  std::string key = "a";
  for (int i = 0; i < 200'000; ++i) key += ".a";
  for (const std::string& line :
       {key + " = 1", "[" + key + "]", "x = {y = '''#'''', " + key + " = 1}",
        R"(x = {y = "\"#", "=".)" + key + " = 1}"}) {
    const auto c = parse(kLeast + line);
    ASSERT_FALSE(c);
    EXPECT_THAT(c.error().message, HasSubstr("config.toml:4: a key may have at most 8 parts"));
  }
  EXPECT_TRUE(
      parse("name = 'web1' # it's " + key + "\nfolders.up.path = \"/srv/a.b.c.d.e.f.g.h.i.j\"\n"));
}

Result<Config> with_variables(std::map<std::string, std::string> variables) {
  const auto written = parse("advertise = [\"old:1\"]\n" + std::string(kLeast));
  return with_environment(*written, "up", [&](const char* name) { return variables[name]; });
}

TEST(Config, EnvironmentVariablesOverridePerServerSettings) {
  const auto c = with_variables({{"SYNCLINE_NAME", "7"},
                                 {"SYNCLINE_ADVERTISE", "a:1"},
                                 {"SYNCLINE_DISCOVER", "web.internal, [::1],b:9 "},
                                 {"SYNCLINE_FOLDER", "/uploads"},
                                 {"SYNCLINE_MODE", "receive-only"},
                                 {"SYNCLINE_KEY_FILE", "/run/key"},
                                 {"SYNCLINE_EPHEMERAL", "1"},
                                 {"SYNCLINE_BOOTSTRAP", "true"},
                                 {"SYNCLINE_GRACE_S", "1"},
                                 {"SYNCLINE_HOOK_COMMAND", "/bin/purge,--all"},
                                 {"SYNCLINE_HOOK_USER", "www-data"},
                                 {"SYNCLINE_PORT", "udp://10.0.0.1:7440"}});  // Kubernetes sets it
  ASSERT_TRUE(c) << c.error().message;
  Config expected;
  expected.name = "7";
  expected.folders["up"].path = "/uploads";
  expected.advertise = {"a:1"};
  expected.discover = {"web.internal:7440", "[::1]:7440", "b:9"};
  expected.key_file = "/run/key";
  expected.folders["up"].mode = FolderMode::receive_only;
  expected.ephemeral = true;
  expected.bootstrap = true;
  expected.grace_s = 1;
  expected.hook.command = {"/bin/purge", "--all"};
  expected.hook.user = "www-data";
  EXPECT_EQ(*c, expected);
  EXPECT_EQ(parse(config_text(*c)).value(), expected);
}

TEST(Config, AnArchiveIsNeverEphemeral) {
  const auto c = with_variables({{"SYNCLINE_EPHEMERAL", "true"}, {"SYNCLINE_ARCHIVE", "true"}});
  ASSERT_TRUE(c) << c.error().message;
  EXPECT_TRUE(c->archive);
  EXPECT_FALSE(c->ephemeral);
  EXPECT_TRUE(parse(config_text(*c)).value().archive);
  EXPECT_FALSE(parse("name = \"a\"\nephemeral = true\narchive = true").value().ephemeral);
}

TEST(Config, AnInvalidEnvironmentVariableIsNamedInTheError) {
  const auto error = [](const char* name, const char* value) {
    const auto c = with_variables({{name, value}});
    return c ? "accepted" : c.error().message;
  };
  EXPECT_EQ(error("SYNCLINE_BOOTSTRAP", "yes"), "SYNCLINE_BOOTSTRAP: must be true or false");
  EXPECT_EQ(error("SYNCLINE_FOLDER", "uploads"), "SYNCLINE_FOLDER: must be an absolute path");
  EXPECT_THAT(error("SYNCLINE_GRACE_S", "25x"), StartsWith("SYNCLINE_GRACE_S: must be a number"));
  EXPECT_THAT(error("SYNCLINE_DISCOVER", "a:0"), StartsWith("SYNCLINE_DISCOVER: the port"));
  EXPECT_THAT(error("SYNCLINE_HOOK_COMMAND", "/bin/true"), HasSubstr("SYNCLINE_HOOK_USER"));
}

TEST(Config, AnExistingFileMayHaveOldNames) {
  const auto file = [](const std::string& top, const std::string& folder) {
    return parse(top + kLeast + folder);
  };
  EXPECT_EQ(
      file("begin = true\n", "brake = \"hold\"\nbrake_files = 3\nbrake_percent = 4\n").value(),
      file("bootstrap = true\n",
           "mass_change = \"hold\"\nmass_change_files = 3\nmass_change_percent = 4\n")
          .value());
  EXPECT_THAT(file("", "[hook]\nevents = [\"brake\", \"unwell\"]\n")->hook.events,
              ElementsAre("mass_change", "unhealthy"));
  EXPECT_THAT(file("\nbegin = 3\n", "").error().message, HasSubstr("config.toml:2: bootstrap"));
  EXPECT_THAT(file("begin = true\nbootstrap = false\n", "").error().message, HasSubstr("old name"));
}

TEST(Config, AVariableMayHaveTheFormerNamesOfEvents) {
  EXPECT_THAT(with_variables({{"SYNCLINE_HOOK_EVENTS", "unwell,well,joined"}}).value().hook.events,
              ElementsAre("unhealthy", "healthy", "joined"));
}

TEST(Config, AStoredAgentIsLeftOut) {
  for (const std::string agent : {"", "0.0.0.0:7442"})
    EXPECT_EQ(parse(kLeast + ("[balancer]\nagent = \"" + agent + "\"\n")).value(),
              parse(kLeast).value());
}

TEST(Config, EachFolderHasItsOwnSettings) {
  const auto c = parse(kLeast + std::string("days = 3\n[folders.media]\nmass_change = \"hold\"\n"));
  ASSERT_TRUE(c) << c.error().message;
  EXPECT_EQ(c->folders.at("up").history, HistoryPolicy{.days = 3});
  EXPECT_EQ(c->folders.at("media"),
            FolderSettings{.history = {.mass_change = MassChangeMode::hold}});
}

TEST(Config, AddingAndRemovingAFolderKeepsAllOtherLines) {
  const auto edit = [](const std::string& text, const char* name, const FolderSettings& settings) {
    return with_folder(text, "config.toml", name, settings).value_or("refused");
  };
  const std::string least = kLeast;
  EXPECT_EQ(edit(least + "# last", "a.b", {"/m"}),
            least + "# last\n[folders.\"a.b\"]\npath = \"/m\"\n");
  const std::string head = least + "[folders.m] # mine\n", rest = "days = 1\n[limits]\n# end\n";
  const std::string added = edit(head + rest, "m", {.path = "/m", .mode = FolderMode::send_only});
  EXPECT_EQ(added, head + "path = \"/m\"\nmode = \"send-only\"\n" + rest);
  EXPECT_EQ(edit(added, "m", {}), head + rest);
  EXPECT_EQ(edit(least + "broken", "m", {"/m"}), "refused");
  EXPECT_EQ(edit(least + "[folders]\nm = {path = \"/m\", days = 1}\n", "m", {}), "refused");
}

TEST(Config, RoundTripsThroughText) {
  Config c;
  c.name = "web-1.example_x";
  c.listen = "[::]:9000";
  c.http = "127.0.0.1:0";
  c.advertise = {"192.0.2.7:9000", "[2001:db8::7]:1"};
  c.log = LogLevel::debug;
  c.ready_without_majority = true;
  c.rescan_seconds = 10;
  c.folders["a \"b\""] = {"/srv/a \"b\" \\ c\t#d/\xc3\xa9",
                          DurabilityMode::strict,
                          FolderMode::receive_only,
                          {Owners::number, false, true, false, true},
                          {1, 2, 3, 4, 5, MassChangeMode::hold, 6, 7}};
  c.folders["later"] = {};
  c.bandwidth = {"20 MiB/s", {"08:00-18:00 5 MiB/s", "22:00-06:00 unlimited"}};
  c.balancer = {86400};
  const auto back = parse(config_text(c));
  ASSERT_TRUE(back) << back.error().message << "\n" << config_text(c);
  EXPECT_EQ(*back, c);
  c.advertise.clear();
  EXPECT_EQ(*parse(config_text(c)), c);
}

struct BadLine {
  const char* text;
  const char* where;
  const char* what;
};

TEST(Config, EveryErrorNamesItsFileAndLine) {
  const BadLine table[] = {
      {"name = \"web1\"\nlsiten = \"a:1\"\n[folders.up]\npath=\"/x\"\n",
       "home/config.toml:2: ", "unknown key \"lsiten\""},
      {"name = \"web1\"\n\n[folders.up]\npath=\"/x\"\npaths=\"/y\"\n",
       "home/config.toml:5: ", "unknown key \"folders.up.paths\""},
      {"name = \"web1\"\n[folders.up]\npath=\"/x\"\n[limits]\nspeed=1\n",
       "home/config.toml:5: ", "unknown key \"limits.speed\""},
      {"name = \"web1\"\n[folders]\npath=\"/x\"\n",
       "home/config.toml:2: ", "\"path\" must be a section"},
      {"name = \"web1\"\n[folders.\"a/b\"]\n", "home/config.toml:2: ", "a folder's name"},
      {"name = \"web1\"\nlisten = \"a:0\"\n", "home/config.toml:2: ", "must not be 0"},
      {"name = \"web1\"\nlisten = \"a\"\n", "home/config.toml:2: ", "the port is missing"},
      {"name = \"web1\"\nhttp = 7441\n", "home/config.toml:2: ", "must be a string"},
      {"\nname = \"a b\"\n", "home/config.toml:2: ", "letters, digits"},
      {"name = \"a\"\n[balancer]\nseconds_behind=-1\n",
       "home/config.toml:3: ", "balancer.seconds_behind: must be a number"},
      {"name = \"a\"\n[balancer]\nseconds_behind=0\n", "home/config.toml:3: ", "from 1 to 86400"},
      {"name = 5\n", "home/config.toml:1: ", "letters, digits"},
      {"name = \"a\"\nlog = \"loud\"\n",
       "home/config.toml:2: ", "\"debug\", \"info\", \"warning\", \"error\""},
      {"name = \"a\"\nadvertise = \"a:1\"\n", "home/config.toml:2: ", "must be a list"},
      {"name = \"a\"\nadvertise = [\"0.0.0.0:1\"]\n", "home/config.toml:2: ", "others can reach"},
      {"name = \"a\"\nready_without_majority = 1\n", "home/config.toml:2: ", "true or false"},
      {"name = \"a\"\nfolders = \"/x\"\n", "home/config.toml:2: ", "sections, [folders.NAME]"},
      {"name = \"a\"\n[folders.up]\npath = \"x\"\n", "home/config.toml:3: ", "absolute path"},
      {"name = \"a\"\n[folders.up]\npath = \"/x\"\ndurability = \"much\"\n",
       "home/config.toml:4: ", "\"group\", \"strict\""},
      {"name = \"a\"\n[folders.up]\npath = \"/x\"\n[limits]\nrescan_seconds = 9\n",
       "home/config.toml:5: ", "10"},
      {"name = \"a\"\n[folders.up]\npath = \"/x\"\nmode = \"mute\"\n",
       "home/config.toml:4: ", "\"send-receive\", \"receive-only\", \"send-only\""},
      {"name = \"a\"\n[limits]\nupload = \"5\"\n", "home/config.toml:3: ", "like \"20 MiB/s\""},
      {"name = \"a\"\n[limits]\nschedule = [\"8-18 5 MiB/s\"]\n",
       "home/config.toml:3: ", "08:00-18:00"},
      {"name = \"a\"\nname = \"b\"\n", "home/config.toml:2: ", ""},
      {"name = \"a\n", "home/config.toml:1: ", ""},
      {"name = \"a\"\n[folder\n", "home/config.toml:2: ", ""},
      {"[folders.up]\npath = \"/x\"\n", "home/config.toml:1: ", "\"name\" is missing"},
  };
  for (const BadLine& bad : table) {
    const auto c = parse(bad.text);
    ASSERT_FALSE(c) << bad.text;
    EXPECT_EQ(c.error().code, Error::Code::invalid);
    EXPECT_THAT(c.error().message, StartsWith(bad.where));
    EXPECT_THAT(c.error().message, HasSubstr(bad.what));
    EXPECT_EQ(c.error().message.find('\n'), std::string::npos) << c.error().message;
  }
}

TEST(Config, BinaryDataAndDeepNestingAreErrors) {
  EXPECT_FALSE(parse(std::string(kLeast) + "\xff\xfe"));
  EXPECT_FALSE(parse(std::string(kLeast) + std::string(3, '\0')));
  EXPECT_FALSE(parse(std::string(kLeast) + "x = " + std::string(5000, '[')));
}

}  // namespace
}  // namespace syncline::config_cases
