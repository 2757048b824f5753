#include "cli/setup/import/batch.h"

#include <gmock/gmock.h>

#include "cli/setup/import/import.h"

namespace syncline {

TEST(Batch, ExtractsOnlyRsyncCommandsAndExpandsVariables) {
  EXPECT_THAT(rsync_lines_of_batch("@ECHO OFF\r\nREM rsync -a old::x y\r\n:: rsync -a old::x y\r\n"
                                   "SET Home=%PROGRAMFILES%\\rsync\r\nset \"TO=/cygdrive/d/up\"\r\n"
                                   "cd %HOME%\r\n@%home%\\rsync.exe -a ^\r\napp1::up %to%\r\n"),
              testing::ElementsAre("%PROGRAMFILES%\\rsync\\rsync.exe -a app1::up /cygdrive/d/up"));
}

TEST(Batch, AMixedFarmGetsTheCommandsOfEachSystem) {
  const auto result = import_rsync("hosts allow = 192.0.2.0/24\n[up]\npath = /srv/up\n", "f",
                                   {"rsync -a --exclude=a^&b app1::up/ /cygdrive/d/up/"});
  EXPECT_THAT(import_commands(result),
              testing::IsSupersetOf(
                  {"syncline init /srv/up",
                   "netsh advfirewall firewall set rule name=Syncline new remoteip=192.0.2.0/24",
                   R"(rem First copy .synclineignore, keeping its date, from the server )"
                   R"(that has the files into D:\up)",
                   R"(syncline cluster join - "D:\up"   & rem paste the token)"}));
}

TEST(Batch, OnlyAWindowsSourceWritesTheIgnoreFileBecauseLineEndsDiffer) {
  const auto result =
      import_rsync("", "f", {"rsync -a --exclude=a^&b /cygdrive/d/up/ app2:/srv/up/"});
  EXPECT_THAT(import_commands(result),
              testing::IsSupersetOf({R"(>>"D:\up\.synclineignore" echo - a^&b)",
                                     "# First copy .synclineignore, keeping its date, from the "
                                     "server that has the files into /srv/up"}));
}

}  // namespace syncline
