#include "storage/index/index.h"

#include <map>
#include <set>

#include <fmt/format.h>

#include "protocol/access_rule.h"
#include "protocol/check.h"
#include "protocol/codec.h"
#include "protocol/limits.h"
#include "storage/index/entry_cache.h"
#include "storage/index/long_directories.h"
#include "storage/index/view.h"

namespace syncline {

// The state of an Index. Every change of a path goes through replace(), which keeps the cache, the
// counts and the secondary tables consistent with the entries.
struct Index::Impl {
  explicit Impl(Kv& store) : kv(store) {}

  IndexView view() const { return IndexView(kv, &batch); }
  const EntryCache::Known& entry(FolderId folder, std::string_view path) const {
    const auto* known = entries.find(folder, path);
    return known != nullptr ? *known : entries.put(folder, path, view().entry(folder, path));
  }
  // Returns nullopt for a directory that has a key range of its own.
  std::optional<LongDirectories::Below> count_below(FolderId folder,
                                                    std::string_view directory) const {
    if (!LongDirectories::is_long(directory)) return std::nullopt;
    return long_directories.below(view(), folder, directory);
  }
  void set(const Bytes& key, Bytes value, bool alone = false) {
    batch_bytes += value.size();
    lay_over(batch, key, KvChange(std::move(value), alone));
  }
  void drop(const Bytes& key) { lay_over(batch, key, std::nullopt); }
  void flag(Table table, FolderId folder, std::string_view path, bool was, bool is) {
    if (was == is) return;
    const Bytes key = entry_key(table, folder, path);
    if (is) {
      set(key, Bytes(path_in_value(path)), true);
    } else {
      drop(key);
    }
  }

  void store_position(const ActorId& actor, std::uint64_t seq) {
    Writer w;
    w.varint(seq);
    set(id_key(Table::vector, actor), w.take());
  }

  void load();
  void load_lost_deletions();
  void move_log(const Dot& was, const Dot& is, const LogTarget& target);
  void move_content(FolderId folder, std::string_view path, const PathEntry& was,
                    const PathEntry& is);
  void move_awaited(FolderId folder, std::string_view path, const PathEntry& was,
                    const PathEntry& is);
  void replace(FolderId folder, std::string_view path, const PathEntry& is);
  struct Counted {
    IndexCounts counts;
    bool changed = false;  // the next commit must write the counts
  };
  Counted& counted(FolderId folder) const;
  IndexCounts& counts_of(FolderId folder);  // returns the counts, and marks them as changed

