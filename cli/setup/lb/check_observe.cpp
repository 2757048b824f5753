#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <filesystem>
#include <future>
#include <random>
#include <span>
#include <utility>

#include "cli/ask.h"
#include "cli/setup/lb/site.h"
#include "cli/site_files.h"
#include "protocol/address.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

constexpr unsigned kMissAttempts = 64;  // enough for a balancer to pick every server
// How often a probe is read again before the check gives up. The pauses begin short, and add up to
// the timeout, because the probe may still be on its way to the server that gets the read.
constexpr unsigned kRepeatedReads = 4;
constexpr std::uint64_t kPauseGrowth = 4;
constexpr unsigned kMaxRedirects = 16;
constexpr std::size_t kProbeBytes = 8 * 1024;
constexpr std::size_t kConcurrentPurges = 16;  // each waits some seconds for every server's disk

std::string bytes_of(const LbProbe& probe) {
  std::string out;
  for (std::size_t i = 0; out.size() < kProbeBytes; ++i)
    out += fmt::format("{} {}\n", probe.name, i);
  out.resize(kProbeBytes);
  return out;
}

// Returns the paths, relative to `folder`, of the files that hold one of the probes. An upload page
// may give a file any name in any directory, so only its bytes tell.
std::map<std::string, LbProbe*> find_probes(const std::string& folder,
                                            std::vector<LbProbe>& probes) {
  namespace fs = std::filesystem;
  std::map<std::string, LbProbe*> by_bytes, found;
  for (LbProbe& probe : probes) by_bytes[bytes_of(probe)] = &probe;
  std::error_code error, ignored;
  for (fs::recursive_directory_iterator
           at(folder, fs::directory_options::skip_permission_denied, error),
       end;
       !error && at != end; at.increment(error)) {
    if (at->path().filename() == ".syncline" || is_mount_below(folder, at->path().string())) {
      at.disable_recursion_pending();
      continue;
    }
    if (at->is_symlink(ignored) || at->file_size(ignored) != kProbeBytes) continue;
    const std::string path = at->path().lexically_relative(folder).generic_string();
    const auto probe = by_bytes.find(read_file_below(folder, path, kProbeBytes).value_or(""));
    if (probe != by_bytes.end()) found[path] = probe->second;
  }
  return found;
}

// Returns the directories of a folder that may be served at `url_path`, each with a final slash.
// The folder itself comes first: "", "content/images/" and "images/" for /content/images/{name}.
std::vector<std::string> directories_for(const std::string& url_path) {
  std::vector<std::string> directories{""};
  const std::size_t end = url_path.rfind('/', url_path.find_first_of("?{")) + 1;
  for (std::size_t start = 1; start < end; start = url_path.find('/', start) + 1) {
    const std::string directory = url_path.substr(start, end - start);
    // This keeps the probes out of ".." and .syncline.
    if (("/" + directory).find("/.") == std::string::npos) directories.push_back(directory);
  }
  return directories;
}

class SiteProber {
 public:
  SiteProber(const LbCheckOptions& options, LbSite balancer, std::vector<LbSite> servers)
      : o_(options), balancer_(std::move(balancer)), servers_(std::move(servers)) {}

  Result<LbObservation> run(LbRotation rotation, const LbProgress& progress) {
    seen_.rotation = std::move(rotation);
    for (std::size_t i = 0; i < servers_.size(); ++i) check_server(i);
    if (!o_.member || o_.upload_is_described) probe_by_upload();
    if (o_.member && seen_.probes.empty() && !probe_by_writing())
      return fail(Error::Code::io,
                  fmt::format("cannot write into {}; run this as root", o_.member->folder.path));
    progress(seen_, LbStage::test_files);
    if (seen_.is_served) {
      probe_missing_file();
      probe_fetch_on_miss();
    }
    progress(seen_, LbStage::missing_files);
    probe_barriers();
    progress(seen_, LbStage::barrier);
    return std::move(seen_);
  }

 private:
  struct Read {
    int status = -1;
    bool right = false;
    std::string server;
  };

  std::string random_name() { return fmt::format("syncline-check-{:08x}.bin", random_()); }

