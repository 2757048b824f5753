#include "node/check/probes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sodium.h>
#include <uv.h>

#include <atomic>
#include <thread>

#include "node/loop/clock.h"
#include "storage/watch/watcher.h"

namespace syncline {
namespace {

using namespace std::chrono_literals;
using Grade = CheckDiagnostic::Grade;

constexpr auto kEventTimeout = 5s;
constexpr auto kRaceTime = 500ms;

struct Answer {
  Grade grade;
  std::string text;
};

// What one experiment works with.
struct Bench {
  FileSystem& fs;
  const std::string& root;
  Watcher* watcher;                // null if the system cannot watch
  std::string file;                // exists, and has a random name
  std::vector<std::string>& made;  // the files and symlinks to remove in the end
};

// A file as an application has it open. Nothing is written through it.
class ApplicationFile {
 public:
  ApplicationFile(const Bench& bench, int flags) {
    const std::string path = bench.root + '/' + bench.file;
    fd_ = uv_fs_open(nullptr, &request_, path.c_str(), flags | UV_FS_O_NOFOLLOW | UV_FS_O_NONBLOCK,
                     0, nullptr);
    uv_fs_req_cleanup(&request_);
  }
  ~ApplicationFile() {
    if (is_open()) uv_fs_close(nullptr, &request_, fd_, nullptr);
  }
  bool is_open() const { return fd_ >= 0; }

