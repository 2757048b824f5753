#pragma once
#include <set>
#include <string>

#include "node/replica/base/damaged_files.h"
#include "node/replica/base/jobs.h"
#include "node/replica/base/missing_rules.h"
#include "node/replica/base/path_table.h"
#include "node/replica/base/problems.h"
#include "node/replica/ledger/ledger.h"

namespace syncline::core {

// Where the bytes of a path's current version are, as far as the index knows.
enum class Location : std::uint8_t {
  here,
  coming,     // the version is yet to be applied to this disk
  elsewhere,  // only on other servers, because this disk cannot represent the path
  withheld,   // this node neither publishes nor replaces what is at the path
  nowhere,    // the path is unknown or deleted
};

// The state that all parts working on one folder (its observer, applier and so on) share, and
// shortcuts to the Ledger and the Index that fill in the folder's id. The folder's Tree owns it.
class FolderScope {
 public:
  FolderScope(Env& environment, Ledger& all, FolderId folder, const FolderSettings& folder_settings)
      : id(folder),
        settings(folder_settings),
        env(environment),
        index(env.index),
        ledger(all),
        policy(all.add_policy(folder, settings.mode)),
        paths(all.transitions(folder)),
        problems(env, folder),
        damaged(env, folder),
        jobs(env, folder),
        table(env, folder) {}
  FolderScope(const FolderScope&) = delete;
  ~FolderScope() { ledger.remove_policy(id); }

  const FolderId id;
  const FolderSettings settings;
  Env& env;
  const Index& index;
  Ledger& ledger;
  Policy& policy;
  Transitions paths;
  Problems problems;
  DamagedFiles damaged;
  Jobs jobs;
  PathTable table;

  // Only the Tree changes these three.
  std::string stop_reason;  // empty while the folder is synced
  bool paused = false;      // an administrator has stopped it
  bool scanned = false;     // a scan has ended since the start, or since the last stop

  // The paths that requests or other paths wait for, once for each; see Applier::set_urgent().
  std::multiset<std::string> urgent;

  // FirstContact sets these three. Only a folder that is `syncing` publishes files.
  enum class Stage : std::uint8_t { awaits_logs, awaits_rules, syncing };
  Stage stage = Stage::syncing;
  bool lacks_ignore_rules = false;  // the cluster has an ignore file that is not in effect here
  bool has_unread_files = false;    // it was bootstrapped, and the reads that had waited go on
  // Cleared by ClusterRules once a send-only folder obeys the ignore file that it does not get.
  bool awaits_cluster_rules = true;

  bool recovering = false;        // the folder is recovering from a power loss; set by PowerLoss
  std::uint64_t progress_ms = 0;  // when a peer's bytes last arrived, or a version was applied

  // True if the rules in effect are those of the ignore file on the disk, or if nothing else can be
  // expected, because that file is at fault.
  bool obeys_own_rules() const {
    const std::string path(kIgnoreFile);
    const Content file = disk_state(peek(path)).content;
    return !policy.rules || policy.rules->sources.own == source_of_rules(file) ||
           file.size > limits::ignore_file_bytes || problems.has_problem(path);
  }
  bool is_syncing() const { return stage == Stage::syncing; }
  bool stopped() const { return !stop_reason.empty(); }
  static std::string scanned_key(FolderId folder) { return "scanned/" + std::to_string(folder); }
  bool was_never_scanned() const { return env.load(scanned_key(id)).empty(); }
  // True in a new folder, or one whose index may be outdated, as after a power loss. After an
  // ordinary restart, the index already says what is on the disk.
  bool has_unfinished_index() const {
    return recovering || has_unread_files || (!scanned && was_never_scanned());
  }
  std::uint64_t now_ms() const { return env.now.mono_ms; }

  // These call the methods of the same names in Ledger and Index, for this folder.
  PathEntry get(std::string_view path) const { return ledger.get(id, path); }
  IndexCounts counts() const { return index.counts(id); }
  // True if a move would take a file into a cache, where no history would notice its deletion. Such
  // a file is copied instead, so that the history gets it under its old name.
  bool enters_cache(std::string_view source, const Record& target) const {
    return env.is_cached(target) && !env.caches_of(id).contains(source, target.content.kind);
  }
  bool has_live_child(const std::string& path) const { return index.has_live_child(id, path); }
  std::vector<Conflict> open_conflicts_of(const std::string& path) const {
    return index.open_conflicts_of(id, path);
  }
  // Returns the entry without a copy. It is valid until the next access to the index.
  const PathEntry& peek(std::string_view path) const {
    static const PathEntry unknown;
    const PathEntry* entry = index.peek(id, path);
    return entry ? *entry : unknown;
  }
  // Returns a path whose file has this content, or "".
  std::string path_with(const Hash128& content) const {
    const auto paths = index.paths_with(id, content, 1);
    return paths.empty() ? std::string() : paths.front();
  }
  // Returns an open conflict of the path whose losing version has this content.
  std::optional<Conflict> conflict_with(const std::string& path, const Hash128& content) const {
    for (const Conflict& conflict : open_conflicts_of(path)) {
      if (conflict.loser.content.hash == content) return conflict;
    }
    return std::nullopt;
  }

  void post(const std::string& path, InternalEvent::Body event) {
    env.post(id, path, std::move(event));
  }
  // Orders a scan of a subtree. Unlike with PathTable::order_scan(), no web request waits for it.
  void scan(const std::string& path) {
    env.emit(ScanSubtree{.folder = id, .path = path, .is_awaited = path.empty()});
  }

  Location locate(const std::string& path) const {
    if (peek(path).held != Held::no || policy.ignores_requested(path, peek(path)))
      return Location::withheld;
    if (problems.is_unsupported(path)) return Location::elsewhere;
    const PathEntry& entry = peek(path);
    if (!exists(entry)) return Location::nowhere;
    return entry.pending() ? Location::coming : Location::here;
  }
};

}  // namespace syncline::core
