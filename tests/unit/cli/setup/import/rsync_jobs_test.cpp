#include "cli/setup/import/rsync_jobs.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>

namespace syncline::rsync_jobs_cases {
namespace {

TEST(RsyncJobs, AreFoundInCronTablesAndModules) {
  std::string root = ::testing::TempDir() + "syncline-jobs-XXXXXX";
  ASSERT_TRUE(::mkdtemp(root.data()));
  std::filesystem::create_directories(root + "/etc/cron.d");
  std::ofstream(root + "/etc/cron.d/site")
      << "# * * * * * root rsync -a web1::up /srv/uploads/\n"
         "* * * * * root rsync -a web1::up /srv/uploads2/\n"
         "* * * * * root du /srv/uploads\n"
         "* * * * * root rsync -a web1::up /srv/uploads/\n"
         "@hourly root nice /usr/bin/rsync -a --rsh='sshpass -p secret ssh' '/srv' web2:/\n";
  std::ofstream(root + "/etc/rsyncd.conf")
      << "[up]\npath = /srv/uploads\n[logs]\npath = /var/log\n";
  EXPECT_THAT(find_rsync_jobs("/srv/uploads", root),
              ::testing::ElementsAre(
                  "cron copies into this folder: " + root + "/etc/cron.d/site:4: rsync -a ...",
                  "cron copies this folder: " + root + "/etc/cron.d/site:5: rsync -a ...",
                  "an rsync daemon offers this folder: " + root + "/etc/rsyncd.conf [up]"));
  std::filesystem::remove_all(root);
}

TEST(RsyncJobs, IncludeARunningLsyncdOrUnison) {
  std::string root = ::testing::TempDir() + "syncline-jobs-XXXXXX";
  ASSERT_TRUE(::mkdtemp(root.data()));
  const auto run = [&](const std::string& pid, const std::vector<std::string>& words) {
    const std::string process = root + "/proc/" + pid;
    std::filesystem::create_directories(process);
    std::ofstream(process + "/comm") << words.front() << '\n';
    std::ofstream(process + "/environ") << "UNISON=" << root << '\0';
    std::ofstream line(process + "/cmdline");
    for (const std::string& word : words) line << word << '\0';
  };
  std::ofstream(root + "/site.lua") << "sync{default.rsync, source=\"/srv/\", target=\"b:/srv\"}\n";
  std::ofstream(root + "/logs.lua") << "-- source = '/srv/uploads'\nsync{source = '/var/log'}\n";
  std::ofstream(root + "/site.prf") << "root = /srv/uploads\nroot = ssh://b//srv/uploads\n";
  run("1", {"lsyncd", root + "/site.lua"});
  run("2", {"lsyncd", root + "/logs.lua"});
  run("3", {"unison-2.52", "site", "-repeat", "5"});
  run("4", {"unison", "/srv/uploads/2026", "ssh://b//srv"});
  run("5", {"du", "/srv/uploads"});
  EXPECT_THAT(find_rsync_jobs("/srv/uploads", root),
              ::testing::ElementsAre("lsyncd syncs this folder: process 1",
                                     "Unison syncs this folder: process 3",
                                     "Unison syncs this folder: process 4"));
  std::filesystem::remove_all(root);
}

}  // namespace
}  // namespace syncline::rsync_jobs_cases