 private:
  uv_fs_t request_;
  int fd_;
};

Status make_file(const Bench& bench, const std::string& path) {
  return bench.fs.open_new(path, 0600).and_then([&](const auto& file) {
    bench.made.push_back(path);
    return file->write_at(0, "x");
  });
}

Answer broken(const Error& error) { return {Grade::bad, error.message}; }

Answer either(bool good, std::string yes, std::string no) {
  return good ? Answer{Grade::ok, std::move(yes)} : Answer{Grade::note, std::move(no)};
}

std::string time_since(Clock::time_point start) {
  return fmt::format("{:.1f} ms", std::chrono::duration<double>(Clock::now() - start) / 1ms);
}

bool await_event(Watcher& watcher, const std::string& path) {
  bool seen = false;
  for (const auto until = Clock::now() + kEventTimeout; !seen && Clock::now() < until;) {
    std::this_thread::yield();
    watcher.drain([&](WatchEvent&& event) { seen = seen || event.path == path; }, 64);
  }
  return seen;
}

Answer probe_events(const Bench& bench) {
  const Answer blind{Grade::note, "not reported: only the periodic scan finds changes"};
  if (!bench.watcher) return blind;
  if (const auto health = bench.watcher->health(); !health.problem.empty())
    return {Grade::note, health.problem};
  const auto start = Clock::now();
  if (const Status made = make_file(bench, "below/new"); !made) return broken(made.error());
  if (!await_event(*bench.watcher, "below/new")) return blind;
  return {Grade::ok, "reported after " + time_since(start)};
}

Answer probe_writers(const Bench& bench) {
  const auto file = bench.fs.open(bench.file);
  if (!file) return broken(file.error());
  const bool idle_at_first = (*file)->open_for_writing() == false;
  const ApplicationFile writer(bench, UV_FS_O_WRONLY);
  return either(idle_at_first && (*file)->open_for_writing() == true,
                "detected, and not sent until they are closed",
                "not detected: a file is sent when it is closed or has stopped changing");
}

// The application asks for what is easiest to refuse: no sharing on Windows, no waiting on Linux.
Answer probe_refusals(const Bench& bench) {
  if (bench.watcher) bench.fs.track_writes(bench.watcher->write_tracker());
  std::atomic<bool> over = false;
  std::thread node([&] {
    for (char byte[1]; !over; std::this_thread::sleep_for(1ms)) {
      if (bench.watcher) bench.watcher->drain([](WatchEvent&&) {}, 1024);
      const auto file = bench.fs.open(bench.file).value_or(nullptr);
      if (file && file->guard(File::Purpose::read) != true && file->read_at(0, byte))
        file->written_since_guard();
    }
  });
  unsigned opens = 0, refused = 0;
  for (const auto until = Clock::now() + kRaceTime; Clock::now() < until; ++opens) {
    refused += !ApplicationFile(bench, UV_FS_O_WRONLY | UV_FS_O_EXLOCK).is_open();
    std::this_thread::sleep_for(1ms);
  }
  over = true;
  node.join();
  bench.fs.track_writes({});
  return {refused == 0 ? Grade::ok : Grade::note,
          fmt::format("{} of {} failed while Syncline was reading the file", refused, opens)};
}

// Takes the way of a received file, out of .syncline.
Answer probe_replacing(const Bench& bench) {
  FileSystem& fs = bench.fs;
  const std::string staged = fmt::format("{}/{}", kOwnDirectory, bench.file);
  (void)fs.make_directory(kOwnDirectory, 0700);
  Status done = make_file(bench, staged);
  if (done && fs.exchange(staged, bench.file)) return {Grade::ok, "atomically"};
  if (done) done = fs.rename_new(bench.file, bench.made.emplace_back(staged + "-old"));
  if (done) done = fs.rename_new(staged, bench.file);
  if (!done) return broken(done.error());
  return {Grade::note, "in two steps: for a moment a reader finds no file"};
}

Answer probe_readers(const Bench& bench) {
  const ApplicationFile reader(bench, UV_FS_O_RDONLY);
  return either(probe_replacing(bench).grade != Grade::bad, "can be replaced",
                "are replaced only when the reader has closed them");
}

Result<FileStat> stat_after_setting(const Bench& bench, std::uint32_t mode, std::int64_t mtime_ns) {
  return bench.fs.open(bench.file)
      .and_then([&](const auto& file) { return file->set_attributes(mode, mtime_ns); })
      .and_then([&] { return bench.fs.stat(bench.file); });
}

Answer probe_times(const Bench& bench) {
  (void)bench.fs.probe();  // as a node does; other lines tell why it would refuse the disk
  constexpr std::int64_t just_before_a_step = 1'600'000'000'000'000'000 - 1;
  const auto stat = stat_after_setting(bench, 0600, just_before_a_step);
  if (!stat) return broken(stat.error());
  const std::int64_t grain = just_before_a_step - stat->fingerprint.mtime_ns + 1;
  return either(grain == bench.fs.traits().time_grain_ns, fmt::format("kept to {} ns", grain),
                fmt::format("off by {} ns, so they differ between servers", grain - 1));
}

Answer probe_modes(const Bench& bench) {
  const auto stat = stat_after_setting(bench, 0640, 0);
  if (stat && stat->mode == 0640) return {Grade::ok, "kept"};
  return {bench.fs.traits().modes ? Grade::bad : Grade::note, "not kept on this server"};
}

Answer probe_case(const Bench& bench) {
  if (const Status made = make_file(bench, "Case"); !made) return broken(made.error());
  if (bench.fs.stat("case"))
    return {Grade::bad,
            "'case' and 'Case' are treated as one name, so the wrong file could be deleted"};
  return either(make_file(bench, "case").has_value(), "'a' and 'A' are two files",
                "only one of 'a' and 'A' can be on this server");
}

Answer probe_names(const Bench& bench) {
  const std::pair<const char*, std::string> names[] = {{"a:b", "a:b"},
                                                       {"a?", "a?"},
                                                       {"nul", "nul"},
                                                       {"a final dot", "dot."},
                                                       {"Unicode", "ä漢😀"},
                                                       {"not UTF-8", "\xff"},
                                                       {"255 bytes", std::string(255, 'n')}};
  std::vector<const char*> refused;
  for (const auto& [label, name] : names)
    if (!make_file(bench, name) || !bench.fs.stat(name)) refused.push_back(label);
  return either(refused.empty(), "all supported",
                fmt::format("not on this server: {}", fmt::join(refused, ", ")));
}

Answer probe_symlinks(const Bench& bench) {
  const bool is_made = bench.fs.make_symlink("link", "target").has_value();
  if (is_made) bench.made.emplace_back("link");
  return either(is_made, "kept", "not on this server");
}

Answer probe_flush(const Bench& bench) {
  const auto start = Clock::now();
  const Status flushed = bench.fs.sync_all();
  return flushed ? Answer{Grade::ok, "takes " + time_since(start)} : broken(flushed.error());
}

constexpr std::pair<const char*, Answer (*)(const Bench&)> kProbes[] = {
    {"changes", probe_events},
    {"half-written files", probe_writers},
    {"application's opens", probe_refusals},
    {"replacing a file", probe_replacing},
    {"files being read", probe_readers},
    {"times", probe_times},
    {"modes", probe_modes},
    {"case", probe_case},
    {"unusual names", probe_names},
    {"symlinks", probe_symlinks},
    {"flush", probe_flush},
};

}  // namespace

std::vector<CheckDiagnostic> run_probes(FileSystem& fs, const std::string& root) {
  (void)fs.make_directory("below", 0700);
  std::vector<CheckDiagnostic> diagnostics;
  std::vector<std::string> files;
  for (const auto& [question, probe] : kProbes) {
    // A watcher opens new files itself, which would disturb the other experiments.
    const bool watches = probe == probe_events || probe == probe_refusals;
    const auto watcher = watches ? open_watcher(root).value_or(nullptr) : nullptr;
    const bool started = watcher && await_event(*watcher, "");
    const Bench bench{fs, root, started ? watcher.get() : nullptr,
                      fmt::format("file-{:08x}", randombytes_random()), files};
    const Status made = make_file(bench, bench.file);
    Answer answer = made ? probe(bench) : broken(made.error());
    diagnostics.push_back({question, answer.grade, std::move(answer.text)});
  }
  for (const std::string& file : files) (void)fs.remove_file(file);
  (void)fs.remove_directory("below");
  (void)fs.remove_directory(fmt::format("{}/junction", kOwnDirectory));  // see check_junctions()
  (void)fs.remove_directory(kOwnDirectory);
  return diagnostics;
}

}  // namespace syncline
