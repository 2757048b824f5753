// The Watcher of Windows. A thread of its own reads the changes, so that the kernel's buffer does
// not overflow while the loop is busy.
#include <condition_variable>
#include <deque>
#include <thread>

#include "storage/watch/change_translator_win32.h"
#include "storage/win32/socket_win32.h"

namespace syncline::win32 {
namespace {

constexpr std::size_t kQueuedEventsMax = 65'536;
constexpr std::chrono::milliseconds kCatchUpTimeout{100};  // the loop's thread waits

WatchEvent whole_folder(WatchEvent::Kind kind, std::string reason) {
  return {kind, "", {}, true, true, std::move(reason)};
}

// Wine extends a recursive watch only to directories that are opened, and keeps their old names
// after a rename. It forgets a directory when a watch on that directory ends.
void renew_wine_watches(Resolver& paths, const std::string& root, const std::string& directory) {
  if (!directory.empty())
    (void)DirectoryChanges::start(root + '/' + directory, FILE_NOTIFY_CHANGE_DIR_NAME);
  const auto items =
      paths.open(directory, kListDirectory, NtFile::Oplock::none).and_then(&NtFile::list);
  for (const DirectoryItem& item : items.value_or(std::vector<DirectoryItem>{})) {
    if (item.type == FileType::directory && !is_own_path(item.name))
      renew_wine_watches(paths, root, directory.empty() ? item.name : directory + '/' + item.name);
  }
}

class WindowsWatcher final : public Watcher {
 public:
  WindowsWatcher(std::string root, std::shared_ptr<Resolver> paths, UdpSocket ready)
      : root_(std::move(root)), paths_(std::move(paths)), ready_(std::move(ready)) {}
  ~WindowsWatcher() override {
    ::SetEvent(stopping_.get());
    thread_.join();
  }

  int fd() const override { return ready_.fd(); }
  bool drain(const Sink& sink, std::size_t budget) override;
  bool catch_up() override;
  bool settled() const override { return true; }
  WatchHealth health() const override { return {1, 0, ""}; }
  void refresh() override {}

 private:
  void run();
  Status watch();
  void publish(std::vector<WatchEvent> events);
  std::uint64_t take_catch_up_request();
  void confirm_catch_up(std::uint64_t request);

  const std::string root_;
  const std::shared_ptr<Resolver> paths_;
  const UdpSocket ready_;
  const Handle stopping_ = make_event();
  const Handle catch_up_wanted_ = make_event();
  std::mutex mutex_;  // protects the next three
  std::deque<WatchEvent> queue_;
  std::uint64_t catch_ups_requested_ = 0;
  std::uint64_t catch_ups_done_ = 0;
  std::condition_variable caught_up_;
  std::thread thread_{[this] { run(); }};
};

// The folder stops at root_lost, and is opened again some seconds later. Until the first rescan
// event it would wait for this watcher instead.
void WindowsWatcher::run() {
  if (const Status ended = watch(); !ended)
    publish({whole_folder(WatchEvent::Kind::rescan, ended.error().message),
             whole_folder(WatchEvent::Kind::root_lost, ended.error().message)});
}

Status WindowsWatcher::watch() {
  // Two requests, because a change does not say whether a name that is gone was a directory.
  const auto directories = DirectoryChanges::start(root_, FILE_NOTIFY_CHANGE_DIR_NAME);
  if (!directories) return std::unexpected(directories.error());
  const auto files =
      DirectoryChanges::start(root_, FILE_NOTIFY_CHANGE_FILE_NAME | FILE_NOTIFY_CHANGE_SIZE |
                                         FILE_NOTIFY_CHANGE_LAST_WRITE);
  if (!files) return std::unexpected(files.error());

  std::vector<WatchEvent> events{whole_folder(WatchEvent::Kind::rescan, "start")};
  ChangeTranslator translator(*paths_, [&](WatchEvent&& e) { events.push_back(std::move(e)); });
  const HANDLE awaited[] = {stopping_.get(), (*directories)->event(), (*files)->event(),
                            catch_up_wanted_.get()};
  std::uint64_t answered = 0;
  for (;;) {
    const DWORD timeout_ms = translator.probe();
    publish(std::exchange(events, {}));
    confirm_catch_up(answered);
    const DWORD woken = ::WaitForMultipleObjects(std::size(awaited), awaited, FALSE, timeout_ms);
    if (woken == WAIT_OBJECT_0) return {};
    if (woken == WAIT_FAILED) return os_error(::GetLastError(), "watch", root_);
    const std::uint64_t requested = take_catch_up_request();
    if (std::exchange(answered, requested) != requested) translator.end_backoff();
    // Twice each: what came after a request had completed is in the next one.
    for (DirectoryChanges* source :
         {directories->get(), files->get(), directories->get(), files->get()}) {
      const auto changes = source->take();
      if (changes)
        translator.translate(*changes, source == directories->get());
      else if (changes.error().code == Error::Code::full)
        events.push_back(whole_folder(WatchEvent::Kind::rescan, changes.error().message));
      else
        return std::unexpected(changes.error());
    }
  }
}

void WindowsWatcher::publish(std::vector<WatchEvent> events) {
  if (events.empty()) return;
  for (const WatchEvent& event : events)
    if (event.subtree && is_wine()) renew_wine_watches(*paths_, root_, event.path);
  std::unique_lock lock(mutex_);
  const bool was_empty = queue_.empty();
  if (queue_.size() >= kQueuedEventsMax)
    queue_ = {whole_folder(WatchEvent::Kind::rescan, "too many changes at once")};
  std::ranges::move(events, std::back_inserter(queue_));
  lock.unlock();
  if (was_empty) ready_.wake();
}

bool WindowsWatcher::catch_up() {
  std::unique_lock lock(mutex_);
  const std::uint64_t request = ++catch_ups_requested_;
  ::SetEvent(catch_up_wanted_.get());
  return caught_up_.wait_for(lock, kCatchUpTimeout, [&] { return catch_ups_done_ >= request; });
}

std::uint64_t WindowsWatcher::take_catch_up_request() {
  const std::lock_guard lock(mutex_);
  ::ResetEvent(catch_up_wanted_.get());
  return catch_ups_requested_;
}

void WindowsWatcher::confirm_catch_up(std::uint64_t request) {
  const std::lock_guard lock(mutex_);
  catch_ups_done_ = request;
  caught_up_.notify_all();
}

bool WindowsWatcher::drain(const Sink& sink, std::size_t budget) {
  char wake[UdpSocket::kWakeBytes];
  ::recv(ready_.get(), wake, sizeof wake, 0);
  for (; budget > 0; --budget) {
    std::unique_lock lock(mutex_);
    if (queue_.empty()) return false;
    WatchEvent event = std::move(queue_.front());
    queue_.pop_front();
    lock.unlock();
    sink(std::move(event));
  }
  return true;
}

}  // namespace
}  // namespace syncline::win32

namespace syncline {

Result<std::unique_ptr<Watcher>> open_watcher(const std::string& root) {
  auto paths = win32::Resolver::open_root(root);
  if (!paths) return std::unexpected(paths.error());
  auto ready = win32::UdpSocket::bind_loopback();
  if (!ready) return std::unexpected(ready.error());
  return std::make_unique<win32::WindowsWatcher>(root, *std::move(paths), *std::move(ready));
}

}  // namespace syncline