  // Stops after the first upload if that cannot be read by its name: it may be hard to remove.
  void probe_by_upload() {
    say_step("Uploading test files, and reading them back.");
    bool is_renamed = false;
    for (std::uint32_t i = 0; i < o_.probes && !is_renamed && !is_interrupted(); ++i) {
      LbProbe& probe = seen_.probes.emplace_back();
      probe.name = random_name();
      upload(probe);
      read_back(probe, i);
      is_renamed = i == 0 && is_taken(probe.upload_status) && !first_served({&probe, 1});
    }
    if (!is_renamed) wait_for_all();
    remove_uploads();
    if (!is_renamed) return;
    seen_.renamed = seen_.probes.front();
    seen_.probes.clear();
  }

  // Writes a probe into `directory` of a folder of the member and reads it, unless it cannot be
  // written.
  std::optional<LbProbe> write_probe(const std::string& folder, const std::string& root,
                                     const std::string& directory) {
    LbProbe probe;
    // The same names each time, because every node remembers a purged path for ever.
    probe.name = fmt::format("syncline-check-{:.8}-{}.bin", to_hex(o_.member->status.id), written_);
    probe.stored_as = directory + probe.name;
    probe.folder = folder;
    probe.root = root;
    remove_file_below(root, probe.stored_as);  // of a check that was killed
    if (!create_public_file(root, probe.stored_as, bytes_of(probe))) return std::nullopt;
    probe.upload_status = 201;
    read_back(probe, written_++);
    return probe;
  }

  // Adds one probe to `trials` for each directory of `folders` that the URL may stand for. Their
  // names differ, so that a read tells which directory is served. Returns that probe, or null.
  const LbProbe* try_folders(std::span<const FolderStatus> folders, std::vector<LbProbe>& trials) {
    const std::size_t earlier = trials.size();
    const auto directories = directories_for(balancer_.path_of(o_.read_path, "{name}"));
    for (const FolderStatus& folder : folders) {
      for (const std::string& directory : directories) {
        if (is_interrupted() || (!trials.empty() && trials.back().first_right)) break;
        if (auto probe = write_probe(folder.name, folder.path, directory))
          trials.push_back(*std::move(probe));
      }
    }
    return trials.size() == earlier ? nullptr : first_served(std::span(trials).subspan(earlier));
  }

  // Returns false if no folder can be written.
  bool probe_by_writing() {
    say_step("Writing test files into the folder, and reading them through the load balancer.");
    seen_.written_locally = true;
    std::vector<LbProbe> trials;
    const LbProbe* served = try_folders({&o_.member->folder, 1}, trials);
    if (!served) served = try_folders(o_.member->other_folders, trials);
    if (trials.empty()) return false;
    seen_.is_served = served != nullptr;
    bool is_written = true;
    if (served) {
      seen_.probes.push_back(*served);
      std::erase_if(trials, [&](const LbProbe& p) { return p.name == seen_.probes.front().name; });
      is_written = write_further_probes();
      wait_for_all();
    } else {
      seen_.probes = std::exchange(trials, {});
      ask_servers_again();
    }
    erase_written(trials);
    return is_written;
  }

  // Writes them beside the first probe. Returns false on failure.
  bool write_further_probes() {
    const LbProbe first = seen_.probes.front();
    const std::string directory = first.stored_as.substr(0, first.stored_as.rfind(first.name));
    while (seen_.probes.size() < o_.probes && !is_interrupted()) {
      auto probe = write_probe(first.folder, first.root, directory);
      if (!probe) return false;
      seen_.probes.push_back(*std::move(probe));
    }
    return true;
  }

  // Returns the member's counters of requests for missing files, as text.
  std::optional<std::string> miss_counters() const {
    const auto http = parse_address(o_.member->status.http);
    if (!http) return std::nullopt;
    const Address node{http->is_loopback() ? http->host : "127.0.0.1", http->port};
    const auto answer = LbSite{"http://" + node.text(), "/"}.client().Get("/metrics");
    const std::size_t at =
        answer ? answer->body.find("syncline_file_requests_total{") : std::string::npos;
    if (at == std::string::npos) return std::nullopt;
    return answer->body.substr(at, answer->body.find('#', at) - at);
  }

  void probe_missing_file() {
    LbProbe missing;
    missing.name = random_name();
    seen_.missing_status = read(balancer_, missing).status;
  }

