#pragma once
#include <set>
#include <string>

#include "node/replica/base/jobs.h"
#include "node/replica/base/problems.h"
#include "node/replica/ledger/ledger.h"

namespace syncline::core {

// What the parts of one Tree share: the ledger narrowed to the folder, and the folder's status.
class FolderScope {
 public:
  FolderScope(Env& environment, Ledger& all, FolderId folder, const FolderSettings& folder_settings)
      : id(folder),
        settings(folder_settings),
        env(environment),
        index(env.index),
        ledger(all),
        policy(all.add_policy(folder, settings.mode)),
        problems(env, folder),
        jobs(env, folder) {}
  FolderScope(const FolderScope&) = delete;
  ~FolderScope() { ledger.remove_policy(id); }

  const FolderId id;
  const FolderSettings settings;
  Env& env;
  const Index& index;
  Ledger& ledger;
  Policy& policy;
  Problems problems;
  Jobs jobs;

  // Only the Tree changes these four.
  std::string stop_reason;            // empty while the folder is synced
  bool paused = false;                // an administrator has stopped it
  bool scanned = false;               // a scan has ended since the start, or since the last stop
  std::multiset<std::string> urgent;  // paths that readers wait for, once for each wait

  bool recovering = false;        // see PowerLoss, which sets it
  std::uint64_t progress_ms = 0;  // when a peer's bytes last arrived, or a version was applied

  bool stopped() const { return !stop_reason.empty(); }
  static std::string scanned_key(FolderId folder) { return "scanned/" + std::to_string(folder); }
  bool was_never_scanned() const { return env.load(scanned_key(id)).empty(); }
  std::uint64_t now_ms() const { return env.now.mono_ms; }

  // See Ledger and Index.
  PathEntry get(std::string_view path) const { return ledger.get(id, path); }
  void set(const std::string& path, const PathEntry& entry) { ledger.set(id, path, entry); }
  void amend(const std::string& path, const PathEntry& entry) { ledger.amend(id, path, entry); }
  IndexCounts counts() const { return index.counts(id); }
  bool has_live_child(const std::string& path) const { return index.has_live_child(id, path); }
  std::vector<Conflict> conflicts_of(const std::string& path) const {
    return index.conflicts_of(id, path);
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
  // Returns an open conflict of the path whose loser has this content.
  std::optional<Conflict> conflict_with(const std::string& path, const Hash128& content) const {
    for (const Conflict& conflict : conflicts_of(path)) {
      if (!conflict.resolved && conflict.loser.content.hash == content) return conflict;
    }
    return std::nullopt;
  }

  void post(const std::string& path, Note::Body note) { env.post(id, path, std::move(note)); }
  void look_at(const std::string& path) { env.emit(LookAt{id, path}); }
  void look_below(const std::string& path) { env.emit(LookAt{id, path, true}); }

  // Brings the entry's hold up to date. Returns true if the path must be left alone.
  bool hold_back(const std::string& path, const PathEntry& entry) {
    const Held held = policy.hold_for(path, entry);
    if (held != entry.held && (entry.live || entry.disk))
      amend(path, {entry.live, entry.disk, held});
    if (held != Held::no) post(path, PathChanged{});
    return held != Held::no;
  }
  // Ends the path's hold if it is `held`.
  void release(const std::string& path, Held held) {
    if (peek(path).held != held) return;
    PathEntry entry = get(path);
    entry.held = Held::no;
    set(path, entry);
  }
};

}  // namespace syncline::core
