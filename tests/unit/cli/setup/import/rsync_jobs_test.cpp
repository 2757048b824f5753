#include "cli/setup/import/rsync_jobs.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>

namespace syncline::rsync_jobs_cases {
namespace {

TEST(RsyncJobs, are_found_in_cron_tables_and_modules) {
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

}  // namespace
}  // namespace syncline::rsync_jobs_cases
