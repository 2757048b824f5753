// The FileSystem of Windows, beside an application. These tests must also hold on NTFS.
#include <gtest/gtest.h>

#include <filesystem>
#include <future>
#include <thread>

#include "storage/disk/resolver_win32.h"
#include "storage/watch/change_translator_win32.h"
#include "storage/watch/spellings.h"
#include "storage/win32/security_win32.h"

#include <sddl.h>
#include <shellapi.h>

namespace syncline {
namespace {

using Code = Error::Code;

template <class T>
std::optional<Code> code_of(const Result<T>& result) {
  return result ? std::nullopt : std::optional(result.error().code);
}

class WindowsDisk : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(std::filesystem::create_directory(root));
    fs = open_file_system(root).value();
    for (const char* directory : {".syncline", ".syncline/staging", "Dir"})
      ASSERT_TRUE(fs->make_directory(directory, 0700));
    write(kStaged, "new");
    write(kFile, "old");
  }
  void TearDown() override {
    fs.reset();
    std::filesystem::remove_all(root);
  }

  void write(const char* path, BytesView bytes) {
    ASSERT_TRUE(fs->open_write(path).value()->write_at(0, bytes));
  }
  static std::string read(File& file) {
    std::string bytes(16, '\0');
    bytes.resize(file.read_at(0, bytes).value_or(0));
    return bytes;
  }
  std::string read(const char* path) { return read(*fs->open(path).value()); }
  win32::Handle application(const char* path, DWORD access, DWORD share) {
    return win32::own(::CreateFileW(win32::widen_path(root + '/' + path).c_str(), access, share,
                                    nullptr, OPEN_EXISTING, FILE_FLAG_BACKUP_SEMANTICS, nullptr));
  }
  win32::Handle for_acl(const char* path) {
    return application(path, GENERIC_READ | WRITE_DAC, win32::kShareAll);
  }
  void open_to_everybody(const char* path) {
    PSECURITY_DESCRIPTOR acl = nullptr;
    ::ConvertStringSecurityDescriptorToSecurityDescriptorW(L"D:(A;OICI;FA;;;WD)", 1, &acl, nullptr);
    EXPECT_TRUE(::SetKernelObjectSecurity(for_acl(path).get(), DACL_SECURITY_INFORMATION, acl));
    ::LocalFree(acl);
  }

  static constexpr const char *kFile = "Dir/A.jpg", *kStaged = ".syncline/staging/swap-new",
                              *kAside = ".syncline/staging/swap-old";
  const std::string root =
      testing::TempDir() + testing::UnitTest::GetInstance()->current_test_info()->name();
  std::unique_ptr<FileSystem> fs;
};

TEST_F(WindowsDisk, AnotherSpellingIsNeitherFoundNorRemovedNorReplaced) {
  for (const char* path : {"Dir/a.jpg", "dir/A.jpg"}) {
    EXPECT_EQ(code_of(fs->stat(path)), Code::not_found) << path;
    EXPECT_EQ(code_of(fs->open(path)), Code::not_found) << path;
    EXPECT_EQ(code_of(fs->remove_file(path)), Code::not_found) << path;
    EXPECT_EQ(code_of(fs->rename_new(path, kAside)), Code::not_found) << path;
    EXPECT_EQ(code_of(fs->rename_new(kStaged, path)), Code::unsupported) << path;
    EXPECT_EQ(code_of(fs->replace(kStaged, path)), Code::unsupported) << path;
  }
  EXPECT_EQ(code_of(fs->rename_new(kStaged, "dir/other")), Code::unsupported);
  EXPECT_EQ(code_of(fs->make_directory("DIR", 0755)), Code::unsupported);
  EXPECT_EQ(code_of(fs->rename_new(kStaged, kFile)), Code::exists);
  EXPECT_EQ(read(kFile), "old");
}

TEST_F(WindowsDisk, AShortNameDoesNotLeadIntoTheOwnDirectory) {
  WIN32_FIND_DATAW found{};
  ::FindClose(::FindFirstFileW(win32::widen_path(root + "/.syncline").c_str(), &found));
  const std::string alias = win32::narrow(found.cAlternateFileName);
  ASSERT_NE(alias, "") << "run this on a volume with 8.3 names";
  EXPECT_EQ(code_of(fs->open(alias + "/staging/swap-new")), Code::not_found);
  EXPECT_FALSE(fs->rename_new(kStaged, alias + "/folder"));
}

