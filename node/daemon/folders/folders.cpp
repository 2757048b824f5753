#include "node/daemon/folders/folders.h"

#include <fmt/ranges.h>
#include <spdlog/spdlog.h>

#include "node/folder/recovery/failed_sync.h"
#include "node/folder/recovery/generations.h"
#include "node/folder/recovery/tree_origin.h"
#include "node/home/folder_directory.h"
#include "node/home/folder_owner.h"
#include "node/home/home_folders.h"
#include "node/home/new_folder.h"
#include "node/replica/api/stored_rules.h"
#include "protocol/limits.h"
#include "protocol/subtree.h"
#include "protocol/text/native_path.h"
#include "protocol/text/text.h"
#include "storage/folder/history_files.h"
#include "storage/folder/marker.h"
#include "storage/index/durable_commit.h"

namespace syncline {

static std::string forgotten_key(FolderId id) { return "forgotten/" + std::to_string(id); }

void Folders::load() {
  driver_.index().add_listener(disk_changes_);
  driver_.index().add_listener(*this);
  for (const HomeFolder& folder : home_.folders) {
    const auto root = driver_.index().get(folder.id, kRootPath);
    const DiskState state = root && root->disk ? root->disk->state : DiskState{};
    const bool is_known = state.present() || driver_.index().counts(folder.id).files > 0;
    const Status recorded =
        is_known && !kOnWindows ? rebuild_missing_record(home_.path, folder, state) : Status{};
    if (!recorded) spdlog::warn("{}", recorded.error().message);
    open_folder(folder);
  }
  for (const FolderId id : declined()) {
    if (!find(id) && driver_.replica().has_had_folder(id) &&
        !driver_.index().meta(forgotten_key(id)))
      forgetting_.try_emplace(id);
  }
}

void Folders::on_entry(FolderId id, std::string_view path, const PathEntry& was,
                       const PathEntry& is) {
  if (FolderRunner* changed = runner(id)) changed->restores().on_entry(was, is);
  if (path == kRootPath && is.disk && (!was.disk || was.disk->state.local != is.disk->state.local))
    on_root_changed(id, is.disk->state);
}

// The site may have renamed the folder away, or may have had its mode changed again by now. So the
// index's state counts as well as the directory's present one.
void Folders::on_root_changed(FolderId id, const DiskState& root) {
  const auto open = slots_->get(id);
  if (!open || kOnWindows) return;
  if (const Status recorded = record_if_shared(home_.path, id, *open->fs, root); !recorded)
    spdlog::warn("{}", recorded.error().message);
  record_open_directory(id);
}

void Folders::record_open_directory(FolderId id) {
  const auto open = slots_->get(id);
  if (!open || !open->fs->check_root()) return;
  if (const Status recorded = record_directory(home_.path, id, *open->fs); !recorded)
    spdlog::warn("{}", recorded.error().message);
}

Result<std::shared_ptr<FileSystem>> Folders::open_for_command(const LocalFolder& folder,
                                                              const std::string& owner) const {
  return open_folder_directory(home_, folder.home, {.is_command = true, .owner = owner});
}

void Folders::poll() {
  for (const auto& f : folders_) {
    if (f->runner) f->runner->on_events_taken();
  }
  continue_removal();
  continue_forgetting();
}

bool Folders::is_reading(const LocalFolder& folder) const {
  const core::PathTable* table = driver_.replica().path_table(folder.id());
  return folder.runner && (folder.runner->scanning() || (table && table->is_reading()));
}

void Folders::stop() {
  // A slow backup may have copied the marker long after the files.
  for (const auto& f : folders_) skip_to_next_second(driver_.index(), f->id());
  (void)driver_.index().commit();
  for (const auto& f : folders_) {
    if (!f->runner) continue;
    if (is_reading(*f)) f->runner->save_removals();
    f->runner->renew_generation();
    f->runner->restores().save();
  }
  (void)driver_.index().commit();
  for (const auto& f : folders_) {
    f->lost_store.reset();
    f->runner.reset();
  }
}

Status Folders::sync_for_last_time() {
  return slots_->sync([this](FolderId id, const Error& why) {
    record_failed_sync(driver_.index(), id, *slots_->get(id)->fs, why);
    (void)driver_.index().commit();  // the caller reports the first error
  });
}

LocalFolder* Folders::find(FolderId id) const {
  const auto it = std::ranges::find_if(folders_, [id](const auto& f) { return f->id() == id; });
  return it == folders_.end() ? nullptr : it->get();
}

FolderRunner* Folders::runner(FolderId id) const {
  const LocalFolder* f = find(id);
  return f ? f->runner.get() : nullptr;
}

std::string Folders::name_of(FolderId id) const {
  const LocalFolder* f = find(id);
  return f ? f->home.name : "";
}

std::optional<FolderId> Folders::id_of(const std::string& name) const {
  const std::lock_guard lock(names_mutex_);
  return names_.contains(name) ? std::optional(names_.at(name)) : std::nullopt;
}

Result<LocalFolder*> Folders::named(const std::string& name) const {
  if (const auto id = id_of(name)) return find(*id);
  return fail(Error::Code::not_found,
              "this server has no folder named " + name + "; see: syncline folder list");
}

Result<LocalFolder*> Folders::named_or_only(const std::string& name) const {
  std::vector<std::string> names;
  for (const auto& f : folders_)
    if (!f->home.removing) names.push_back(f->home.name);
  if (!name.empty() || names.size() == 1) return named(name);
  return fail(Error::Code::invalid,
              fmt::format("this server has several folders; name the one you mean: {}",
                          fmt::join(names, ", ")));
}

// Keeps the last component, which may be a synced symlink. Also keeps what follows the directory of
// a folder, because a mount in there may hang, and would block the event loop.
template <class IsFolder>
static std::string without_symlinks_above(const std::string& path, IsFolder is_folder) {
  const std::size_t last = path.rfind('/');
  for (std::size_t slash = path.find('/', 1); slash < last; slash = path.find('/', slash + 1)) {
    const std::string above = real_path(path.substr(0, slash));
    if (is_folder(above) && is_canonical_path(path.substr(slash + 1)))
      return above + path.substr(slash);
  }
  return real_path(path.substr(0, last)) + path.substr(last);
}

// Returns the folder's path without symlinks, as far as those can be trusted.
static std::string location_of(const LocalFolder& folder) {
  if (const auto location = trusted_real_path(folder.path())) return *location;
  const auto open = folder.runner ? folder.runner->open() : nullptr;
  const std::string opened = open ? location_behind_unsafe_path(*open->fs) : "";
  return opened.empty() ? folder.path() : opened;
}

Result<Folders::Location> Folders::locate(const std::string& name, const std::string& given) const {
  const auto found = named(name);
  if (!found) return std::unexpected(found.error());
  Location place{*found, with_slashes(given)};
  std::string& path = place.path;
  while (path.ends_with('/')) path.pop_back();
  if (is_absolute_path(path)) {
    // Either path may lead through a symlink, so the second attempt resolves both.
    bool resolves = false;
    const auto root_of = [&](const LocalFolder& f) { return resolves ? location_of(f) : f.path(); };
    const auto holds = [&](const auto& f) {
      return !f->home.removing && is_below(path, root_of(*f));
    };
    auto it = std::ranges::find_if(folders_, holds);
    if (it == folders_.end()) {
      resolves = true;
      path = without_symlinks_above(path, [&](const std::string& above) {
        return std::ranges::any_of(folders_, [&](const auto& f) { return root_of(*f) == above; });
      });
      it = std::ranges::find_if(folders_, holds);
    }
    if (name.empty() && it != folders_.end()) place.folder = it->get();
    const std::string root = root_of(*place.folder);
    if (!is_below(path, root))
      return fail(Error::Code::not_found,
                  given + " is not inside " +
                      (name.empty() && folders_.size() > 1 ? "a folder of this server" : root));
    path.erase(0, root.size() + 1);
  }
  while (path.starts_with("./")) path.erase(0, 2);
  if (!is_canonical_path(path) || path == kRootPath || is_own_path(path))
    return fail(Error::Code::invalid, given + " is not a valid path inside the folder");
  return place;
}

std::vector<ClusterFolder> Folders::cluster_folders() const {
  std::vector<ClusterFolder> out;
  for (const auto& [path, value] : driver_.replica().values("folders")) {
    auto known = decode_folder(value);
    if (known && folder_path(known->id) == path && out.size() < limits::folders)
      out.push_back(*std::move(known));
  }
  return out;
}

std::vector<FolderId> Folders::declined() const {
  std::vector<FolderId> ids;
  for (const ClusterFolder& f : cluster_folders()) {
    const LocalFolder* local = find(f.id);
    if (local ? local->home.removing
              : home_.config.archive || driver_.replica().has_had_folder(f.id))
      ids.push_back(f.id);
  }
  return ids;
}

bool Folders::has_record(FolderId id) const {
  const PathEntry* entry = driver_.index().peek(kClusterFolder, folder_path(id));
  return entry && entry->live && entry->live->content.kind == Kind::value;
}

ClusterFolder Folders::generation_of(const std::string& name, std::uint32_t generation) const {
  if (generation > 0) return {folder_id_of(name, generation), name, {}, generation};
  // A node that has joined with another folder knows the founding one only from its record.
  const auto is_founding = [&](const auto& f) { return f.id == kFirstFolder && f.name == name; };
  const bool has_founded = std::ranges::any_of(home_.cluster.folders, is_founding) ||
                           std::ranges::any_of(cluster_folders(), is_founding);
  return {has_founded ? kFirstFolder : folder_id_of(name), name};
}

ClusterFolder Folders::latest_generation(const std::string& name) const {
  std::uint32_t generation = 0;
  while (generation < kMaxFolderGenerations && has_record(folder_id_of(name, generation + 1)))
    ++generation;
  return generation_of(name, generation);
}

bool Folders::has_several() const {
  return std::ranges::count_if(folders_, [](const auto& f) { return !f->home.removing; }) > 1;
}

Status Folders::save(const HomeFolder* added) const {
  std::vector<HomeFolder> list;
  for (const auto& f : folders_) list.push_back(f->home);
  if (added) list.push_back(*added);
  return save_folder_states(home_.path, list);
}

// Creates the folder's runner without starting it.
LocalFolder& Folders::open_folder(HomeFolder home) {
  LocalFolder& f = *folders_.emplace_back(std::make_unique<LocalFolder>());
  f.home = std::move(home);
  if (f.home.removing) return f;
  driver_.index().drop_meta(forgotten_key(f.id()));
  {
    const std::lock_guard lock(names_mutex_);
    names_[f.home.name] = f.id();
    names_.try_emplace("", f.id());
  }
  FolderRunner::Options options;
  options.id = f.id();
  options.name = f.home.name;
  options.path = f.path();
  options.server = home_.config.name;
  options.store_in_state_dir = fmt::format("{}/work/{:08x}", real_path(home_.path), f.id());
  options.identity = {home_.cluster.cluster, f.id()};
  options.key = &hash_key_;
  options.strict = f.home.settings.durability == DurabilityMode::strict;
  options.paused = f.home.paused;
  options.attributes = f.home.settings.attributes;
  options.missing_percent = static_cast<std::uint32_t>(home_.config.mass_delete_percent);
  options.rescan = std::chrono::seconds(home_.config.rescan_seconds);
  options.open_directory = [this, &f]() -> Result<std::shared_ptr<FileSystem>> {
    return open_folder_directory(home_, f.home);
  };
  options.adopt_directory = [this, &f] {
    return open_for_command(f).and_then([&](const std::shared_ptr<FileSystem>& fs) {
      return record_directory(home_.path, f.id(), *fs).transform([&] { return fs; });
    });
  };
  options.check_path = [path = f.path()] { return check_writable_directory(path); };
  options.is_disposable = [this, id = f.id()] { return driver_.replica().is_disposable(id); };
  options.caches = [this, id = f.id()] { return driver_.replica().caches(id); };
  options.is_index_stalled = [this] { return driver_.stalled(); };
  options.scan_backlog = [this, id = f.id()] {
    const core::PathTable* table = driver_.replica().path_table(id);
    return table ? table->scan_backlog() : 0;
  };
  options.shown = [this, id = f.id()](const std::string& path) {
    return driver_.replica().shown(id, path);
  };
  options.is_busy = [this, id = f.id()] { return driver_.replica().is_busy(id); };
  options.forget_disk = [this, id = f.id()](const std::string& after, const CopyLookup& copy) {
    return driver_.replica().forget_disk(id, after, copy);
  };
  slots_->put(f.id(), options.slot);
  const auto tell = [this, id = f.id()](Event e) {
    if (std::holds_alternative<DiskOpened>(e)) loop_.post([this, id] { on_opened(id); });
    driver_.post(std::move(e));
  };
  f.runner = std::make_unique<FolderRunner>(std::move(options), loop_, executor_, driver_.index(),
                                            driver_.kv(), tell);
  f.lost_store = std::make_unique<LostStore>(*f.runner, driver_, loop_, executor_);
  return f;
}

void Folders::on_opened(FolderId id) {
  const auto open = slots_->get(id);
  LocalFolder* f = find(id);
  if (!open || !f || !f->lost_store) return;
  record_open_directory(id);
  executor_.run("", Priority::bulk, [open] { open->folder->history().make_reserve(); });
  f->lost_store->on_opened(*open);
  driver_.post(Tick{});  // commits
}

Result<HomeFolder> Folders::validate(const FolderAddRequest& request,
                                     const ChooseGeneration& choose) const {
  std::vector<HomeFolder> others;
  for (const auto& f : folders_) others.push_back(f->home);
  const auto path = usable_folder(request.path, home_.path, others);
  if (!path) return std::unexpected(path.error());
  HomeFolder add;
  add.name = request.name.empty() ? path->substr(path->rfind('/') + 1) : request.name;
  if (!valid_folder_name(add.name))
    return fail(Error::Code::invalid, "\"" + printable(add.name) + "\" is not a valid folder name");
  const auto same = std::ranges::find(others, add.name, &HomeFolder::name);
  if (same != others.end() && same->removing)
    return fail(Error::Code::busy, add.name + " is still being removed; try again");
  if (same != others.end())
    return fail(Error::Code::exists, same->settings.path + " is already named " + add.name +
                                         "; choose another name with --name");
  const auto chosen = choose(add.name);
  if (!chosen) return std::unexpected(chosen.error());
  add.id = chosen->id;
  const auto taken = std::ranges::find(others, add.id, &HomeFolder::id);
  if (taken != others.end())
    return fail(Error::Code::refused,
                add.name + " has the same id as " + taken->name + "; use --name");
  if (others.size() >= limits::folders)
    return fail(Error::Code::full,
                "too many folders; remove one with: syncline folder remove NAME");
  const auto settings = read_folder_settings(home_.path, add.name);
  if (!settings) return std::unexpected(settings.error());
  const auto mode = request.mode.empty() ? settings->mode : mode_named(request.mode);
  const auto durability =
      request.durability.empty() ? settings->durability : durability_named(request.durability);
  if (!mode || !durability)
    return fail(Error::Code::invalid, "no such mode or durability; see config.toml");
  add.settings = *settings;
  add.settings.path = lasting_path(request.path);
  add.settings.durability = *durability;
  add.settings.mode = *mode;
  return open_file_system(add.settings.path)
      .and_then([&](const auto& files) { return check_new_directory(*files, request.owner); })
      .transform([&] { return add; });
}

// Makes sure that the index has no file of the folder on the disk. It knows the cluster's paths
// even without the folder, so it is read only if a power loss may have cut a removal short.
static void forget_earlier_disk(ReplicaDriver& driver, FolderId id) {
  Replica& replica = driver.replica();
  const bool may_have_files = replica.has_had_folder(id) && !driver.index().meta(forgotten_key(id));
  std::string at = replica.forget_disk(id, "");
  while (may_have_files && !at.empty()) at = replica.forget_disk(id, at);
  driver.index().put_meta(forgotten_key(id), "1");
}

Result<ControlReply> Folders::add(const FolderAddRequest& request, const ChooseGeneration& choose,
                                  const std::function<void()>& before_start) {
  NewFolder directory;
  if (const Status made = directory.create(request.path); !made)
    return std::unexpected(made.error());
  ClusterFolder known;
  auto add = validate(request, [&](const std::string& name) {
    return choose(name).transform([&](const ClusterFolder& chosen) { return known = chosen; });
  });
  if (!add) return std::unexpected(add.error());
  if (const Status good = check_writable_directory(add->settings.path); !good)
    return std::unexpected(good.error());
  auto files = open_file_system(add->settings.path);
  if (!files) return std::unexpected(files.error());
  // The site may have swapped the directory since validate().
  if (const Status good = check_new_directory(**files, request.owner).and_then([&] {
        return record_directory(home_.path, add->id, **files, Recording::anew);
      });
      !good)
    return std::unexpected(good.error());
  if (const Status marked = create_marker(**files, {home_.cluster.cluster, add->id}); !marked)
    return fail(marked.error().code,
                fmt::format("folder {}: {}", add->settings.path, marked.error().message));
  forgetting_.erase(add->id);
  forget_earlier_disk(driver_, add->id);
  // The rules of an earlier directory must not stay in force for a file that looks shortened.
  driver_.index().drop_meta(rules_in_force_key(add->id));
  // Otherwise the new marker would make tree_origin() search the whole index for files on the disk.
  if (tree_mark(driver_.index(), add->id) == TreeMark::known)
    set_tree_mark(driver_.index(), add->id, TreeMark::none);
  // The id is saved first, because without it the next start would take the name's first
  // generation.
  const Status saved = save(&*add).and_then(
      [&] { return write_folder_settings(home_.path, add->name, add->settings); });
  if (!saved) return std::unexpected(saved.error());
  // Without this, a directory that is also new to the cluster would be root's on every server.
  const HomeFolder model = directory.is_new() ? folders_.front()->home : *add;
  directory.keep();
  LocalFolder& f = open_folder(*std::move(add));
  known.owner = read_folder_owner(home_, model);
  for (const ClusterFolder& other : cluster_folders())
    if (other.id == f.id()) known = other;
  adopt_folder_owner(home_, f.home, known.owner);
  FolderReply reply{f.home.name, f.path(), !has_record(f.id()),
                    folder_owner_warning(home_, f.home)};
  // An existing record stays as it is: it may have fields of a later release.
  if (reply.founded)
    driver_.replica().put_value(folder_path(f.id()), encode_folder(known), current_time());
  driver_.replica().add_folder(f.id(), f.home.settings, current_time());
  before_start();
  f.runner->start();
  spdlog::info("added folder {} at {}", f.home.name, f.path());
  driver_.post(Tick{});
  return reply;
}

// Saves the flag, so that a pause survives a restart.
Result<LocalFolder*> Folders::set_paused(const std::string& name, bool paused) {
  const auto f = named_or_only(name);
  if (!f) return f;
  const bool before = std::exchange((*f)->home.paused, paused);
  if (const Status saved = save(); !saved) {
    (*f)->home.paused = before;
    return std::unexpected(saved.error());
  }
  return f;
}

Result<ControlReply> Folders::pause(const FolderPauseRequest& request) {
  const auto f = set_paused(request.name, true);
  if (!f) return std::unexpected(f.error());
  if (is_reading(**f)) (*f)->runner->save_removals();
  (*f)->runner->pause();
  return FolderReply{(*f)->home.name, (*f)->path(), false};
}

// Fails if a folder with this directory would stop again at once.
static Status settle_resume(Index& index, FileSystem& fs, const FolderRunner& runner,
                            const FolderResumeRequest& request) {
  const FolderOptions& options = runner.options();
  const auto settle = [&](WhoIsRight who) {
    return options.check_path().and_then([&] { return settle_origin(index, fs, options, who); });
  };
  if (request.refill) return settle(WhoIsRight::cluster);
  const auto origin = runner.stopped().empty() ? Result<TreeOrigin>(TreeOrigin::known)
                                               : tree_origin(index, fs, options);
  if (!origin && origin.error().code == Error::Code::not_found)
    return fail(Error::Code::refused,
                "its marker file is missing, and the index does not recognize its files; mount its "
                "file system, or add --restored if this is a new disk or a backup");
  if (!origin) return std::unexpected(origin.error());
  if (request.accept_deletions &&
      (origin == TreeOrigin::unverified || origin == TreeOrigin::copied))
    return settle(WhoIsRight::folder);
  if (origin == TreeOrigin::unverified) return fail(Error::Code::refused, origin_question(options));
  // Setting the marker's time shows whether the folder can be written.
  const std::lock_guard lock(*options.marker_mutex);
  const auto marker = read_marker(fs, options.identity);
  return marker ? set_marker_mtime(fs, options.identity, marker->fingerprint.mtime_ns) : Status{};
}

// Makes the directory at the folder's path the folder's own, unless the folder would stop again.
Status Folders::prepare_resume(const LocalFolder& folder, const FolderResumeRequest& request) {
  // By itself, --owner is about the open directory, and must not admit one that the site swaps in.
  const bool is_about_files = request.refill || request.accept_deletions;
  const auto fs = open_for_command(folder, is_about_files ? request.owner : "");
  if (!fs && fs.error().code == Error::Code::refused) return std::unexpected(fs.error());
  if (!fs) return fail(Error::Code::refused, fs.error().message + ": mount it or put it back");
  return settle_resume(driver_.index(), **fs, *folder.runner, request).and_then([&] {
    return record_directory(home_.path, folder.id(), **fs);
  });
}

Result<ControlReply> Folders::resume(const FolderResumeRequest& request) {
  const auto f = named_or_only(request.name);
  if (!f) return std::unexpected(f.error());
  FolderRunner& runner = *(*f)->runner;
  if (!request.history_from.empty()) {
    return (*f)->lost_store->copy_from(request.history_from).transform([&] {
      return ControlReply(FolderReply{(*f)->home.name, (*f)->path(), false,
                                      "The old versions are now being copied. Keep that directory "
                                      "until `syncline status` no longer mentions them."});
    });
  }
  if (request.owner == "root" && !request.refill && !request.accept_deletions &&
      runner.stopped().empty() && runner.open()) {
    return confirm_roots_folder(home_.path, (*f)->id(), *runner.open()->fs).transform([&] {
      runner.rescan();
      return ControlReply(FolderReply{(*f)->home.name, (*f)->path(), false});
    });
  }
  if (runner.stopped().empty()) {
    (*f)->lost_store->give_up();
    if (request.accept_deletions) driver_.replica().publish_old_files((*f)->id());
    // Whoever follows the advice for a stopped folder has not accepted the loss of any files.
    if (!request.refill || runner.restores().missing_files() == 0) runner.restores().dismiss();
  }
  const Status prepared = prepare_resume(**f, request);
  const auto refusal = [&](const Error& why) {
    return fail(Error::Code::refused,
                fmt::format("folder {} cannot be resumed: {}", printable((*f)->path()),
                            with_folder_in_advice(why.message, (*f)->home.name)));
  };
  // A restore that has left the marker alone would count as news if only the pause had ended.
  if (request.refill) {
    if (!prepared) return refusal(prepared.error());
    runner.restores().on_restored(current_time().wall_ms);
    runner.pause();
    // The pause has to stay if this fails, because the old files could otherwise pass for news.
    if (Status durable = commit_durably(driver_.index(), driver_.kv()); !durable) {
      durable.error().message += "; the folder is paused until you run this command again";
      return refusal(durable.error());
    }
  }
  if (const auto saved = set_paused(request.name, false); !saved)
    return std::unexpected(saved.error());
  runner.resume(request.accept_deletions && prepared);
  if (!prepared) return refusal(prepared.error());
  constexpr const char* kRefilling =
      "Missing files are now fetched from the other servers. To follow the progress, run: syncline "
      "status --watch";
  std::string note = runner.restores().problem(current_time().wall_ms);
  if (!note.empty()) note = "The folder is resumed, but " + note;
  if (note.empty() && request.refill) note = kRefilling;
  return FolderReply{(*f)->home.name, (*f)->path(), false, note};
}

void Folders::remove(const FolderRemoveRequest& request, ControlAnswer answer) {
  const auto found = named(request.name);
  if (!found) return answer(std::unexpected(found.error()));
  LocalFolder& f = **found;
  if (!has_several())
    return answer(fail(Error::Code::refused,
                       f.home.name + " is this server's only folder; add another one first, or "
                                     "take the server out with: syncline cluster leave"));
  f.home.removing = true;
  if (const Status saved = save(); !saved) {
    f.home.removing = false;
    return answer(std::unexpected(saved.error()));
  }
  std::ranges::stable_partition(folders_, [](const auto& each) { return !each->home.removing; });
  {
    const std::lock_guard lock(names_mutex_);
    names_.erase(f.home.name);
    names_[""] = folders_.front()->id();
  }
  // So far, every member has had the founding folder. From now on it is a folder like any other.
  if (f.id() == kFirstFolder && !has_record(f.id())) {
    const ClusterFolder record{f.id(), f.home.name, read_folder_owner(home_, f.home)};
    driver_.replica().put_value(folder_path(f.id()), encode_folder(record), current_time());
  }
  f.runner->pause();
  driver_.replica().remove_folder(f.id(), current_time());
  f.removal_answer = std::move(answer);
  driver_.post(Tick{});
}

void Folders::continue_removal() {
  const auto leaving =
      std::ranges::find_if(folders_, [](const auto& f) { return f->home.removing; });
  if (leaving == folders_.end()) return;
  LocalFolder& f = **leaving;
  if (f.runner && (driver_.replica().is_busy(f.id()) || !f.runner->closed())) return;
  if (f.runner) {
    f.lost_store.reset();
    f.runner.reset();
    slots_->erase(f.id());
    const Folder::Identity identity{home_.cluster.cluster, f.id()};
    const Status removed = open_folder_directory(home_, f.home).and_then([&](const auto& files) {
      return remove_marker(*files, identity);
    });
    if (!removed)
      spdlog::warn("folder {}: its marker was not removed: {}", f.home.name,
                   removed.error().message);
  }
  f.removal_cursor = driver_.replica().forget_disk(f.id(), f.removal_cursor);
  driver_.post(Tick{});  // commits
  if (!f.removal_cursor.empty()) return;
  driver_.index().put_meta(forgotten_key(f.id()), "1");
  spdlog::info("folder {}: {} is not synced any more", f.home.name, f.path());
  // After a failure folders.json still lists the removal, and the next start repeats it.
  const FolderReply reply{f.home.name, f.path(), false};
  const ControlAnswer answer = std::move(f.removal_answer);
  folders_.erase(leaving);
  const Status saved =
      write_folder_settings(home_.path, reply.name, {}).and_then([this] { return save(); });
  if (!saved) spdlog::error("{}", saved.error().message);
  if (answer) answer(saved.transform([&] { return ControlReply(reply); }));
}

// Does ahead of time, one page a turn, what add() would have to do in one step.
void Folders::continue_forgetting() {
  if (forgetting_.empty() || driver_.stalled()) return;
  auto& [id, cursor] = *forgetting_.begin();
  cursor = driver_.replica().forget_disk(id, cursor);
  driver_.post(Tick{});  // commits
  if (!cursor.empty()) return;
  driver_.index().put_meta(forgotten_key(id), "1");
  forgetting_.erase(forgetting_.begin());
}

void Folders::decline(FolderId id) {
  if (!driver_.replica().has_had_folder(id)) forget_earlier_disk(driver_, id);
  driver_.post(Tick{});  // commits
}

}  // namespace syncline