  // Uploads spread too fast to be missed at will, so this asks for a file that nobody has.
  void probe_fetch_on_miss() {
    const auto before = o_.member && o_.member->status.ready ? miss_counters() : std::nullopt;
    if (!before || is_interrupted()) return;
    LbProbe missing;
    missing.name = random_name();
    for (const LbSite& server : servers_) read(server, missing);
    for (unsigned i = 0; i < kMissAttempts && miss_counters() == before; ++i)
      read(balancer_, missing);
    if (const auto after = miss_counters()) seen_.misses_reach_node = after != before;
  }

  void probe_barriers() {
    say_step(fmt::format("Requesting the page {} through the load balancer.", o_.app_path));
    seen_.barriers.push_back(probe_barrier(o_, balancer_, turns_for_all(o_)));
    for (std::size_t i = 0; i < servers_.size(); ++i) {
      seen_.barriers.push_back(probe_barrier(o_, servers_[i], 1));
      seen_.barriers.back().server = seen_.servers[i].name;
    }
  }

  void check_server(std::size_t i) {
    LbCheckServer server{o_.servers[i], o_.servers[i], -1};
    // Any response may carry the server's name.
    for (const std::string& path :
         {std::string("/"), servers_[i].path_of(o_.read_path, "syncline-check"),
          std::string(kLbReadyPath)}) {
      const auto answer = servers_[i].client().Get(path);
      if (!answer) continue;
      if (answer->has_header(kLbServerHeader))
        server.name = answer->get_header_value(kLbServerHeader);
      if (path == kLbReadyPath) server.ready = answer->status;
    }
    seen_.servers.push_back(std::move(server));
  }

  Read read(const LbSite& site, const LbProbe& probe) const {
    const std::string path = site.path_of(o_.read_path, probe.name);
    auto& client = site.client();
    auto answer = client.Get(path);
    // nginx redirects to the same address after a fetch on miss.
    for (unsigned i = 0; i < kMaxRedirects && answer && answer->status == 307; ++i)
      answer = client.Get(path);
    if (!answer) return {};
    return {answer->status, answer->status == 200 && answer->body == bytes_of(probe),
            answer->get_header_value(kLbServerHeader)};
  }

  Read read_through_balancer(const LbProbe& probe) {
    Read done = read(balancer_, probe);
    if (!done.server.empty() &&
        std::ranges::find(seen_.readers, done.server) == seen_.readers.end())
      seen_.readers.push_back(done.server);
    return done;
  }

  void upload(LbProbe& probe) {
    auto& client = balancer_.client();
    const std::string path = balancer_.path_of(o_.upload_path, probe.name);
    constexpr const char* type = "application/octet-stream";
    const httplib::MultipartFormDataItems form{{o_.form, bytes_of(probe), probe.name, type}};
    const auto answer = !o_.form.empty()     ? client.Post(path, form)
                        : o_.method == "PUT" ? client.Put(path, bytes_of(probe), type)
                                             : client.Post(path, bytes_of(probe), type);
    if (!answer) return;
    probe.upload_status = answer->status;
    probe.taken_by = answer->get_header_value(kLbServerHeader);
  }

  void read_back(LbProbe& probe, std::uint32_t number) {
    const Read first = read_through_balancer(probe);
    probe.first_read = first.status;
    probe.first_right = first.right;
    probe.read_from = first.server;
    // With exactly two requests per probe, a round robin of two would send all uploads to one
    // server.
    if (number % 2 == 1) read_through_balancer(probe);
    for (const LbSite& server : servers_) probe.at_once.push_back(read(server, probe).right);
    probe.in_the_end = probe.at_once;
  }

  // Returns the first of `probes` that the balancer serves within the timeout, or null.
  const LbProbe* first_served(std::span<const LbProbe> probes) const {
    for (const LbProbe& probe : probes)
      if (probe.first_right) return &probe;
    std::uint64_t waited_ms = 0;
    for (unsigned left = kRepeatedReads; left-- > 0 && !is_interrupted();) {
      std::uint64_t due_ms = o_.timeout_ms;
      for (unsigned i = 0; i < left; ++i) due_ms /= kPauseGrowth;
      poll_site(due_ms - std::exchange(waited_ms, due_ms), [] { return false; });  // a pause
      for (const LbProbe& probe : probes)
        if (read(balancer_, probe).right) return &probe;
    }
    return nullptr;
  }