TEST_F(WindowsDisk, ForbiddenNamesReachNoOtherFile) {
  for (const char* path : {"Dir\\A.jpg", "Dir/A.jpg:x", "Dir/A.jpg.", "..\\up", "nul", "\xff"}) {
    EXPECT_EQ(code_of(fs->stat(path)), Code::not_found) << path;
    EXPECT_EQ(code_of(fs->rename_new(kStaged, path)), Code::unsupported) << path;
  }
}

TEST_F(WindowsDisk, AFileThatTheNodeHasOpenBlocksNoApplication) {
  const auto file = fs->open(kFile).value();
  const std::function<void()> steps[] = {
      [] {},
      [&] { EXPECT_EQ(file->guard(File::Purpose::change), false); },
      [&] { EXPECT_EQ(read(*file), "old"); },
      [&] { EXPECT_TRUE(file->stat()); },
      [&] { EXPECT_FALSE(file->written_since_guard()); },
      [&] { EXPECT_TRUE(file->set_attributes(std::nullopt, 0)); }};
  for (const auto& step : steps) {
    step();
    EXPECT_TRUE(application(kFile, GENERIC_WRITE | DELETE, 0)) << "after step " << &step - steps;
  }
  std::filesystem::rename(root + '/' + kStaged, root + '/' + kFile);
  EXPECT_EQ(code_of(file->stat()), Code::busy);
}

// Opens the file with every access and every share mode, while the node works on it. With oplocks,
// one read or observation makes no open fail. Without them, only an open fails that conflicts with
// what the work needs. An open that has waited for one read can still fail on the next, so each
// round begins only after the open that has met the last one.
TEST_F(WindowsDisk, AnApplicationsOpenFailsOnlyIfItConflicts) {
  enum Work { scan, send, observe };
  for (const Work work : {scan, send, observe}) {
    std::atomic<unsigned> rounds = 0, ended_opens = 0;
    const std::jthread node([&](const std::stop_token& stop) {
      for (; !stop.stop_requested(); ++rounds) {
        (void)fs->list("Dir");
        (void)fs->stat(kFile);
        auto file = work == scan ? nullptr : fs->open(kFile).value_or(nullptr);
        const bool may_read = file && (work == send || file->guard(File::Purpose::read) == false);
        if (may_read) read(*file);
        if (may_read && work == observe) file->written_since_guard();
        file.reset();
        for (const unsigned seen = ended_opens; ended_opens == seen && !stop.stop_requested();)
          std::this_thread::yield();
      }
    });
    for (const DWORD access : std::array<DWORD, 3>{GENERIC_READ, GENERIC_WRITE, DELETE}) {
      for (DWORD share = 0; share <= win32::kShareAll; ++share) {
        const bool needs_oplock = (work != scan && (share & FILE_SHARE_READ) == 0) ||
                                  (work == observe && access == GENERIC_WRITE);
        if (needs_oplock && win32::is_wine()) continue;
        for (unsigned opens = 0, until = rounds + 10; opens < 200 || rounds < until; ++opens) {
          ASSERT_TRUE(application(kFile, access, share)) << work << ' ' << access << ' ' << share;
          ++ended_opens;
        }
      }
    }
  }
}

// The handle is the one with which Windows moves a file into a directory. If a probe is refused
// beside it, then the move fails beside the probe.
TEST_F(WindowsDisk, TheWatchersProbeSharesADirectoryWithAMoveIntoIt) {
  const auto paths = win32::Resolver::open_root(root).value();
  std::vector<WatchEvent> events;
  win32::ChangeTranslator translator(*paths, [&](const WatchEvent& e) { events.push_back(e); });
  const auto move = application("Dir", FILE_ADD_FILE, FILE_SHARE_READ | FILE_SHARE_WRITE);
  ASSERT_TRUE(move);
  const win32::DirectoryChanges::Change changes[] = {{FILE_ACTION_MODIFIED, "Dir"}};
  translator.translate(changes, false);
  EXPECT_EQ(translator.probe(), INFINITE);
  ASSERT_EQ(events.size(), 1u);
  EXPECT_EQ(events[0].kind, WatchEvent::Kind::attributes);
  EXPECT_TRUE(events[0].directory);
}

