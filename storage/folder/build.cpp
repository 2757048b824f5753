// Builds a new file, directory or symlink with its attributes in the node's private directory
// staging/. From there it is later moved into the *tree*, the part of the folder that is visible to
// applications.
#include <fmt/format.h>

#include "protocol/record.h"
#include "protocol/rule.h"
#include "storage/folder/apply.h"
#include "storage/folder/holes.h"

namespace syncline {

namespace names = folder_names;

std::optional<Folder::Impl::Owner> Folder::Impl::owner_in(std::string_view directory) {
  if (!fs.can_set_owner()) return std::nullopt;
  constexpr std::int64_t fresh_ns = 1'000'000'000;
  const std::int64_t now = fs.now_ns();
  {
    const std::lock_guard lock(mutex_);
    if (owner_ && owner_directory_ == directory && now - owner_at_ns_ >= 0 &&
        now - owner_at_ns_ < fresh_ns)
      return owner_;
  }
  const auto stat = fs.stat(directory);
  // A missing directory will be created with the owner of its parent.
  if (!stat || stat->type != FileType::directory)
    return directory.empty() ? std::nullopt : owner_in(parent_path(directory));
  if (stat->gid == kPlaceholderGroup && stat->uid == 0 && !directory.empty())
    return owner_in(parent_path(directory));
  const std::lock_guard lock(mutex_);
  owner_directory_ = directory;
  owner_ = Owner{stat->uid, stat->gid};
  owner_at_ns_ = now;
  return owner_;
}

bool PathWriter::build(Built& built, const std::optional<Folder::Impl::Owner>& owner) {
  auto plan = folder_.attributes.plan(request_.content, owner);
  if (!plan) return give_up(plan.error());
  if (request_.content.kind == Kind::directory && folder_.fs.refuses_private_directories())
    keep_enterable(*plan, request_.content);
  const bool is_on_disk =
      request_.moved() || (request_.content.kind == Kind::file &&
                           std::holds_alternative<FromStaging>(request_.source) &&
                           !same_data(request_.content, request_.expect.content));
  if (const Status space =
          is_on_disk ? Status{} : folder_.fs.check_free_space(request_.content.size);
      !space)
    return give_up(space.error());
  bool done = false;
  if (request_.content.kind == Kind::file) {
    done = build_file(built) && finish_file(built, *plan);
  } else {
    built.at = names::building(folder_.staging.next_number());
    const auto made = request_.content.kind == Kind::directory
                          ? folder_.fs.make_directory(built.at, request_.content.mode | 0700)
                          : folder_.fs.make_symlink(built.at, request_.content.target);
    if (!made) return give_up(made.error());
    done = finish_other(built, *plan);
  }
  if (!done) discard(built);
  return done;
}

bool PathWriter::build_file(Built& built) {
  if (request_.moved()) return take_file(built);
  if (const auto* bytes = std::get_if<SharedBytes>(&request_.source)) {
    // The bytes come straight from a peer's message, and that peer's file may have been corrupt.
    if (RULE(payload_is_verified, bytes->size() != request_.content.size ||
                                      folder_.key.hash(*bytes) != request_.content.hash))
      return give_up(Outcome::no_content);
    built.at = names::building(folder_.staging.next_number());
    // The node's user must be able to write the file. The final mode is set later, after the chown.
    auto file = folder_.fs.open_new(built.at, (request_.content.mode & 0777) | 0600);
    if (!file) return give_up(file.error());
    built.file = *std::move(file);
    auto written = bytes->empty()
                       ? Status{}
                       : write_sparsely(*built.file, 0, *bytes, folder_.attributes.traits.holes);
    if (!written) return give_up(written.error());
    return true;
  }
  if (same_data(request_.content, request_.expect.content)) return copy_visible_file(built);
  built.at = names::staged(request_.content.hash);
  built.was_staged = true;
  auto file = folder_.fs.open(built.at);
  if (!file && file.error().code == Error::Code::not_found) {
    built.at.clear();
    return give_up(Outcome::no_content);
  }
  const auto stat = file ? (*file)->stat() : std::unexpected(file.error());
  if (!stat && stat.error().code != Error::Code::refused) return give_up(stat.error());
  if (!stat || stat->type != FileType::file || stat->links > 1 ||
      content_of(*stat).mode != stat->mode) {
    // The node never creates such an entry in staging, so somebody else has put it there while the
    // staging directory was accessible. Make discard() remove it.
    built.was_staged = false;
    return give_up(Outcome::no_content);
  }
  built.file = *std::move(file);
  return true;
}

bool PathWriter::copy_visible_file(Built& built) {
  built.at = names::building(folder_.staging.next_number());
  auto file =
      folder_.fs.clone(request_.path, built.at).and_then([&] { return folder_.fs.open(built.at); });
  if (!file && file.error().code == Error::Code::not_found) return give_up(Outcome::changed);
  if (!file) return give_up(file.error());
  built.file = *std::move(file);
  const auto hashed = hash_file(*built.file, request_.content.size, folder_.key);
  if (!hashed) return give_up(hashed.error());
  if (hashed->hash != request_.content.hash) return give_up(Outcome::changed);
  return true;
}

// Sets all attributes of a file, and skips those that are right already.
Result<FileStat> PathWriter::set_metadata(Built& built, const AttributePlan& plan) {
  File& file = *built.file;
  if (Status timed = file.set_attributes(std::nullopt, request_.content.mtime_ns); !timed)
    return std::unexpected(timed.error());
  auto now = file.stat();
  if (!now) return now;
  const auto written = folder_.attributes.write(file, *now, plan, false);
  if (!written) return std::unexpected(written.error());
  built.local = written->local;
  const bool is_set = now->mode == built.local->mode;
  if (Status set = is_set ? Status{} : file.set_attributes(built.local->mode, std::nullopt); !set)
    return std::unexpected(set.error());
  return now;  // this stat predates the chmod; record_applied() takes a new one
}

// Sets the owner, the ACLs and the extended attributes of a directory or symlink in staging. The
// caller must not rely on `uid` and `gid` in the result.
Result<LocalAttributes> PathWriter::set_metadata(const std::string& at, Kind kind,
                                                 const AttributePlan& plan) {
  if (kind == Kind::symlink || !folder_.attributes.traits.has_extended()) {
    const Status owned =
        plan.owner ? folder_.fs.set_owner(at, plan.owner->uid, plan.owner->gid) : Status{};
    return owned.transform([&] { return LocalAttributes{plan.mode}; });
  }
  const auto directory = folder_.fs.open_directory(at);
  auto stat = directory ? (*directory)->stat() : std::unexpected(directory.error());
  if (!stat) return std::unexpected(stat.error());
  return folder_.attributes.write(**directory, *stat, plan, false)
      .transform([](const auto& written) { return written.local; });
}

bool PathWriter::finish_file(Built& built, const AttributePlan& plan) {
  // A file that is only being renamed already has the right attributes.
  Result<FileStat> stat = built.was_taken ? FileStat{} : set_metadata(built, plan);
  if (stat && (folder_.strict || built.needs_sync)) {
    if (Status synced = built.file->sync(); !synced) stat = std::unexpected(synced.error());
    // Drop the cached directory handles, because directories may have been renamed during the slow
    // sync.
    hold_.renew();
  }
  if (stat && built.was_taken) stat = built.file->stat();
  if (!stat) return give_up(stat.error());
  if (stat->fingerprint.size != request_.content.size) return give_up(Outcome::no_content);
  built.fingerprint = stat->fingerprint;
  if (built.was_taken && built.file->guard_broken()) return give_up(Outcome::no_content);
  // Close the file in staging. In the tree, the file watcher would take the close for an
  // application's write.
  built.file.reset();
  return true;
}

bool PathWriter::finish_other(Built& built, const AttributePlan& plan) {
  const auto local = set_metadata(built.at, request_.content.kind, plan);
  if (!local) return give_up(local.error());
  const bool is_directory = request_.content.kind == Kind::directory;
  // Renaming a directory needs the right to write to it.
  const Status done =
      is_directory ? folder_.fs.set_attributes(built.at, local->mode | 0700, std::nullopt)
                   : folder_.fs.set_attributes(built.at, std::nullopt, request_.content.mtime_ns);
  if (!done) return give_up(done.error());
  const auto stat = folder_.fs.stat(built.at);
  if (!stat) return give_up(stat.error());
  built.fingerprint = stat->fingerprint;
  built.local = {local->mode, stat->uid, stat->gid, local->acls, local->xattrs};
  return true;
}

// Undoes build() for an entry that did not become visible.
void PathWriter::discard(Built& built) {
  if (built.was_taken) give_back(built);
  built.file.reset();
  if (built.at.empty()) return;
  if (built.was_staged) {
    const std::string staged = names::staged(request_.content.hash);
    if (built.at != staged) (void)folder_.fs.replace(built.at, staged);
  } else if (request_.content.kind == Kind::directory) {
    (void)folder_.fs.remove_directory(built.at);
  } else {
    (void)folder_.fs.remove_file(built.at);
  }
  built.at.clear();
}

}  // namespace syncline
