// The tests of the Kv that need modes, resource limits or fork().
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <random>

#include "tests/unit/storage/kv/kv_support.h"

namespace syncline::posix_cases {
namespace {

using namespace kv_test;

TEST(KvLmdb, DirectoryAndFilesArePrivate) {
  TempDirectory temp;
  auto kv = must_open(log_only(temp / "index"));
  ASSERT_TRUE(kv->apply({{"k", "v"}}));
  EXPECT_EQ(fs::status(temp / "index").permissions(), fs::perms::owner_all);
  std::size_t files = 0;
  for (const auto& item : fs::directory_iterator(temp / "index")) {
    EXPECT_EQ(item.status().permissions(), fs::perms::owner_read | fs::perms::owner_write)
        << item.path();
    ++files;
  }
  EXPECT_EQ(files, 3u);  // lock, data.mdb, a log file
}

// A soft limit on the size of any file stands for a full disk: the kernel then answers EFBIG, or
// writes short.
class FileSizeLimit {
 public:
  FileSizeLimit() {
    ::signal(SIGXFSZ, SIG_IGN);
    ::getrlimit(RLIMIT_FSIZE, &old_);
  }
  ~FileSizeLimit() { lift(); }
  void set(std::uint64_t bytes) {
    const ::rlimit limit{bytes, old_.rlim_max};
    ASSERT_EQ(::setrlimit(RLIMIT_FSIZE, &limit), 0);
  }
  void lift() { ::setrlimit(RLIMIT_FSIZE, &old_); }

 private:
  ::rlimit old_{};
};

TEST(KvLmdb, AFullDiskChangesNothingAndWorkGoesOnOnceThereIsSpace) {
  TempDirectory temp;
  Model model;
  {
    auto kv = must_open(options_for(temp / "index"));
    FileSizeLimit limit;
    limit.set(100'000);
    Status status;
    std::mt19937_64 rng(3);
    int accepted = 0;
    for (; accepted < 10'000 && status; ++accepted) {
      const KvBatch batch{{fmt::format("{}", accepted), Bytes(rng() % 5000, 'x')},
                          {"last", fmt::format("{}", accepted)}};
      status = kv->apply(batch);
      if (status) apply_to(model, batch);
      if (accepted % 7 == 0) (void)kv->flush_wait();
    }
    ASSERT_FALSE(status);
    EXPECT_EQ(status.error().code, Error::Code::full) << status.error().message;
    EXPECT_EQ(all_of(*kv), model);
    const std::uint64_t number = kv->applied();
    limit.lift();
    ASSERT_TRUE(kv->apply({{"space", "again"}}));
    EXPECT_EQ(kv->applied(), number + 1);
    model["space"] = "again";
    ASSERT_TRUE(kv->flush_wait());
    EXPECT_EQ(kv->durable(), number + 1);
  }
  EXPECT_EQ(all_of(*must_open(options_for(temp / "index"))), model);
}

// The child of the kill test: applies batch after batch and reports each number that apply()
// returned for.
[[noreturn]] void apply_until_killed(const std::string& directory, int pipe) {
  KvOptions options = options_for(directory);
  options.group_ms_max = 2;
  auto kv = open_lmdb_kv(options);
  if (!kv) ::_exit(3);
  for (std::uint64_t i = (*kv)->applied() + 1;; ++i) {
    const Bytes value = fmt::format("{}", i);
    if (!(*kv)->apply({{"first", value}, {fmt::format("k{}", i % 50), value}, {"last", value}}))
      ::_exit(4);
    if (::write(pipe, &i, sizeof i) != sizeof i) ::_exit(5);
  }
}

TEST(KvLmdb, AKillAtAnyMomentLosesNoAcknowledgedBatch) {
  TempDirectory temp;
  std::mt19937_64 rng(11);
  for (int round = 0; round < 15; ++round) {
    int ends[2];
    ASSERT_EQ(::pipe(ends), 0);
    const ::pid_t child = ::fork();
    ASSERT_GE(child, 0);
    if (child == 0) {
      ::close(ends[0]);
      apply_until_killed(temp / "index", ends[1]);
    }
    ::close(ends[1]);
    std::uint64_t acknowledged = 0;
    for (std::uint64_t n = 0, stop = 1 + rng() % 3000; n < stop; ++n) {
      ASSERT_EQ(::read(ends[0], &acknowledged, sizeof acknowledged),
                static_cast<::ssize_t>(sizeof acknowledged));
    }
    ::kill(child, SIGKILL);
    int status = 0;
    ::waitpid(child, &status, 0);
    ASSERT_TRUE(WIFSIGNALED(status));
    for (std::uint64_t more = 0;
         ::read(ends[0], &more, sizeof more) == static_cast<::ssize_t>(sizeof more);)
      acknowledged = more;
    ::close(ends[0]);

    auto kv = must_open(log_only(temp / "index"));
    EXPECT_FALSE(kv->recovery().clean);
    const std::uint64_t applied = kv->applied();
    ASSERT_GE(applied, acknowledged);
    ASSERT_LE(applied, acknowledged + 1);
    Model model;
    for (std::uint64_t i = applied; i + 50 > applied && i > 0; --i)
      model[fmt::format("k{}", i % 50)] = fmt::format("{}", i);
    model["first"] = model["last"] = fmt::format("{}", applied);
    ASSERT_EQ(all_of(*kv), model) << "round " << round;
  }
}

}  // namespace
}  // namespace syncline::posix_cases