  Kv& kv;
  KvOverlay batch;              // everything since the last commit
  std::size_t batch_bytes = 0;  // the size of the values in `batch`, including overwritten ones
  mutable EntryCache entries;
  mutable LongDirectories long_directories;
  // The directories in which web_configs_in() has lately found nothing. Each new version asks about
  // all directories above it, and the search takes several range queries.
  mutable std::map<FolderId, std::set<std::string, std::less<>>> without_web_config;
  std::vector<IndexListener*> listeners;
  VersionVector vector;
  // Caches each folder's counts, because the replica reads them for every event.
  mutable std::map<FolderId, Counted> counts;
  bool after_power_loss = false;
  // The keys in Table::dead of the paths for which has_lost_deletion() is true.
  std::set<Bytes> lost_deletions;
};

namespace {

constexpr std::string_view kPowerLossName = "power loss";
std::string recovery_name(FolderId folder) { return "recovery/" + std::to_string(folder); }
std::string old_copy_name(FolderId folder) { return "old copy/" + std::to_string(folder); }

// Returns one entry's contribution to the counts.
IndexCounts count(const PathEntry& e) {
  IndexCounts c;
  c.pending = e.pending() ? 1 : 0;
  c.unapplied = e.held == Held::unapplied ? 1 : 0;
  c.unpublished = e.held == Held::unpublished ? 1 : 0;
  if (!e.live) return c;
  switch (e.live->content.kind) {
    case Kind::deleted:
      c.tombstones = 1;
      break;
    case Kind::file:
      c.files = 1;
      c.bytes = e.live->content.size;
      c.pending_bytes = c.pending * c.bytes;
      break;
    case Kind::directory:
      c.directories = 1;
      break;
    case Kind::symlink:
      c.symlinks = 1;
      break;
    case Kind::value:
      break;
  }
  return c;
}

void shift(IndexCounts& c, const IndexCounts& minus, const IndexCounts& plus) {
  c.files += plus.files - minus.files;
  c.bytes += plus.bytes - minus.bytes;
  c.directories += plus.directories - minus.directories;
  c.symlinks += plus.symlinks - minus.symlinks;
  c.tombstones += plus.tombstones - minus.tombstones;
  c.pending += plus.pending - minus.pending;
  c.unapplied += plus.unapplied - minus.unapplied;
  c.unpublished += plus.unpublished - minus.unpublished;
  c.pending_bytes += plus.pending_bytes - minus.pending_bytes;
}

bool is_directory(const PathEntry& e) {
  return (e.live && e.live->content.kind == Kind::directory) ||
         (e.disk && e.disk->state.content.kind == Kind::directory);
}
bool is_live(const PathEntry& e) { return e.live && e.live->content.kind != Kind::deleted; }
bool is_listed(const PathEntry& e) {
  return e.held == Held::unapplied || e.held == Held::unpublished;
}
Dot dot_of(const PathEntry& e) { return e.live ? e.live->dot : Dot{}; }

// Returns the hash under which Table::content lists the path, or zero if it is not listed.
Hash128 indexed_content(const PathEntry& e) {
  const bool has =
      e.disk && e.disk->state.content.kind == Kind::file && e.disk->state.content.size > 0;
  return has ? e.disk->state.content.hash : Hash128{};
}

// Returns the content that a restore has yet to bring to this disk, or zero.
Hash128 awaited_by(const PathEntry& e) {
  return e.pending() && e.live->cause == Cause::restore ? e.live->content.hash : Hash128{};
}

bool keeps_bytes(const Conflict& c) { return !c.resolved && c.loser.content.kind == Kind::file; }
Table table_of(const Conflict& c) {
  return c.resolved ? Table::resolved_conflict : Table::open_conflict;
}

}  // namespace

bool PathEntry::behind() const {
  if (!live || live->folder == kClusterFolder) return false;
  if (live->content.kind == Kind::deleted) return disk && disk->state.present();
  return !disk || disk->dot != live->dot;
}

void Index::Impl::load() {
  const Bytes prefix(1, static_cast<char>(Table::vector)), last = prefix_end(prefix);
  for (const auto& [key, value] : kv.range(prefix, last, limits::vector_entries)) {
    Reader r(value);
    const std::uint64_t seq = r.varint();
    if (!r.done() || key.size() != 1 + ActorId::size) return view().damaged("a version vector");
    vector.raise(ActorId::from(BytesView(key).substr(1)), seq);
  }
}

void Index::Impl::load_lost_deletions() {
  for (const auto& [key, value] : kv.take_lost_changes()) {
    Reader r(key);
    if (!value || static_cast<Table>(r.u8()) != Table::dead) continue;
    const auto folder = static_cast<FolderId>(r.varint());
    const auto named = r.ok() ? decode_entry(folder, r.raw(r.left()), *value) : std::nullopt;
    if (named && named->entry.live && !named->entry.disk) lost_deletions.emplace(BytesView(key));
  }
}

Index::Impl::Counted& Index::Impl::counted(FolderId folder) const {
  const auto it = counts.find(folder);
  return it != counts.end() ? it->second
                            : counts.emplace(folder, Counted{view().counts(folder)}).first->second;
}

IndexCounts& Index::Impl::counts_of(FolderId folder) {
  Counted& known = counted(folder);
  known.changed = true;
  return known.counts;
}

void Index::Impl::move_log(const Dot& was, const Dot& is, const LogTarget& target) {
  if (was == is) return;
  Bytes value = encode_target(target);
  // Erase the old log entry only if it still points to this path. If a faulty member has used one
  // version id (dot) for two paths, the entry belongs to the later path.
  if (was.seq != 0 && view().get(log_key(was.actor, was.seq)) == value)
    drop(log_key(was.actor, was.seq));
  if (is.seq != 0) set(log_key(is.actor, is.seq), std::move(value));
}

void Index::Impl::move_content(FolderId folder, std::string_view path, const PathEntry& was,
                               const PathEntry& is) {
  const Hash128 before = indexed_content(was), after = indexed_content(is);
  if (before == after) return;
  if (!before.is_zero()) drop(content_key(before, folder, path));
  if (!after.is_zero()) set(content_key(after, folder, path), Bytes(path_in_value(path)));
}

void Index::Impl::move_awaited(FolderId folder, std::string_view path, const PathEntry& was,
                               const PathEntry& is) {
  const Hash128 before = awaited_by(was), after = awaited_by(is);
  if (before == after) return;
  if (!before.is_zero()) drop(awaited_key(folder, before, path));
  if (!after.is_zero()) set(awaited_key(folder, after, path), "");
}

void Index::Impl::replace(FolderId folder, std::string_view path, const PathEntry& is) {
  static const PathEntry nothing;
  const EntryCache::Known& known = entry(folder, path);  // valid until the entry is stored below
  const PathEntry& was = known ? *known : nothing;
  const bool empty = !is.live && !is.disk, is_new = !was.live && !was.disk;
  if (!is_new && (empty || is_live(was) != is_live(is)))
    drop(entry_key(is_live(was) ? Table::live : Table::dead, folder, path));
  if (!empty)
    set(entry_key(is_live(is) ? Table::live : Table::dead, folder, path), encode_entry(path, is));
  move_log(dot_of(was), dot_of(is), {.folder = folder, .path = std::string(path), .loser = {}});
  move_content(folder, path, was, is);
  move_awaited(folder, path, was, is);
  flag(Table::pending, folder, path, was.pending(), is.pending());
  flag(Table::held, folder, path, is_listed(was), is_listed(is));
  shift(counts_of(folder), count(was), count(is));
  long_directories.on_entry(folder, path, was, is);
  if (is_new && is_access_rule(path))
    without_web_config[folder].erase(std::string(parent_path(path)));
  for (IndexListener* listener : listeners) listener->on_entry(folder, path, was, is);
  entries.put(folder, path, empty ? std::nullopt : std::optional(is));
  if (is_new && is_directory(is) && !view().may_have_below(folder, path))
    entries.put_new(folder, path);
}

Index::Index(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Index::~Index() = default;

void Index::add_listener(IndexListener& listener) { impl_->listeners.push_back(&listener); }

Result<std::unique_ptr<Index>> Index::open(Kv& kv) {
  std::unique_ptr<Index> index(new Index(std::make_unique<Impl>(kv)));
  const Bytes key = name_key(Table::schema, "");
  std::uint32_t schema = 0;  // stays 0 for a new, empty database
  if (const auto value = kv.get(key)) {
    Reader r(*value);
    schema = r.u32();
    if (!r.done() || schema == 0)
      return fail(Error::Code::invalid, "the index names no schema version");
    if (schema != schema_version) {
      return fail(Error::Code::unsupported,
                  fmt::format("the index has schema {}, from {} program; this one knows {}", schema,
                              schema < schema_version ? "an older" : "a newer", schema_version));
    }
  } else if (!kv.range("", "", 1).empty()) {
    return fail(Error::Code::invalid, "the database is not a Syncline index");
  }
  index->impl_->load();
  index->impl_->load_lost_deletions();
  if (schema == 0) index->write_schema();
  if (kv.recovery().power_loss) index->put_meta(kPowerLossName, "1");
  index->impl_->after_power_loss = index->meta(kPowerLossName).has_value();
  // The changes above are committed together, so that none can become durable alone. Commit even if
  // there are none, because that reports any corruption that the reads above have found.
  if (auto done = index->commit(); !done) return std::unexpected(done.error());
  return index;
}

IndexView Index::view() const { return impl_->view(); }

void Index::set_raw(const Bytes& key, std::optional<Bytes> value) {
  if (value) {
    impl_->set(key, *std::move(value));
  } else {
    impl_->drop(key);
  }
}

void Index::write_schema() {
  Writer w;
  w.u32(schema_version);
  impl_->set(name_key(Table::schema, ""), w.take());
}

std::optional<PathEntry> Index::get(FolderId folder, std::string_view path) const {
  return impl_->entry(folder, path);
}

const PathEntry* Index::peek(FolderId folder, std::string_view path) const {
  const EntryCache::Known& known = impl_->entry(folder, path);
  return known ? &*known : nullptr;
}

void Index::put(FolderId folder, std::string_view path, const PathEntry& entry) {
  CHECK(is_canonical_path(path), path);
  CHECK(!entry.live || (entry.live->folder == folder && entry.live->path == path), path);
  impl_->replace(folder, path, entry);
}

void Index::erase(FolderId folder, std::string_view path) {
  impl_->replace(folder, path, PathEntry{});
}

std::optional<Conflict> Index::conflict(FolderId folder, std::string_view path,
                                        const Dot& loser) const {
  return impl_->view().conflict(folder, path, loser);
}

void Index::put_conflict(const Conflict& entry) {
  const Record& loser = entry.loser;
  const auto was = conflict(loser.folder, loser.path, loser.dot);
  if (was && was->resolved != entry.resolved)
    impl_->drop(conflict_key(table_of(*was), loser.folder, loser.path, loser.dot));
  Writer w;
  write(w, entry);
  impl_->set(conflict_key(table_of(entry), loser.folder, loser.path, loser.dot), w.take());
  impl_->move_log(was ? was->dot : Dot{}, entry.dot,
                  {.folder = loser.folder, .path = loser.path, .loser = loser.dot});
  if (was && keeps_bytes(*was)) impl_->drop(loser_key(was->loser.content.hash, loser.dot));
  if (keeps_bytes(entry)) impl_->set(loser_key(loser.content.hash, loser.dot), "");
  auto& open = impl_->counts_of(loser.folder).open_conflicts;
  if (was && !was->resolved) --open;
  if (!entry.resolved) ++open;
  for (IndexListener* listener : impl_->listeners) listener->on_conflict_stored(entry);
  if (was || entry.resolved) return;
  for (IndexListener* listener : impl_->listeners) listener->on_new_conflict(entry);
}

std::vector<Conflict> Index::conflicts(FolderId folder, bool include_resolved,
                                       std::size_t limit) const {
  auto out = impl_->view().conflicts(folder_key(Table::open_conflict, folder), limit);
  if (!include_resolved) return out;
  auto more =
      impl_->view().conflicts(folder_key(Table::resolved_conflict, folder), limit - out.size());
  out.insert(out.end(), std::make_move_iterator(more.begin()), std::make_move_iterator(more.end()));
  return out;
}

std::vector<Conflict> Index::open_conflicts_after(FolderId folder, std::string_view path,
                                                  const Dot& loser, std::size_t limit) const {
  const Bytes all = folder_key(Table::open_conflict, folder);
  const Bytes first =
      path.empty() ? all : conflict_key(Table::open_conflict, folder, path, loser) + '\0';
  return impl_->view().conflicts(first, prefix_end(all), limit);
}

std::vector<Conflict> Index::conflicts_of(FolderId folder, std::string_view path) const {
  std::vector<Conflict> out;
  for (const Table table : {Table::open_conflict, Table::resolved_conflict}) {
    for (Conflict& c : impl_->view().conflicts(conflict_key(table, folder, path), SIZE_MAX))
      out.push_back(std::move(c));
  }
  return out;
}

std::vector<Conflict> Index::conflicts_below(FolderId folder, std::string_view path, Bytes& cursor,
                                             std::size_t limit) const {
  const Bytes subtree = path.empty() ? Bytes() : (path_key(path) + '\0').substr(0, kPathHeadBytes);
  std::vector<Conflict> out;
  for (const Table table : {Table::open_conflict, Table::resolved_conflict}) {
    const Bytes all = folder_key(table, folder) + subtree;
    if (!cursor.empty() && !cursor.starts_with(all)) continue;
    const Bytes first = cursor.empty() ? all : cursor + '\0';
    for (Conflict& c : impl_->view().conflicts(first, prefix_end(all), limit - out.size()))
      out.push_back(std::move(c));
    cursor.clear();
    if (out.size() < limit) continue;
    cursor = conflict_key(table, folder, out.back().loser.path, out.back().loser.dot);
    break;
  }
  return out;
}

std::vector<Conflict> Index::open_conflicts_of(FolderId folder, std::string_view path) const {
  if (counts(folder).open_conflicts == 0) return {};
  return impl_->view().conflicts(conflict_key(Table::open_conflict, folder, path), SIZE_MAX);
}

std::vector<Conflict> Index::resolved_conflicts_of(FolderId folder, std::string_view path,
                                                   const Dot& first, std::size_t limit) const {
  const Bytes all = conflict_key(Table::resolved_conflict, folder, path);
  const Bytes middle = conflict_key(Table::resolved_conflict, folder, path, first);
  auto out = impl_->view().conflicts(middle, prefix_end(all), limit);
  if (out.size() == limit) return out;
  for (Conflict& c : impl_->view().conflicts(all, middle, limit - out.size()))
    out.push_back(std::move(c));
  return out;
}

void Index::erase_conflict(const Conflict& entry) {
  const Record& loser = entry.loser;
  CHECK(entry.resolved, loser.path);
  impl_->drop(conflict_key(Table::resolved_conflict, loser.folder, loser.path, loser.dot));
  impl_->move_log(entry.dot, {}, {.folder = loser.folder, .path = loser.path, .loser = loser.dot});
}

bool Index::conflict_needs(const Hash128& content) const {
  const Bytes prefix = loser_key(content);
  return !impl_->view().range(prefix, prefix_end(prefix), 1).empty();
}

bool Index::restore_needs(FolderId folder, const Hash128& content) const {
  const Bytes prefix = awaited_key(folder, content, "");
  return !impl_->view().range(prefix, prefix_end(prefix), 1).empty();
}

const VersionVector& Index::vector() const { return impl_->vector; }

void Index::advance(const ActorId& actor, std::uint64_t seq) {
  if (seq <= impl_->vector.get(actor)) return;
  impl_->vector.raise(actor, seq);
  impl_->store_position(actor, seq);
}

void Index::advance(const VersionVector& positions) {
  const VersionVector higher = positions.beyond(impl_->vector);
  impl_->vector.merge(higher);
  for (const auto& [actor, seq] : higher.entries()) impl_->store_position(actor, seq);
}

std::vector<LogEntry> Index::log(const ActorId& actor, std::uint64_t after, std::size_t max_entries,
                                 std::size_t max_bytes) const {
  return impl_->view().log(actor, after, max_entries, max_bytes);
}

bool Index::has_live_child(FolderId folder, std::string_view directory) const {
  if (impl_->entries.is_leaf(folder, directory)) return false;
  const auto counted = impl_->count_below(folder, directory);
  return counted ? counted->live > 0 : impl_->view().has_live_child(folder, directory);
}

std::vector<std::string> Index::web_configs_in(FolderId folder, std::string_view directory) const {
  constexpr std::size_t kMaxRemembered = 1024;
  auto& without = impl_->without_web_config[folder];
  if (without.contains(directory)) return {};
  const std::size_t name_at = directory.empty() ? 0 : directory.size() + 1;
  std::vector<std::string> found;
  const auto collect = [&](const std::string& rule) {
    if (!rule.ends_with(kUsualRuleNames.front()) && peek(folder, rule)) found.push_back(rule);
    return false;
  };
  const auto name_after = [&](const std::string& rule) -> std::optional<std::string> {
    const auto next = below(folder, directory, rule, 1);
    if (next.empty()) return std::nullopt;
    const std::string& path = next.front().first;
    return path.substr(name_at, path.find('/', name_at) - name_at);
  };
  find_access_rule_in(directory, collect, name_after);
  if (without.size() >= kMaxRemembered) without.clear();
  if (found.empty()) without.emplace(directory);
  return found;
}

bool Index::may_have_on_disk_below(FolderId folder, std::string_view directory) const {
  const auto counted = impl_->count_below(folder, directory);
  return !counted || counted->on_disk > 0;
}

std::vector<std::pair<std::string, PathEntry>> Index::below(FolderId folder,
                                                            std::string_view directory,
                                                            std::string_view after,
                                                            std::size_t limit) const {
  const auto counted = impl_->count_below(folder, directory);
  if (counted && counted->entries == 0) return {};
  return impl_->view().below(folder, directory, after, limit);
}

std::vector<std::string> Index::pending(FolderId folder, std::string_view after,
                                        std::size_t limit) const {
  return impl_->view().paths(Table::pending, folder, after, limit);
}

std::vector<std::string> Index::held(FolderId folder, std::string_view after,
                                     std::size_t limit) const {
  return impl_->view().paths(Table::held, folder, after, limit);
}

std::vector<std::string> Index::paths_with(FolderId folder, const Hash128& content,
                                           std::size_t limit) const {
  return impl_->view().paths_with(folder, content, limit);
}

bool Index::after_power_loss() const { return impl_->after_power_loss; }

void Index::begin_recovery(const std::vector<FolderId>& folders) {
  if (!meta(kPowerLossName)) return;
  drop_meta(kPowerLossName);
  for (const FolderId folder : folders) begin_recovery_of(folder);
}

// A folder that is still recovering from an earlier power loss keeps the older version vector,
// because the files written since then have not been checked yet.
void Index::begin_recovery_of(FolderId folder) {
  if (is_recovering(folder)) return;
  Writer w;
  write(w, impl_->vector);
  put_meta(recovery_name(folder), w.data());
}

std::optional<VersionVector> Index::recovery(FolderId folder) const {
  const auto value = meta(recovery_name(folder));
  if (!value) return std::nullopt;
  Reader r(*value);
  return read_vector(r, limits::vector_entries);
}

void Index::end_recovery(FolderId folder) {
  drop_meta(recovery_name(folder));
  const Bytes prefix = folder_key(Table::dead, folder);
  std::erase_if(impl_->lost_deletions, [&](const Bytes& key) { return key.starts_with(prefix); });
}

bool Index::has_lost_deletion(FolderId folder, std::string_view path) const {
  return impl_->lost_deletions.contains(entry_key(Table::dead, folder, path));
}

bool Index::is_old_copy(FolderId folder) const { return meta(old_copy_name(folder)).has_value(); }

void Index::set_old_copy(FolderId folder, bool is_old) {
  if (is_old) {
    put_meta(old_copy_name(folder), "1");
  } else if (is_old_copy(folder)) {
    drop_meta(old_copy_name(folder));
  }
}

std::shared_ptr<const Signature> Index::signature(const Hash128& content) const {
  const auto value = impl_->view().get(id_key(Table::signature, content));
  if (!value) return nullptr;
  auto decoded = decode_signature(*value);
  if (decoded) return std::make_shared<const Signature>(*std::move(decoded));
  impl_->view().damaged("a signature");
  return nullptr;
}

void Index::put_signature(const Hash128& content, const Signature& signature) {
  Bytes encoded = encode_signature(signature);
  if (encoded.size() > limits::kept_signature_bytes) return drop_signature(content);
  impl_->set(id_key(Table::signature, content), std::move(encoded));
}

void Index::drop_signature(const Hash128& content) {
  impl_->drop(id_key(Table::signature, content));
}

std::optional<Bytes> Index::meta(std::string_view name) const {
  return impl_->view().get(name_key(Table::meta, name));
}

std::optional<Bytes> Index::committed_meta(std::string_view name) const {
  return impl_->kv.get(name_key(Table::meta, name));
}

void Index::put_meta(std::string_view name, BytesView value) {
  impl_->set(name_key(Table::meta, name), Bytes(value));
}

void Index::drop_meta(std::string_view name) { impl_->drop(name_key(Table::meta, name)); }

std::vector<std::pair<std::string, Bytes>> Index::metas(std::string_view prefix) const {
  const Bytes first = name_key(Table::meta, prefix);
  auto out = impl_->view().range(first, prefix_end(first), SIZE_MAX);
  for (auto& [key, value] : out) key.erase(0, 1);  // remove the byte that names the table
  return out;
}

IndexCounts Index::counts(FolderId folder) const { return impl_->counted(folder).counts; }

Result<std::uint64_t> Index::commit() {
  for (IndexListener* listener : impl_->listeners) listener->before_commit();
  for (const auto& [folder, known] : impl_->counts) {
    if (known.changed) impl_->set(folder_key(Table::counts, folder), encode_counts(known.counts));
  }
  if (Status s = impl_->kv.apply_overlay(impl_->batch); !s)
    return std::unexpected(s.error());  // the batch is kept, so the caller can try again
  impl_->batch_bytes = 0;
  for (auto& [folder, known] : impl_->counts) known.changed = false;
  return impl_->kv.applied();
}

std::size_t Index::uncommitted_bytes() const { return impl_->batch_bytes; }

}  // namespace syncline