  // Reads the probes that a server has not had yet. Returns whether all servers have all of them.
  bool ask_servers_again() {
    bool all = true;
    for (LbProbe& p : seen_.probes) {
      for (std::size_t s = 0; s < servers_.size() && is_taken(p.upload_status); ++s) {
        if (!p.in_the_end[s]) p.in_the_end[s] = read(servers_[s], p).right;
        all = all && p.in_the_end[s];
      }
    }
    return all;
  }

  void wait_for_all() {
    poll_site(o_.timeout_ms, [&] { return ask_servers_again(); });
  }

  // Removes the files that probe_by_writing() made, and their past: `syncline deleted` would list
  // them. Never do this for a path that the site has chosen: it could have the past of any file
  // erased. A server that cannot confirm a purge now obeys it later, so the answers do not matter.
  void erase_written(std::vector<LbProbe>& unserved_trials) {
    say_step("Removing the test files from all servers.");
    std::deque<std::future<void>> purges;
    const auto erase = [&](LbProbe& probe) {
      probe.removed = remove_file_below(probe.root, probe.stored_as);
      if (!*probe.removed) return;
      if (purges.size() == kConcurrentPurges) purges.pop_front();  // waits for it
      purges.push_back(std::async(std::launch::async, [this, &probe] {
        const PurgeRequest purge{
            .folder = probe.folder, .path = probe.stored_as, .never_renamed = true};
        (void)ask(o_.member->home, purge);
      }));
    };
    std::ranges::for_each(unserved_trials, erase);
    std::ranges::for_each(seen_.probes, erase);
  }

  bool is_deleted_at(const LbSite& site, const LbProbe& probe) const {
    const auto answer = site.client().Delete(site.path_of(o_.read_path, probe.name));
    return answer && answer->status / 100 == 2;
  }

  void remove_uploads() {
    const auto is_pending = [](const LbProbe& p) {
      return is_taken(p.upload_status) && !p.removed;
    };
    const auto erase_in = [&](const FolderStatus& folder) {
      for (const auto& [path, probe] : find_probes(folder.path, seen_.probes)) {
        probe->stored_as = path;
        probe->folder = folder.name;
        probe->root = folder.path;
        probe->removed = remove_file_below(folder.path, path) && probe->removed.value_or(true);
      }
      return std::ranges::none_of(seen_.probes, is_pending);
    };
    // Another server may have taken an upload, so it may not be here yet.
    const auto erase_arrived = [&] {
      return erase_in(o_.member->folder) || std::ranges::any_of(o_.member->other_folders, erase_in);
    };
    if (o_.member) poll_site(o_.timeout_ms, erase_arrived);
    for (LbProbe& probe : seen_.probes) {
      if (!is_pending(probe)) continue;
      const auto deletes = [&](const LbSite& site) { return is_deleted_at(site, probe); };
      probe.removed = deletes(balancer_) || std::ranges::any_of(servers_, deletes);
    }
  }

  const LbCheckOptions& o_;
  LbSite balancer_;
  std::vector<LbSite> servers_;
  std::mt19937 random_{std::random_device{}()};
  LbObservation seen_;
  std::uint32_t written_ = 0;  // probes that went straight into a folder
};

}  // namespace

Result<LbObservation> observe(const LbCheckOptions& options, const LbProgress& progress) {
  auto balancer = lb_site_of(options.url, options.headers);
  if (!balancer) return std::unexpected(balancer.error());
  if (options.servers.size() > limits::lb_check_servers)
    return fail(Error::Code::invalid, fmt::format("at most {} --server", limits::lb_check_servers));
  std::vector<LbSite> servers;
  for (const std::string& url : options.servers) {
    auto server = lb_site_of(url, options.headers);
    if (!server) return std::unexpected(server.error());
    // A server with several sites must get the name that the balancer passes on.
    if (!server->headers.contains("Host"))
      server->headers.emplace("Host", balancer->origin.substr(balancer->origin.rfind('/') + 1));
    servers.push_back(*std::move(server));
  }
  auto rotation = observe_rotation(options, *balancer, progress);
  if (!rotation) return std::unexpected(rotation.error());
  balancer->cookies = rotation->cookies;
  auto seen = SiteProber(options, *std::move(balancer), std::move(servers))
                  .run(*std::move(rotation), progress);
  if (is_interrupted()) return fail(Error::Code::io, "the check was interrupted");
  return seen;
}

}  // namespace syncline
