#include "cli/setup/import/batch.h"

#include <gmock/gmock.h>

#include "cli/setup/import/import.h"

namespace syncline {
namespace {

ImportResult import_batch(const std::string& text) {
  return import_rsync("[up]\npath = /up\n", "f", rsync_lines_of_batch(text, "pull.bat"));
}

}  // namespace

TEST(Batch, ExtractsOnlyRsyncCommandsAndExpandsVariables) {
  auto lines = rsync_lines_of_batch(
      "@ECHO OFF\r\nREM rsync -a old::x y\r\n:: rsync -a old::x y\r\n"
      "SET Home=%PROGRAMFILES%\\rsync\r\nset \"TO=/cygdrive/d/up\"\r\n"
      "IF NOT EXIST %HOME%\\.ssh MKDIR %HOME%\\.ssh\r\n"
      "cd %HOME%\r\n@%home%\\RSYNC.EXE -a ^\r\napp1::up %to%\r\n",
      "pull.bat");
  EXPECT_EQ(std::erase_if(lines, [](const ClientLine& line) { return line.is_other_job; }), 3u);
  ASSERT_EQ(lines.size(), 1u);
  EXPECT_EQ(lines[0].text, "%PROGRAMFILES%\\rsync\\RSYNC.EXE -a app1::up /cygdrive/d/up");
  EXPECT_EQ(lines[0].where, "pull.bat:9");
  EXPECT_EQ(import_rsync("[up]\npath = /up\n", "f", lines).folders.size(), 1u);
}

TEST(Batch, AVariableThatMayHaveAnotherValueIsRefused) {
  const std::string job = "rsync -a %X% app1::up/ /cygdrive/d/up/\n";
  ASSERT_THAT(import_batch("set X=--exclude=a\n" + job).folders.at(0).rules,
              testing::ElementsAre("- a"));
  for (const std::string& text :
       {"set X=\nif exist a set X=--exclude=a\n" + job, "set X=\nset X=--exclude=a && echo\n" + job,
        "set X=\necho && set \"X=--exclude=a\"\n" + job, "set X=\nset /p X=<rules.txt\n" + job,
        "if exist a (\nset X=--exclude=a\n) else (\nset X=\n)\n" + job,
        "set X=\nif exist a ( rem all\nset X=--exclude=a\n)\n" + job,
        "set X=\nif exist a set\tX=--exclude=a\n" + job,
        "set X=--exclude=a\ngoto copy\nset X=\n:copy\n" + job, "set X=\ncall rules.bat\n" + job,
        std::string("set X=a\nrsync -a --exclude=!X! app1::up/ /cygdrive/d/up/\n"),
        std::string("set X=a\nrsync -a \"--exclude=!X!\" app1::up/ /cygdrive/d/up/\n")})
    EXPECT_THAT(import_batch(text).ambiguities, testing::Contains(testing::HasSubstr("variable")))
        << text;
}

TEST(Batch, TheTextOfALineDoesNotDecideItsShell) {
  const auto rules = [](const std::string& options, Shell shell) {
    const ClientLine line{"rsync -a " + options + " /a/ w1:/a/", shell};
    return import_rsync("", "f", {line}).folders.at(0).rules;
  };
  EXPECT_THAT(rules("--exclude=*.exe --exclude=a^b", Shell::sh),
              testing::ElementsAre("- *.exe", "- a^b"));
  EXPECT_THAT(rules("--exclude=a^&b --exclude=$x", Shell::cmd),
              testing::ElementsAre("- a&b", "- $x"));
  EXPECT_THAT(import_rsync("", "f", {{R"(rsync.exe -a C:\up\ w1:/a/)", Shell::sh}}).ambiguities,
              testing::ElementsAre(testing::HasSubstr(".bat file")));
}

TEST(Batch, AMixedFarmGetsTheCommandsOfEachSystem) {
  const auto result =
      import_rsync("hosts allow = 192.0.2.0/24\n[up]\npath = /srv/up\n", "f",
                   {{"rsync -a --exclude=a^&b app1::up/ /cygdrive/d/up/", Shell::cmd}});
  EXPECT_THAT(import_commands(result),
              testing::IsSupersetOf(
                  {"syncline ignore add --folder /srv/up -- '- a&b'", "syncline init /srv/up",
                   "netsh advfirewall firewall set rule name=Syncline new remoteip=192.0.2.0/24",
                   R"(syncline cluster join - "D:\up"   & rem paste the token)"}));
}

TEST(Batch, AWindowsSourceGetsItsRulesInTheQuotesOfCmd) {
  const auto result = import_rsync(
      "", "f", {{"rsync -a --exclude=a^&b /cygdrive/d/up/ app2:/srv/up/", Shell::cmd}});
  EXPECT_THAT(import_commands(result),
              testing::Contains(R"(syncline ignore add --folder "D:\up" -- "- a&b")"));
}

}  // namespace syncline
