#include "cli/setup/import/import.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>

#include "cli/setup/import/tables.h"

namespace syncline::import_cases {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

const ImportAnswer* answer(const ImportResult& result, const std::string& option) {
  const auto at = std::ranges::find(result.answers, option, &ImportAnswer::option);
  return at == result.answers.end() ? nullptr : &*at;
}

ImportResult client(const std::string& line, const std::string& conf = "",
                    Shell shell = Shell::sh) {
  return import_rsync(conf, "rsyncd.conf", {{line, shell}},
                      [](const std::string& name) -> Result<std::string> {
                        if (name == "/v") return "v";
                        return fail(Error::Code::io, name + ": no such file");
                      });
}

Verdict verdict(const ImportResult& result, const std::string& option) {
  const ImportAnswer* found = answer(result, option);
  EXPECT_TRUE(found) << option;
  return found ? found->verdict : Verdict::unknown;
}

TEST(Import, OnlyAWindowsFolderPointsToTheGuideForWholeSites) {
  EXPECT_THAT(render(import_rsync("[bbs]\npath = /cygdrive/d/sites/bbs\n", "rsyncd.conf", {})),
              HasSubstr("windows.md"));
  EXPECT_THAT(render(import_rsync("[bbs]\npath = /srv/bbs\n", "rsyncd.conf", {})),
              Not(HasSubstr("windows.md")));
}

TEST(Import, NetmasksBecomePrefixLengths) {
  const std::string text =
      render(import_rsync("[up]\npath = /srv/up\nhosts allow = 192.168.18.0/255.255.255.0 "
                          "10.0.0.0/255.0.255.0 10.0.0.0/33\n",
                          "rsyncd.conf", {}));
  EXPECT_THAT(text, HasSubstr("port 7440 from 192.168.18.0/24, "));
  EXPECT_THAT(text, HasSubstr(", 10.0.0.0/255.0.255.0, 10.0.0.0/33\n"));
}

TEST(Import, ALineWithTypographicQuotesIsNamedAndNotRead) {
  const ImportResult result = client("rsync -a “/srv/my uploads/” web2:/up");
  EXPECT_TRUE(result.folders.empty());
  EXPECT_THAT(render(result), HasSubstr("copied from a web page?"));
  EXPECT_EQ(client("rsync -a /srv/ann’s/ web2:/up").folders.size(), 1u);
}

// The common set, as the manual page of a cwRsync of old lists it.
constexpr const char* kShort = "vqcarRbulLHpogDtSnWxC";
const char* const kLong[] = {"verbose",
                             "quiet",
                             "checksum",
                             "archive",
                             "recursive",
                             "relative",
                             "backup",
                             "update",
                             "links",
                             "copy-links",
                             "copy-unsafe-links",
                             "safe-links",
                             "hard-links",
                             "perms",
                             "owner",
                             "group",
                             "devices",
                             "times",
                             "sparse",
                             "dry-run",
                             "whole-file",
                             "one-file-system",
                             "cvs-exclude",
                             "existing",
                             "delete",
                             "delete-excluded",
                             "delete-after",
                             "ignore-errors",
                             "partial",
                             "force",
                             "numeric-ids",
                             "progress",
                             "compress",
                             "acls",
                             "xattrs",
                             "copy-dirlinks",
                             "keep-dirlinks",
                             "inplace",
                             "delete-before",
                             "delete-during",
                             "delete-delay",
                             "stats",
                             "human-readable",
                             "itemize-changes",
                             "size-only",
                             "append"};
const char* const kWithValue[] = {
    "backup-dir",    "suffix",         "block-size", "rsh",     "rsync-path", "max-delete",
    "timeout",       "password-file",  "exclude",    "bwlimit", "include",    "exclude-from",
    "include-from",  "filter",         "log-file",   "port",    "contimeout", "chmod",
    "modify-window", "compress-level", "address"};

TEST(Import, EveryCommonOptionIsRecognized) {
  for (const char* c = kShort; *c != 0; ++c)
    EXPECT_NE(verdict(client(std::string("rsync -") + *c + " a b"), std::string("-") + *c),
              Verdict::unknown)
        << *c;
  for (const char c : {'z', 'A', 'X', 'k', 'K', 'h', 'i'})
    EXPECT_NE(verdict(client(std::string("rsync -") + c + " a b"), std::string("-") + c),
              Verdict::unknown)
        << c;
  for (const std::string name : kLong) {
    EXPECT_NE(verdict(client("rsync --" + name + " a b"), "--" + name), Verdict::unknown) << name;
    EXPECT_NE(verdict(client("rsync --no-" + name + " a b"), "--no-" + name), Verdict::unknown)
        << name;
  }
  for (const std::string name : kWithValue)
    for (const char* between : {"=", " "}) {
      const ImportResult result = client("rsync --" + name + between + "v a host::m");
      EXPECT_NE(verdict(result, "--" + name), Verdict::unknown) << name;
      EXPECT_TRUE(answer(result, "SRC") && answer(result, "SRC")->value == "a")
          << name << " takes its value";
    }
}

TEST(Import, EveryKnownOptionIsRecognizedAndExplained) {
  std::set<std::string> names;
  std::set<char> letters;
  for (const RsyncOption& option : rsync_options()) {
    const std::string name = option.name;
    EXPECT_TRUE(names.insert(name).second) << name << " twice";
    if (option.letter != 0) {
      EXPECT_TRUE(letters.insert(option.letter).second) << option.letter << " twice";
    }
    EXPECT_GT(std::string(option.text).size(), 10u) << name;
    EXPECT_NE(option.verdict, Verdict::unknown) << name;
    const std::string value = name == "filter" ? "- v" : "/v";
    const ImportResult result =
        client("rsync --" + name + (option.takes_value ? "='" + value + "'" : "") + " a b");
    ASSERT_TRUE(answer(result, "--" + name)) << name;
    EXPECT_EQ(answer(result, "--" + name)->text, option.text);
    EXPECT_EQ(answer(result, "--" + name)->value, option.shows_value ? value : "") << name;
  }
  for (const ConfParameter& parameter : conf_parameters()) {
    const std::string name = parameter.name;
    EXPECT_TRUE(names.insert("conf " + name).second) << name << " twice";
    const ImportResult result = import_rsync("[m]\n  " + name + " = /v\n", "f", {});
    ASSERT_TRUE(answer(result, name)) << name;
    EXPECT_EQ(answer(result, name)->text, parameter.text);
    EXPECT_EQ(answer(result, name)->where, "f:2 [m]");
    EXPECT_EQ(answer(result, name)->value, parameter.shows_value ? "/v" : "") << name;
  }
}

TEST(Import, ShortOptionsMayBeCombinedAndTheLastMayHaveAValue) {
  for (const char* line :
       {"rsync -avze ssh a b:c", "rsync -avzessh a b:c", "rsync -az -v -e 'ssh -p 22' a b:c"}) {
    const ImportResult result = client(line);
    for (const char* option : {"-a", "-v", "-z", "-e"})
      EXPECT_TRUE(answer(result, option)) << line << " " << option;
    EXPECT_EQ(answer(result, "SRC")->value, "a");
    EXPECT_EQ(answer(result, "DEST")->value, "b:c");
  }
  EXPECT_EQ(answer(client("rsync -aB700 a b"), "-B")->value, "700");
  EXPECT_EQ(answer(client("rsync -B 700 a b"), "-B")->value, "700");
  EXPECT_EQ(answer(client("rsync -f '- *.tmp' a b"), "-f")->value, "- *.tmp");
}

TEST(Import, UnknownOptionsAreReportedAsUnknown) {
  const ImportResult result = client("rsync -a? --frobnicate=7 --no-such a b");
  for (const char* option : {"-?", "--frobnicate", "--no-such"})
    EXPECT_EQ(verdict(result, option), Verdict::unknown);
  EXPECT_EQ(verdict(import_rsync("[m]\nfrobnicate = 7\n", "f", {}), "frobnicate"),
            Verdict::unknown);
  EXPECT_EQ(verdict(import_rsync("[m]\nnonsense\n", "f", {}), "(a line)"), Verdict::unknown);
}

TEST(Import, ReportsOptionsForWhichSynclineBehavesDifferently) {
  for (const std::string option : {"--no-perms", "--no-owner", "--numeric-ids", "--backup",
                                   "--hard-links", "--xattrs", "--fsync", "--delete"})
    EXPECT_EQ(verdict(client("rsync -a " + option + " a b"), option), Verdict::differs);
  EXPECT_EQ(verdict(client("rsync -a --max-delete=5 a b"), "--max-delete"), Verdict::differs);
  EXPECT_EQ(verdict(client("rsync -a --no-D a b"), "--no-D"), Verdict::not_needed);
  EXPECT_EQ(verdict(import_rsync("[m]\nread only = no\n", "f", {}), "read only"),
            Verdict::not_needed);
  EXPECT_EQ(verdict(import_rsync("[m]\nread only = yes\n", "f", {}), "read only"),
            Verdict::differs);
}

void expect_no_commands(const ImportResult& result, const std::string& why) {
  EXPECT_THAT(result.ambiguities, ::testing::Contains(HasSubstr(why)));
  EXPECT_THAT(import_commands(result), ElementsAre()) << why;
}

TEST(Import, AJobThatIsNotUnderstoodGetsAReasonAndNoCommand) {
  for (const auto& [line, why] : std::map<std::string, std::string>{
           {"* * * * * rsync -a /srv/up/* web2:/srv/up/", "leaves out hidden files"},
           {"rsync -a 'web1:/srv/up/*' /srv/up/", "leaves out hidden files"},
           {"rsync -a --exclude={cache,tmp} /a/ w1:/a/", "braces"},
           {"rsync -a --exclude *.tmp /a/ w1:/a/", "put it in quotes"},
           {"rsync -a $OPTIONS /a/ w1:/a/", "write its value"},
           {"rsync -a /a/ \"w1:/a/$(date +\"%F %T\")\"", "write its value"},
           {"rsync -a ~/a/ w1:/a/", "write its value"},
           {"cd /srv && rsync -a up/ w1:/srv/up/", "not an absolute path"},
           {"rsync -a /a/ h:up/", "not an absolute path"},
           {"rsync -a /a/b/.. w1:/a/", "without .."},
           {"rsync -a / w1:/", "whole disk"},
           {"rsync -a /a/ /mnt/a/", "exactly one side"},
           {"rsync -a /a /b w1:/", "one source"},
           {"rsync -t /a/ w1:/a/", "does not copy directories"},
           {"rsync -a --no-r /a/ w1:/a/", "does not copy directories"},
           {"rsync -aR /a/ w1:/", "-R"},
           {"rsync -an /a/ w1:/a/", "copies nothing"},
           {"rsync -aC /a/ w1:/a/", ".cvsignore"},
           {"rsync -a --max-size=1m /a/ w1:/a/", "--max-size"},
           {"rsync -a --frobnicate /a/ w1:/a/", "--frobnicate"},
           {"rsync -a -f 'P y' /a/ w1:/a/", "without modifiers"},
           {"rsync -a --exclude='[a' /a/ w1:/a/", "has a [ without its ]"},
           {"rsync -a --exclude-from=/etc/list /a/ w1:/a/", "copy that list"},
           {"rsync -a --include='*/' --exclude='*' /a w1:/", "counts from above"},
           {"rsync -a h::up/ /a/", "rsyncd.conf of h"},
           {"rsync -a '/a/ w1:/a/", "quote is not closed"},
           {"* * * * * root docker exec web rsync -a /a/ w1:/a/", "another program"},
           {"ssh web1 'rsync -a /a/ w1:/a/'", "another program"},
           {"/usr/local/bin/sync-uploads", "does not run rsync"},
           {"rsync -a /a/ w1:/a/; rsync -a /a/b/ w1:/a/b/", "share files"},
           {"rsync -a w1:/a/ /b/; rsync -a w2:/a/ /c/", "share files"},
           {"rsync -a /a/ w1:/a/; rsync -a --exclude=x /a/ w2:/a/", "share files"}}) {
    SCOPED_TRACE(line);
    expect_no_commands(client(line), why);
  }
}

TEST(Import, AModuleThatIsNotUnderstoodGetsAReasonAndNoCommand) {
  expect_no_commands(import_rsync("[w]\npath = /w\n[up]\npath = /w/up\n", "f", {}), "share files");
  expect_no_commands(import_rsync("[m]\npath = /home/%RSYNC_USER_NAME%\n", "f", {}), "variable");
  expect_no_commands(import_rsync("&merge /etc/more\n[m]\npath = /m\n", "f", {}), "&merge");
  expect_no_commands(client("rsync -a --exclude=x h::m /m", "[m]\npath = /m\ninclude = y\n"),
                     "one place");
  EXPECT_THAT(client("rsync -a h::m /m", "[m]\npath = /m\n[other]\ncharset = latin1\n").ambiguities,
              ElementsAre());
}

TEST(Import, AFileThatIsNotUnderstoodGetsItsRealCause) {
  using namespace std::string_literals;
  for (const auto& [conf, why] : std::map<std::string, std::string>{
           {"[m]\npath = /m/#the files\n", "a line of its own"},
           {"[m]\npath = /m ; the files\n", "a line of its own"},
           {"[m]\npath = \"/m\"\n", "quotes"},
           {"[m]\npath = /m\nexclude = tmp/ # old files\n", "a line of its own"},
           {"[m]\npath = /m\nexclude = %RSYNC_USER_NAME%\n", "variable"},
           {"[m]\npath = /m\nexclude = /m/cache\n", "the rule \"- /m/cache\""},
           {"[m]\npath = /m\n&include /etc/rsyncd.d\n", "f:3: this line has &include"},
           {"[m]\npath = /\xc2\xdb\xcc\xb3\n", "not UTF-8"},
           {"[m]\npath = /m\nexclude = M\xfcller\n", "not UTF-8"},
           {"[m]\rpath = /m\r", "carriage return"},
           {"[\0m\0]\0\n\0"s, "UTF-16"},
           {"[m]\ncomment = none\n", "path: is missing"},
           {"settings {}\nsync {\n  default.rsync,\n  source = \"/m\",\n}\n", "lsyncd"},
           {"<head version=\"2.5\">\n  <sersync>\n", "sersync"}}) {
    SCOPED_TRACE(conf);
    expect_no_commands(import_rsync(conf, "f", {}), why);
  }
}

TEST(Import, OnlyTheLastLineOfAParameterIsCalledTakenOver) {
  const ImportResult result = import_rsync("[m]\npath = /m\nexclude = a\nexclude = b\n", "f", {});
  EXPECT_EQ(verdict(result, "exclude"), Verdict::not_needed);
  EXPECT_THAT(result.folders.at(0).rules, ElementsAre("- b"));
}

TEST(Import, FindsRsyncBehindCronFieldsAndWrapperCommands) {
  for (const std::string start :
       {"*/5 8-18 * jan mon-fri", "@hourly www-data", "* * * * * root A=1 nice -n 5 ionice -c 3",
        "sudo -u www-data timeout -s KILL 50", "flock -w 9 /run/lock/rsync", "pgrep rsync ||",
        "# nightly\nMAILTO=\n0 3 * * *"}) {
    const ImportResult result =
        client(start + " /usr/bin/rsync -a /a/ w1:/b/ 2>&1 | logger rsync ran");
    EXPECT_THAT(import_commands(result), ::testing::Contains("syncline init /a")) << start;
  }
  for (const std::string start : {"su - www-data -c", "bash -lc", "flock -n /run/up.lock -c"})
    EXPECT_THAT(import_commands(client(start + " 'rsync -a /a/ w1:/b/'")),
                ::testing::Contains("syncline init /a"))
        << start;
}

TEST(Import, AnUnsupportedOptionGetsAReason) {
  const std::pair<std::string, const char*> refusals[] = {
      {"-L", "runs as root"},
      {"--copy-unsafe-links", "runs as root"},
      {"--existing", "all servers have the same files"}};
  for (const auto& [option, reason] : refusals) {
    const ImportResult result = client("rsync " + option + " a b");
    ASSERT_EQ(verdict(result, option), Verdict::unsupported);
    EXPECT_THAT(answer(result, option)->text, HasSubstr(reason));
  }
}

TEST(Import, NoSecretIsPrinted) {
  const char* const conf =
      "auth users = hunter2a:rw\n[m]\npath = /srv/m\nfrob = "
      "hunter2b\nalice:hunter2c\nbob:hunter2d=x\n"
      "hunter2 e = f\npost-xfer exec = curl -u x:hunter2h http://y\n";
  const std::vector<ClientLine> clients{
      {"* * * * * root RSYNC_PASSWORD=hunter2i flock /x-hunter2j rsync -e 'sshpass -p hunter2k "
       "ssh' "
       "--frob=hunter2l "
       "-Qhunter2m --rsync-path='echo hunter2n|sudo -S rsync' -M--p=hunter2o a "
       "rsync://joe:hunter2p@h/m | "
       "mail hunter2q"},
      {"set RSYNC_PASSWORD=hunter2r && C:\\cwrsync\\bin\\rsync.exe -a /cygdrive/c/x "
       "joe:hunter2s@h::m > "
       "hunter2t",
       Shell::cmd}};
  const ImportResult result = import_rsync(conf, "f", clients);
  EXPECT_THAT(render(result), Not(HasSubstr("hunter2")));
  EXPECT_THAT(import_json(result), Not(HasSubstr("hunter2")));
  EXPECT_THAT(render(import_rsync("& hunter2g\n", "f", {})), Not(HasSubstr("hunter2")));
  EXPECT_TRUE(answer(result, "--rsync-path") && answer(result, "DEST")) << "both lines were read";
}

TEST(Import, ModulesBecomeFolders) {
  const ImportResult result = import_rsync(
      "# global\nhosts allow = 192.0.2.0/24\nexclude = *.bak\n\n[uploads]\n  PATH = /srv/up "
      "\\\nloads\n"
      "[media]\n path=/srv/media\"x\n hostsallow = *.example.org 2001:db8::/32\n exclude = - a + "
      "b\n",
      "f", {});
  const std::string firewall =
                        "# If this server has a firewall, allow UDP port 7440 from 192.0.2.0/24, "
                        "*.example.org, 2001:db8::/32",
                    first_rules = "syncline ignore add --folder '/srv/up loads' -- '- *.bak'",
                    second_rules = "syncline ignore add --folder '/srv/media\"x' -- '- a' '+ b'",
                    add = "syncline folder add '/srv/media\"x' --name 'media\"x'";
  EXPECT_EQ(import_commands(result),
            (std::vector<std::string>{
                "# up loads: as root on the server that has the files", firewall, first_rules,
                "syncline init '/srv/up loads'",
                "# up loads: as root on each server that has its copy in /srv/up loads", firewall,
                "syncline cluster join - '/srv/up loads'   # paste the token",
                "# media\"x: as root on the server that has the files", second_rules, add,
                "# media\"x: as root on each server that has its copy in /srv/media\"x", add}));
  EXPECT_THAT(result.notes, ::testing::Contains(HasSubstr("--exclude=/.syncline/")));
}

TEST(Import, JobsThatCopyOneTreeMakeOneFolder) {
  const ImportResult result = import_rsync("", "f",
                                           {{"rsync -a /a/up/ web2:/b/up/"},
                                            {"rsync -a /a/up joe@[2001:db8::3]:/c"},
                                            {"rsync -a web2:/b/up/ /a/up/"},
                                            {"rsync -a /d/up/ web2:/d/up/"}});
  ASSERT_EQ(result.folders.size(), 2u);
  EXPECT_EQ(result.folders[0].path, "/a/up");
  EXPECT_THAT(result.folders[0].copies, ElementsAre("/b/up", "/c/up"));
  EXPECT_EQ(result.folders[1].name, "up-2");
}

TEST(Import, WindowsPathsGetWindowsCommands) {
  for (const char* path : {"/cygdrive/c/inetpub/uploads/", "\"/cygdrive/C/inetpub/uploads\"",
                           "C:\\inetpub\\uploads", "c:/inetpub/uploads"})
    EXPECT_THAT(render(client(std::string("rsync.exe -a ") + path + " app2::up",
                              "[up]\npath = /up\n", Shell::cmd)),
                HasSubstr("syncline init \"C:\\inetpub\\uploads\"\n"))
        << path;
  EXPECT_EQ(place_of("/cygdrive/cd/x").path, "/cygdrive/cd/x");
  EXPECT_EQ(place_of("host:/cygdrive/d/x").path, "D:/x");
  EXPECT_EQ(place_of("./a:b").host, "");
}

TEST(Import, WordsAreSplitAsAShellOrCmdWould) {
  EXPECT_THAT(split_words(R"(a "b c" 'd e' f\ g C:\x\y "" "say \"hi\"")", Shell::cmd),
              ElementsAre("a", "b c", "d e", "f g", "C:\\x\\y", "", "say \"hi\""));
  EXPECT_THAT(split_words(R"(\ab 'c\d' "e\f\$" >out g # h)"),
              ElementsAre("ab", "c\\d", "e\\f$", "g"));
  EXPECT_THAT(split_words(" \t"), ElementsAre());
}

TEST(Import, APathCannotBreakOutOfACommand) {
  const ImportResult result = import_rsync("[m]\npath = /srv/a'; rm -rf x\n", "f", {});
  EXPECT_THAT(import_commands(result),
              ::testing::Contains(HasSubstr("syncline init '/srv/a'\\''; rm -rf x'")));
}

}  // namespace
}  // namespace syncline::import_cases