// .NET opens the DLLs of a running site like this.
TEST_F(WindowsDisk, AFileThatIsSharedForDeletionIsSwappedWhileItIsOpen) {
  const auto site = application(kFile, GENERIC_READ, FILE_SHARE_READ | FILE_SHARE_DELETE);
  ASSERT_TRUE(site);
  EXPECT_EQ(fs->open(kFile).value()->guard(File::Purpose::change), false);
  ASSERT_TRUE(fs->rename_new(kFile, kAside));
  ASSERT_TRUE(fs->rename_new(kStaged, kFile));
  EXPECT_EQ(read(kFile), "new");
}

// Wine has no junctions, so the test plants the file that an escaped rename would leave.
TEST_F(WindowsDisk, NothingIsRenamedOnADiskThatFailsTheJunctionCheck) {
  write(".syncline/escaped", "");
  EXPECT_EQ(code_of(fs->rename_new(kStaged, "Dir/new")), Code::refused);
  EXPECT_EQ(code_of(fs->rename_new(kFile, kAside)), Code::refused);
  ASSERT_TRUE(fs->remove_file(".syncline/escaped"));
  EXPECT_TRUE(fs->rename_new(kStaged, "Dir/new"));
  EXPECT_TRUE(fs->list(".syncline/junction").value().empty());
}

// Wine grants no oplock. There this shows only that the file is opened without one.
TEST_F(WindowsDisk, AnApplicationWaitsForAHandleWithAnOplock) {
  const auto paths = win32::Resolver::open_root(root).value();
  std::optional held(win32::NtFile::open(paths->root().get(), kFile, win32::kExcludeWriters,
                                         win32::NtFile::Oplock::if_possible, kFile)
                         .value());
  ASSERT_EQ(held->has_oplock(), !win32::is_wine());
  auto opened =
      std::async(std::launch::async, [&] { return !!application(kFile, GENERIC_WRITE, 0); });
  while (opened.wait_for(std::chrono::milliseconds(1)) != std::future_status::ready)
    if (held && held->is_wanted()) held.reset();
  EXPECT_EQ(opened.get(), !win32::is_wine());
}

TEST_F(WindowsDisk, WritersAreSeenAlsoAfterTheFileWasReplaced) {
  const auto file = fs->open(kFile).value();
  auto writer = application(kFile, GENERIC_WRITE, win32::kShareAll);
  EXPECT_EQ(file->guard(File::Purpose::read), true);
  writer.reset();
  ASSERT_EQ(file->guard(File::Purpose::change), false);
  ASSERT_TRUE(fs->rename_new(kFile, kAside));
  ASSERT_TRUE(fs->rename_new(kStaged, kFile));
  EXPECT_EQ(read(kFile), "new");
  EXPECT_EQ(read(*file), "old");
  EXPECT_FALSE(file->guard_broken());
  write(kAside, "late write");
  EXPECT_TRUE(file->guard_broken());
}

TEST_F(WindowsDisk, AnUploadBetweenTheTwoRenamesSurvives) {
  write("upload", "upload");
  ASSERT_TRUE(fs->rename_new(kFile, kAside));
  std::filesystem::rename(root + "/upload", root + '/' + kFile);
  EXPECT_EQ(code_of(fs->rename_new(kStaged, kFile)), Code::exists);
  EXPECT_EQ(read(kFile), "upload");
}

TEST_F(WindowsDisk, ALockedFileIsBusyAndStays) {
  const auto reader = application(kFile, GENERIC_READ, FILE_SHARE_READ);
  EXPECT_EQ(code_of(fs->rename_new(kFile, kAside)), Code::busy);
  EXPECT_EQ(code_of(fs->replace(kStaged, kFile)), Code::busy);
  EXPECT_EQ(code_of(fs->remove_file(kFile)), Code::busy);
  EXPECT_EQ(read(kFile), "old");
}

