#include "storage/folder/apply.h"

#include <fmt/format.h>

#include <cstdlib>

#include "protocol/limits.h"
#include "protocol/record.h"
#include "protocol/rule.h"

namespace syncline {

namespace names = folder_names;

// Returns the request without unsafe attributes, such as a file's set-user-ID bit. Only a hostile
// or outdated member sends those, so the request rarely has to be copied.
const ApplyRequest& PathWriter::made_safe(const ApplyRequest& request) {
  Content safe = with_safe_attributes(request.content);
  if (safe == request.content) return request;
  safe_request_ = request;
  safe_request_->content = std::move(safe);
  return *safe_request_;
}

bool is_as_expected(const FileStat& stat, const DiskState& expect, bool moved) {
  if (!has_attributes(stat, expect)) return false;
  // A directory's fingerprint is not compared, because its times change with every entry, and a
  // recreated directory is as good as the old one.
  if (expect.content.kind == Kind::directory) return true;
  return moved ? expect.fingerprint.same_but_for_ctime(stat.fingerprint)
               : expect.fingerprint.fits(stat.fingerprint);
}

void PathWriter::set(Outcome outcome, std::string problem) {
  out_.outcome = outcome;
  out_.problem = std::move(problem);
}

void PathWriter::fail_with(const Error& error) {
  Outcome outcome = Outcome::failed;
  if (error.code == Error::Code::full) outcome = Outcome::full;
  // This disk can never store the path, such as `a:b` on Windows, so do not treat it as a temporary
  // failure.
  if (RULE(unsupported_name_is_reported, error.code == Error::Code::unsupported))
    outcome = Outcome::unsupported;
  if (error.code == Error::Code::busy) outcome = Outcome::busy;
  set(outcome, error.message);
  out_.problem_kind = problem_kind_of(error);
}

bool PathWriter::give_up(Outcome outcome, std::string problem) {
  set(outcome, std::move(problem));
  return false;
}

bool PathWriter::give_up(const Error& error) {
  fail_with(error);
  return false;
}

ApplyResult PathWriter::run() {
  if (!Folder::Impl::is_tree_path(request_.path) || request_.content.kind == Kind::value) {
    set(Outcome::unsupported, Folder::Impl::path_limits_text());
  } else if (request_.content.hash == folder_.marker_hash) {
    // Never create a copy of the marker file `.syncline/folder`, whose inode and mtime tell the
    // folder from a restored backup. The copy might be owned by the node's user, and an application
    // could then rename it over the real marker to fake a restore from a backup.
    set(Outcome::unsupported, "it is a copy of the folder's marker file; remove it");
  } else if (!request_.rules.empty()) {
    apply_with_rules();
  } else if (request_.stays_for_ignored) {
    remove_unneeded_rule();
  } else if (request_.expect.present()) {
    apply_present();
  } else {
    apply_absent();
  }
  if (out_.outcome == Outcome::unsupported && Folder::Impl::is_tree_path(request_.path))
    out_.name_taken = !folder_.fs.check_spelling(request_.path);
  if (out_.outcome == Outcome::failed)
    out_.locked_out = folder_.fs.is_locked_out_of(parent_path(request_.path));
  return std::move(out_);
}

void PathWriter::apply_absent() {
  if (request_.moves_directory()) return move_directory();
  if (request_.content.kind == Kind::deleted) {
    const auto stat = folder_.fs.stat(request_.path);
    if (stat) return set(Outcome::changed);
    if (stat.error().code != Error::Code::not_found) return fail_with(stat.error());
    return set(Outcome::applied);
  }
  if (request_.content.kind == Kind::directory && !folder_.attributes.traits.stages_directories)
    return create_directory_in_tree();
  Built built;
  if (build(built, folder_.owner_in(parent_path(request_.path)))) create(built);
}

// Gives the entry the SELinux label of its future directory. A rename would leave it the label of
// staging, with which the web server may not use it. Fails if that directory cannot be opened.
Status PathWriter::label(Built& built) {
  return folder_.fs.label_at(request_.path).transform([&](const Bytes& wanted) {
    Bytes former = folder_.fs.relabel(built.at, built.fingerprint.inode, wanted);
    if (built.former_label.empty()) built.former_label = std::move(former);
  });
}

void PathWriter::create(Built& built) {
  const auto move_in = [&] { return folder_.fs.rename_new(built.at, request_.path); };
  if (occupy([&] { return label(built).and_then(move_in); })) {
    record_applied(built);
  } else {
    discard(built);
  }
}

void PathWriter::create_directory_in_tree() {
  const std::uint32_t mode = default_mode(Kind::directory);
  if (!occupy([&] { return folder_.fs.make_directory(request_.path, mode); })) return;
  out_.disk = {request_.content, {}, LocalAttributes{mode}};  // the next read takes the fingerprint
  set(Outcome::applied);
}

bool PathWriter::occupy(const std::function<Status()>& make) {
  Status made = make();
  if (!made && made.error().code == Error::Code::not_found) {
    if (!make_parents()) return false;
    made = make();
  }
  if (made) return true;
  if (made.error().code == Error::Code::exists) {
    set(Outcome::changed);
  } else if (made.error().code == Error::Code::not_found) {
    set(Outcome::blocked, made.error().message);
  } else {
    fail_with(made.error());
  }
  return false;
}

bool hides_a_write(const Fingerprint& fingerprint) {
  return fingerprint.mtime_ns == fingerprint.ctime_ns;
}

// Gives a new directory its final mode, which denies its owner some access. It is no error if the
// directory has been removed already, because the next read of the path will notice that.
void PathWriter::set_narrow_mode() {
  const Status narrowed = folder_.fs.set_attributes(request_.path, out_.disk.local->mode, {});
  if (narrowed || narrowed.error().code == Error::Code::not_found) return;
  out_.lacks_mode = true;
  out_.problem = narrowed.error().message;
  out_.problem_kind = problem_kind_of(narrowed.error());
  out_.disk.content.mode |= 0700;
  out_.disk.local->mode |= 0700;
}

void PathWriter::record_applied(Built& built) {
  out_.outcome = Outcome::applied;
  out_.problem.clear();
  out_.disk.content = request_.content;
  out_.disk.local = built.local;
  // The directory was built with full rights for its owner, because renaming it needs them. A mode
  // without these rights, such as 0555, can be set only now.
  if (request_.content.kind == Kind::directory &&
      RULE(narrow_mode_is_set_last, (built.local->mode & 0700) != 0700))
    set_narrow_mode();
  // An application may have changed the entry already. In that case the fingerprint is marked as
  // racy (unreliable), which forces the path to be read again.
  const auto stat = folder_.fs.stat(request_.path);
  const bool is_directory = request_.content.kind == Kind::directory;
  const bool is_ours = stat && (is_directory || stat->fingerprint.inode == built.fingerprint.inode);
  // Inode numbers are reused at once, so size and mtime are compared too.
  const bool touched = !is_ours || stat->fingerprint.size != built.fingerprint.size ||
                       stat->fingerprint.mtime_ns != built.fingerprint.mtime_ns;
  out_.disk.fingerprint = touched ? built.fingerprint : stat->fingerprint;
  if (touched || (!is_directory && hides_a_write(stat->fingerprint)))
    out_.disk.fingerprint.make_racy();
}

void PathWriter::apply_present() {
  // To change a symlink's owner, replace the link by one that is built in staging. In the tree, an
  // application could swap it for something else just before the chown.
  const bool chowns_link = request_.content.kind == Kind::symlink &&
                           folder_.attributes.traits.owners != Owners::off &&
                           request_.content.metadata != request_.expect.content.metadata;
  if (same_data(request_.content, request_.expect.content) && !chowns_link)
    return change_attributes();
  if (request_.content.kind == Kind::deleted && request_.expect.content.kind == Kind::directory)
    return remove_directory();
  if (!folder_.retired.has_capacity())
    return set(Outcome::busy, "too many replaced files are still open for writing");
  Current current;
  if (!stat_current(current)) return;
  if (request_.content.kind == Kind::deleted) return remove_visible(current);
  if (current.stat.type == FileType::directory) {
    const auto items = folder_.fs.list(request_.path);
    if (!items) return fail_with(items.error());
    if (!items->empty()) return set(Outcome::not_empty);
  }
  replace(current);
}

// Returns the owner to use if the version names no owner, or one that cannot be used here. For a
// symlink, or a version that names an owner, this is the owner of the parent directory. Otherwise
// it is the entry's current owner, as it always is for the folder's root or if owners are not
// synced. Returns nullopt if the node cannot set owners.
std::optional<FileOwner> PathWriter::fallback_owner(const FileStat& current) {
  if (!folder_.fs.can_set_owner()) return std::nullopt;
  const bool gets_owner =
      folder_.attributes.traits.owners != Owners::off && request_.path != kRootPath &&
      (request_.content.kind == Kind::symlink || !metadata_of(request_.content).user.empty());
  return gets_owner || (current.uid == 0 && current.gid == kPlaceholderGroup)
             ? folder_.owner_in(parent_path(request_.path))
             : FileOwner{current.uid, current.gid};
}

// True if the new file must be fsynced first, because a power loss could otherwise leave an
// incomplete file in the place of `replaced`. New data needs no fsync here in two cases:
//
// An *undoable* apply keeps the old file in staging, to put it back after a power loss. This works
// only if the old file has no other hard links.
//
// If the apply is not undoable and the new file was waiting in staging, the caller has already
// fsynced it.
bool PathWriter::may_tear(const FileStat& replaced) const {
  if (request_.content.size == 0) return false;
  // Only the attributes change, so the new file is a fresh, unsynced copy of the visible one.
  if (same_data(request_.content, request_.expect.content)) return true;
  if (request_.undoable) return replaced.links > 1;
  return !std::holds_alternative<FromStaging>(request_.source);
}

void PathWriter::replace(Current& current) {
  Built built;
  built.needs_sync = may_tear(current.stat);
  if (build(built, fallback_owner(current.stat))) swap_in(built, current);
}

bool PathWriter::stat_current(Current& current) {
  Result<FileStat> stat;
  if (request_.expect.content.kind == Kind::file) {
    // A file that cannot be opened cannot be watched for writers, but it can still be replaced.
    if (auto file = folder_.fs.open(request_.path)) current.file = *std::move(file);
  }
  stat = current.file ? current.file->stat() : folder_.fs.stat(request_.path);
  if (!stat && stat.error().code == Error::Code::not_found) return give_up(Outcome::changed);
  if (!stat) return give_up(stat.error());
  current.stat = *stat;
  if (!is_as_expected(current.stat, request_.expect, false)) return give_up(Outcome::changed);
  return true;
}

// Refuses a file that is being written, and watches for writers from here on.
bool PathWriter::guard(Current& current) {
  if (!current.file) return true;
  const auto writer = current.file->guard(File::Purpose::change);
  if (writer == true) return give_up(Outcome::busy, "open for writing");
  current.guarded = writer == false;
  const auto stat = current.file->stat();
  if (!stat) return give_up(stat.error());
  if (!is_as_expected(*stat, request_.expect, false)) return give_up(Outcome::changed);
  // The file was given an mtime in the future, and the clock has just reached it. A write at this
  // moment would leave the mtime unchanged and go unnoticed, so try again later.
  const std::int64_t tick = folder_.fs.timestamp_tick_ns(), mtime = stat->fingerprint.mtime_ns;
  if (RULE(current_mtime_is_waited_out, mtime - stat->fingerprint.ctime_ns >= tick &&
                                            std::abs(folder_.fs.now_ns() - mtime) < tick))
    return give_up(Outcome::busy, "it is being changed right now; trying again");
  return true;
}

void PathWriter::remove_directory() {
  const auto stat = folder_.fs.stat(request_.path);
  if (!stat && stat.error().code != Error::Code::not_found) return fail_with(stat.error());
  if (!stat || !is_as_expected(*stat, request_.expect, false)) return set(Outcome::changed);
  const auto removed = folder_.fs.remove_directory(request_.path);
  if (removed) return set(Outcome::applied);
  if (removed.error().code == Error::Code::exists) return set(Outcome::not_empty);
  if (removed.error().code == Error::Code::not_found) return set(Outcome::changed);
  fail_with(removed.error());
}

// True if the file still has the attributes that we have just set, so that no application has
// changed them since. The mtime may be slightly earlier, because some file systems round it down.
static bool is_as_set(const FileStat& after, const DiskState& set) {
  constexpr std::int64_t coarse_ns = 2'000'000'000;
  const std::int64_t less_ns = set.content.mtime_ns - after.fingerprint.mtime_ns;
  return less_ns >= 0 && less_ns < coarse_ns && has_attributes(after, set);
}

Result<AttributePlan> PathWriter::plan_in_place(const FileStat& current) {
  auto plan = folder_.attributes.plan(request_.content, fallback_owner(current),
                                      request_.path == kRootPath);
  if (!plan) return plan;
  if (request_.path != kRootPath && folder_.fs.refuses_private_directories())
    keep_enterable(*plan, request_.content);
  const Metadata before = metadata_of(request_.expect.content),
                 after = metadata_of(request_.content);
  const auto has_acls = [](const Metadata& m) { return !m.acl.empty() || !m.default_acl.empty(); };
  plan->keeps_acls = !has_acls(before) && !has_acls(after);
  plan->keeps_xattrs = before.xattrs.empty() && after.xattrs.empty();
  return plan;
}

// This function and the next change the owner, the ACLs and the extended attributes of the visible
// entry. The caller sets the mode and the mtime.
Result<LocalAttributes> PathWriter::change_metadata(File& file, FileStat stat) {
  if (request_.expect.local && same_attributes(request_.content, request_.expect.content))
    return *request_.expect.local;
  const auto plan = plan_in_place(stat);
  auto written =
      plan ? folder_.attributes.write(file, stat, *plan, true) : std::unexpected(plan.error());
  if (!written) return std::unexpected(written.error());
  const LocalAttributes before = request_.expect.local.value_or(LocalAttributes{});
  if (plan->keeps_acls) written->local.acls = before.acls;
  if (plan->keeps_xattrs) written->local.xattrs = before.xattrs;
  return written->local;
}

Result<LocalAttributes> PathWriter::change_directory_metadata(const FileStat& stat) {
  if (request_.expect.local && same_attributes(request_.content, request_.expect.content))
    return *request_.expect.local;
  if (!folder_.attributes.traits.has_metadata())
    return plan_in_place(stat).transform(
        [&](const AttributePlan& plan) { return LocalAttributes{plan.mode, stat.uid, stat.gid}; });
  if (const Status reopened = reopen_directory(folder_.fs, request_.path, stat); !reopened)
    return std::unexpected(reopened.error());
  const auto directory = folder_.fs.open_directory(request_.path);
  const auto opened = directory ? (*directory)->stat() : std::unexpected(directory.error());
  if (!opened) return std::unexpected(opened.error());
  if (opened->fingerprint.inode != stat.fingerprint.inode)
    return fail(Error::Code::not_found, "an application has swapped the directory");
  const auto local = change_metadata(**directory, *opened);
  if (!local || local->uid != 0 || !folder_.fs.can_set_owner()) return local;
  // Between its old mode and its new one, a directory that goes to root may be private to root. It
  // could not be opened again then.
  return (*directory)->set_attributes(local->mode, std::nullopt).transform([&] { return *local; });
}

// True if the node is not root, and the entry belongs to another user. The node learns its own user
// ID from the directory `.syncline`, which such a node always owns.
static bool is_somebody_elses(FileSystem& fs, const FileStat& entry) {
  if (fs.can_set_owner()) return false;
  const auto own = fs.stat(kOwnDirectory);
  return own && own->uid != entry.uid;
}

void PathWriter::change_attributes() {
  if (request_.content.kind == Kind::file) return change_file_attributes();
  const auto stat = folder_.fs.stat(request_.path);
  if (!stat && stat.error().code != Error::Code::not_found) return fail_with(stat.error());
  if (!stat || !is_as_expected(*stat, request_.expect, false)) return set(Outcome::changed);
  const bool is_directory = request_.content.kind == Kind::directory;
  auto local = is_directory ? change_directory_metadata(*stat) : local_attributes(*stat);
  Status changed = local.and_then([&](const LocalAttributes& wanted) {
    if (!is_directory)
      return folder_.fs.set_attributes(request_.path, std::nullopt, request_.content.mtime_ns);
    if (request_.content == request_.expect.content) return Status{};
    return folder_.fs.set_attributes(request_.path, wanted.mode, std::nullopt);
  });
  // The folder's root may belong to another user, as a container's volume often does. Its
  // attributes cannot be changed then, and that is not an error.
  if (!changed && request_.path == kRootPath && is_somebody_elses(folder_.fs, *stat)) {
    local = request_.expect.local.value_or(local_attributes(*stat));
    changed = {};
  }
  if (!changed && changed.error().code == Error::Code::not_found) return set(Outcome::changed);
  if (!changed) return fail_with(changed.error());
  const auto after = folder_.fs.stat(request_.path);
  out_.disk = {request_.content, after ? after->fingerprint : Fingerprint{}, *local};
  // If an application has replaced the entry meanwhile, force the path to be read again.
  if (after && after->fingerprint.inode != stat->fingerprint.inode) {
    out_.disk.fingerprint = stat->fingerprint;
    out_.disk.fingerprint.make_racy();
  }
  // The inode number does not prove that the symlink is still ours, because an application's new
  // link may have reused it. So compare the mtime and the target, too.
  if (RULE(replaced_entry_is_noticed,
           !is_directory &&
               (out_.disk.fingerprint.mtime_ns !=
                    folder_.attributes.traits.rounded(request_.content.mtime_ns) ||
                folder_.fs.read_link(request_.path).value_or("") != request_.content.target)))
    out_.disk.fingerprint.make_racy();
  set(Outcome::applied);
}

// True if the file's attributes must not be changed in place, because it may be a hard link to a
// file outside the folder, such as /etc/passwd. If the system lets any user link any file, the link
// count proves nothing, because the application can remove its link once we have opened the file.
// Only files of the directory's owner are trusted then.
bool PathWriter::may_have_other_names(const FileStat& stat) const {
  if (stat.links > 1) return true;
  if (folder_.fs.restricts_hard_links()) return false;
  const auto owner = folder_.owner_in(parent_path(request_.path));
  return owner && (stat.uid == 0 || stat.uid != owner->uid);
}

void PathWriter::change_file_attributes() {
  Current current;
  if (!stat_current(current)) return;
  if (request_.content == request_.expect.content) {
    out_.disk = request_.expect;
    return set(Outcome::applied);
  }
  if (!current.file)
    return set(Outcome::failed,
               fmt::format("cannot open '{}' to change its attributes", request_.path));
  if (may_have_other_names(current.stat)) {
    if (!folder_.retired.has_capacity())
      return set(Outcome::busy, "too many replaced files are still open for writing");
    return replace(current);
  }
  if (!guard(current)) return;
  const auto local = change_metadata(*current.file, current.stat);
  if (!local) return fail_with(local.error());
  const Status changed = current.file->set_attributes(local->mode, request_.content.mtime_ns);
  if (!changed) return fail_with(changed.error());
  const auto after = current.file->stat();
  set(Outcome::applied);
  out_.disk = {request_.content, after ? after->fingerprint : current.stat.fingerprint, *local};
  // Setting the mtime hides a write that came just before. If there may have been one, the next
  // read must hash the file.
  const bool may_be_written = !current.guarded || current.file->written_since_guard();
  if (may_be_written) out_.disk.fingerprint.size = request_.content.size;
  // Force that read as well if an application has touched the file between our change and the stat,
  // or if the timestamps could hide a write.
  if (RULE(write_during_chmod_is_noticed,
           may_be_written || !request_.expect.fingerprint.is_exact() || !after ||
               !is_as_set(*after, out_.disk) || hides_a_write(after->fingerprint)))
    out_.disk.fingerprint.make_racy();
}

ApplyResult Folder::apply(const ApplyRequest& request) {
  const auto hold = impl_->fs.hold_directories();
  return PathWriter(*impl_, request, *hold).run();
}

}  // namespace syncline