TEST_F(WindowsDisk, ErrorCodesMatchTheFileSystemInterface) {
  EXPECT_EQ(code_of(fs->remove_directory("Dir")), Code::exists);
  EXPECT_EQ(code_of(fs->remove_directory(kFile)), Code::not_found);
  EXPECT_EQ(code_of(fs->stat("Dir/A.jpg/below")), Code::not_found);
  EXPECT_EQ(code_of(fs->rename_new(kStaged, "missing/a")), Code::not_found);
  EXPECT_EQ(code_of(fs->set_attributes(kFile, 0755, 0)), Code::not_found);
  EXPECT_EQ(code_of(fs->clone(kFile, kStaged)), Code::exists);
}

TEST_F(WindowsDisk, TimesAreRoundedDownAndSurviveTheRename) {
  ASSERT_TRUE(fs->open(kStaged).value()->set_attributes(0600, 1'600'000'000'123'456'789));
  ASSERT_TRUE(fs->replace(kStaged, kFile));
  EXPECT_EQ(fs->stat(kFile).value().fingerprint.mtime_ns, 1'600'000'000'123'456'700);
}

TEST_F(WindowsDisk, AFileGetsThePermissionsOfItsNewPlace) {
  open_to_everybody("Dir");
  if (win32::is_wine()) win32::make_private(for_acl(kStaged).get());  // Wine inherits nothing
  EXPECT_FALSE(win32::Security(for_acl(kStaged).get()).lets_all_read());
  ASSERT_TRUE(fs->rename_new(kStaged, "Dir/new"));
  EXPECT_TRUE(win32::Security(for_acl("Dir/new").get()).lets_all_read());
  ASSERT_TRUE(fs->rename_new("Dir/new", ".syncline/kept"));
  EXPECT_TRUE(win32::Security(for_acl(".syncline/kept").get()).is_private());
}

TEST_F(WindowsDisk, AReplacedFileKeepsItsOwnPermissions) {
  for (const char* path : {"Dir", kStaged}) win32::make_private(for_acl(path).get());
  open_to_everybody(kFile);
  ASSERT_TRUE(fs->rename_new(kFile, kAside));
  ASSERT_TRUE(fs->rename_new(kStaged, kFile));
  EXPECT_TRUE(win32::Security(for_acl(kFile).get()).lets_all_read());
}

TEST_F(WindowsDisk, AnOwnDirectoryThatOthersCanEnterIsRefused) {
  open_to_everybody(".syncline");
  ASSERT_TRUE(fs->check_root());
  EXPECT_EQ(code_of(fs->open(kStaged)), Code::refused);
}

TEST(WindowsSpellings, TheIndexKnowsTheRealNameOfADeletedFile) {
  using Paths = std::vector<std::string>;
  const auto kv = make_memory_kv();
  const auto index = Index::open(*kv).value();
  for (const std::string path : {"Dir/Är-Я.jpg", "Dir/är-я.jpg", "Dir/Är-Я.jpg2", "b"}) {
    PathEntry entry{.live = Record{}, .disk = OnDisk{}};
    entry.live->folder = 1;
    entry.live->path = path;
    entry.live->dot = entry.disk->dot = {ActorId::from("0123456789abcdef"), 1};
    entry.live->content.kind = entry.disk->state.content.kind = Kind::file;
    if (path == "Dir/är-я.jpg") entry.disk.reset();  // only on Linux
    index->put(1, path, entry);
  }
  ASSERT_TRUE(index->commit());
  EXPECT_EQ(known_spellings(*index, 1, "dIR/äR-я.JPG"), Paths{"Dir/Är-Я.jpg"});
  EXPECT_EQ(known_spellings(*index, 1, "B"), Paths{"b"});
  EXPECT_EQ(known_spellings(*index, 1, "dir/är"), Paths{});
}

TEST(WindowsArguments, SurviveQuoting) {
  for (const wchar_t* argument : {L"", L"C:\\a b\\", L"a\\\"b", L"\"", L"\\\\host\\x"}) {
    int count = 0;
    wchar_t** words =
        ::CommandLineToArgvW((L"program " + win32::quote_argument(argument)).c_str(), &count);
    ASSERT_EQ(count, 2);
    EXPECT_STREQ(words[1], argument);
    ::LocalFree(words);
  }
}

}  // namespace
}  // namespace syncline
