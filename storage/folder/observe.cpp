// Reads the synced folder without changing it. A file's *fingerprint* (inode, size and timestamps)
// shows whether it has to be hashed again.
#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <system_error>

#include "protocol/access_rule.h"
#include "protocol/delta/delta.h"
#include "protocol/limits.h"
#include "protocol/rule.h"
#include "storage/disk/attributes.h"
#include "storage/folder/impl.h"

namespace syncline {
namespace {

using State = Observation::State;

// Carries out one Folder::observe(). Applications may change the path at any moment, so the result
// is either consistent, or State::busy.
class PathObserver {
 public:
  PathObserver(Folder::Impl& folder, std::string_view path, const OnHashed& on_hashed)
      : fs_(folder.fs), key_(folder.key), attributes_(folder.attributes), on_hashed_(on_hashed) {
    out_.path = path;
  }

  Observation read_path(const DiskState& known, Reading reading);
  Observation read_attributes_only(const DiskState& known);

 private:
  void read_file(File& file, const DiskState& known);
  void read_symlink(const FileStat& stat);
  bool take(const FileStat& stat, File* file = nullptr);
  bool take_attributes(const FileStat& stat, const DiskState& known);
  bool take_directory(const FileStat& stat, const DiskState& known);
  void keep_trust(const DiskState& known);
  Observation& refuse(const Error& error);
  Observation& busy(std::string why);
  bool is_racy(const FileStat& stat, std::int64_t now_ns) const;

  FileSystem& fs_;
  const HashKey& key_;
  AttributeMapper& attributes_;
  const OnHashed& on_hashed_;
  // The time for is_racy(): the start of the read, or the last time that the file was known to be
  // unchanged.
  std::int64_t now_ns_ = 0;
  Fingerprint fingerprint_;  // as the stat returned it, without being marked as racy
  Observation out_;
  bool has_opened_other_type_ = false;  // read_file() was given something else than a regular file
};

Observation& PathObserver::refuse(const Error& error) {
  out_.state = State::failed;
  if (error.code == Error::Code::not_found) out_.state = State::absent;
  if (error.code == Error::Code::busy) out_.state = State::busy;
  if (error.code == Error::Code::unsupported) out_.state = State::unsupported;
  if (out_.state != State::absent) out_.problem = error.message;
  if (out_.state == State::absent && is_access_rule(out_.path)) {
    const auto directory = fs_.stat(parent_path(out_.path));
    out_.is_directory_gone = directory ? directory->type != FileType::directory
                                       : directory.error().code == Error::Code::not_found;
  }
  out_.problem_kind = problem_kind_of(error);
  return out_;
}

Observation& PathObserver::busy(std::string why) {
  out_.state = State::busy;
  out_.problem = std::move(why);
  return out_;
}

// True if the fingerprint is *racy*: the file has changed so recently that another write could fall
// into the same tick of the kernel's clock, and leave the same timestamps. Only the ctime counts,
// because applications can set the mtime.
bool PathObserver::is_racy(const FileStat& stat, std::int64_t now_ns) const {
  return std::abs(now_ns - stat.fingerprint.ctime_ns) < fs_.timestamp_tick_ns();
}

bool has_same_bytes(const FileStat& stat, const DiskState& known) {
  return stat.type == FileType::file && stat.fingerprint.inode == known.fingerprint.inode &&
         stat.fingerprint.size == known.fingerprint.size &&
         stat.fingerprint.mtime_ns == known.fingerprint.mtime_ns;
}

// Fills in the result from the stat and the attributes of `file`. Returns false if those cannot be
// read.
bool PathObserver::take(const FileStat& stat, File* file) {
  auto state = attributes_.read(stat, file, out_.problem);
  if (!state) {
    refuse(state.error());
    return false;
  }
  out_.state = State::present;
  out_.disk = *std::move(state);
  fingerprint_ = stat.fingerprint;
  if (stat.type == FileType::file) out_.links = stat.links;
  if (stat.type != FileType::directory && is_racy(stat, now_ns_)) out_.disk.fingerprint.make_racy();
  return true;
}

// This function and the next read all attributes through one descriptor. Otherwise an application
// could swap two entries between the calls, and get its own ACL replicated for an entry of root's.
bool PathObserver::take_directory(const FileStat& stat, const DiskState& known) {
  if (!fs_.traits().has_extended()) return take(stat);
  const auto directory = fs_.open_directory(out_.path);
  const auto opened = directory ? (*directory)->stat() : std::unexpected(directory.error());
  if (opened && opened->fingerprint.inode == stat.fingerprint.inode)
    return take(*opened, directory->get());
  if (opened || opened.error().code == Error::Code::not_found) {
    busy("changed while it was looked at");
    return false;
  }
  if (fs_.can_set_owner()) {
    refuse(opened.error());
    return false;
  }
  // A node that is not root may be unable to open the directory because of its mode. Keep the known
  // ACLs and extended attributes then, so that they do not seem to have been removed.
  if (!take(stat)) return false;
  if (known.local) {
    out_.disk.local->acls = known.local->acls;
    out_.disk.local->xattrs = known.local->xattrs;
  }
  return true;
}

// Reads only the attributes of a file whose contents seem to be those of `known`. Returns false if
// the file has to be hashed after all.
bool PathObserver::take_attributes(const FileStat& stat, const DiskState& known) {
  const auto file = fs_.traits().has_extended() ? fs_.open(out_.path) : std::unique_ptr<File>();
  if (!file) return false;
  const auto opened = *file ? (*file)->stat() : stat;
  if (!opened || !has_same_bytes(*opened, known)) return false;
  if (take(*opened, file->get())) out_.disk.content.hash = known.content.hash;
  return true;
}

bool shows(const FileStat& stat, const DiskState& known) {
  return stat.fingerprint == known.fingerprint && has_attributes(stat, known);
}

bool is_as_known(const Result<FileStat>& stat, const DiskState& known) {
  return stat ? shows(*stat, known)
              : !known.present() && stat.error().code == Error::Code::not_found;
}

// Does not mark a fingerprint as racy if it was trusted before and has not changed. A file that the
// node has just written is recent enough to look racy. If it were marked so, later corruption on
// the disk would be replicated as an edit (tests/regress/rot_read_right_after_a_chmod.txt).
void PathObserver::keep_trust(const DiskState& known) {
  if (out_.state == State::present && fingerprint_ == known.fingerprint)
    out_.disk.fingerprint = fingerprint_;
}

Observation PathObserver::read_path(const DiskState& known, Reading reading) {
  now_ns_ = fs_.now_ns();
  if (const auto file =
          reading == Reading::new_file ? fs_.open(out_.path).value_or(nullptr) : nullptr) {
    read_file(*file, known);
    // The hint that the path is a file stays wrong if the event of its replacement was lost.
    if (!RULE(wrong_file_hint_is_dropped, has_opened_other_type_)) return out_;
    out_.problem.clear();
  }
  const bool force = reading == Reading::always || reading == Reading::new_file;
  const auto stat = fs_.stat(out_.path);
  if (!stat) return refuse(stat.error());
  out_.type = stat->type;
  // Always read a directory's attributes. Its fingerprint is never marked as racy, so an ACL that
  // was set in the same clock tick as the previous change would otherwise be missed.
  if (stat->type == FileType::directory && !take_directory(*stat, known)) return out_;
  const bool has_news = out_.disk.local && known.local && out_.disk.local != known.local;
  const bool is_known = !force && !has_news && shows(*stat, known);
  // An index entry from an earlier release does not record the attributes as this disk has them
  // (`local`), so they must be read once.
  const bool is_incomplete = !known.local && attributes_.traits.has_extended();
  if (is_known && is_incomplete && take_attributes(*stat, known)) return out_;
  if (is_known && !is_incomplete) {
    out_.state = State::unchanged;
    out_.disk = known;
    return out_;
  }
  switch (stat->type) {
    case FileType::directory:
      break;
    case FileType::symlink:
      read_symlink(*stat);
      break;
    case FileType::file:
      if (const auto file = fs_.open(out_.path))
        read_file(**file, known);
      else
        refuse(file.error());
      keep_trust(known);
      break;
    case FileType::other:
      out_.state = State::unsupported;
      out_.problem =
          fmt::format("'{}' is a device, a socket or a FIFO: it is not synced", out_.path);
  }
  return out_;
}

Observation PathObserver::read_attributes_only(const DiskState& known) {
  now_ns_ = fs_.now_ns();
  const auto stat = fs_.stat(out_.path);
  // Do an ordinary read unless it is certain that only attributes have changed. That is never
  // certain for a file with several hard links, because the watcher reports a write only under the
  // name that was used.
  if (RULE(more_than_a_touch_is_read, !stat || stat->links > 1 || !has_same_bytes(*stat, known) ||
                                          shows(*stat, known) || !take_attributes(*stat, known)))
    return read_path(known, Reading::if_changed);
  return std::move(out_);
}

void PathObserver::read_symlink(const FileStat& stat) {
  auto target = fs_.read_link(out_.path);
  const auto after = fs_.stat(out_.path);
  if (!target) {
    refuse(target.error());
  } else if (!after && after.error().code != Error::Code::not_found) {
    refuse(after.error());
  } else if (!after || after->fingerprint != stat.fingerprint) {
    busy("changed while it was read");
  } else if (target->empty() || target->size() > limits::symlink_target_bytes) {
    out_.state = State::unsupported;
    out_.problem = fmt::format("'{}': the symlink's target is longer than {} bytes", out_.path,
                               limits::symlink_target_bytes);
  } else {
    take(stat);
    out_.disk.content.target = *std::move(target);
  }
}

// Hashes the file. Applications are not blocked meanwhile, so the result counts only if none has
// written to the file during the read.
void PathObserver::read_file(File& file, const DiskState& known) {
  const std::optional<bool> writer = file.guard(File::Purpose::read);
  if (writer == true) return void(busy("open for writing"));
  const auto stat = file.stat();
  if (!stat) return void(refuse(stat.error()));
  has_opened_other_type_ = stat->type != FileType::file;
  if (has_opened_other_type_) return void(busy("changed while it was looked at"));
  out_.type = FileType::file;
  const auto check_unwritten = [&]() -> Status {
    if (!writer.has_value()) return {};
    const std::int64_t asked_ns = fs_.now_ns();
    if (file.written_since_guard()) return fail(Error::Code::busy, "changed while it was read");
    now_ns_ = asked_ns;
    return {};
  };
  const auto after_each_mib = [&]() -> Status {
    if (on_hashed_ && !on_hashed_(1 << 20))
      return fail(Error::Code::busy, "the read was cancelled");
    return check_unwritten();
  };
  out_.read_bytes = stat->fingerprint.size;
  const auto use =
      known.content.kind == Kind::file ? SignatureFor::overwrite : SignatureFor::new_file;
  auto hashed = hash_untrusted(fs_, file, stat->fingerprint.size, key_, use, after_each_mib);
  if (!hashed) return void(refuse(hashed.error()));
  if (const Status unwritten = check_unwritten(); !unwritten)
    return void(refuse(unwritten.error()));
  auto after = file.stat();
  if (!after) return void(refuse(after.error()));
  // Applications often chmod or rename a file just after closing it, which changes only the ctime.
  // Ignore that if File::guard(), which watches for writers, has shown that nobody wrote.
  if (writer.has_value()) after->fingerprint.ctime_ns = stat->fingerprint.ctime_ns;
  if (after->fingerprint != stat->fingerprint) return void(busy("changed while it was read"));
  // If guard() could not tell whether there is a writer, ask again, because the failure may have
  // been temporary.
  if (!writer.has_value() && file.open_for_writing() == true) return void(busy("open for writing"));
  if (!take(*stat, &file)) return;
  out_.unguarded = !writer;
  out_.disk.content.hash = hashed->hash;
  out_.content = std::move(hashed->content);
  out_.signature = std::move(hashed->signature);
}

}  // namespace

std::vector<bool> Folder::are_unchanged(const std::vector<KnownFile>& known) {
  std::map<std::string_view, std::vector<std::size_t>> directories;
  for (std::size_t i = 0; i < known.size(); ++i)
    directories[parent_path(known[i].path)].push_back(i);
  std::vector<bool> out(known.size());
  for (const auto& [directory, places] : directories) {
    std::vector<DirectoryItem> items;
    for (const std::size_t i : places)
      items.push_back(
          {known[i].path.substr(directory.empty() ? 0 : directory.size() + 1), FileType::other});
    const auto stats = impl_->fs.stat_many(directory, items);
    for (std::size_t i = 0; i < places.size(); ++i)
      out[places[i]] = is_as_known(stats[i], known[places[i]].disk);
  }
  return out;
}

// True if the path exceeds the limits only by its last component, and no longer exists. It is then
// reported as absent, which clears the earlier complaint about its length.
static bool is_gone_beyond_limits(FileSystem& fs, std::string_view path) {
  const std::string_view parent = parent_path(path);
  const bool is_beyond = depth_of(path) > limits::path_depth || path.size() > limits::path_bytes;
  if (!is_beyond || !Folder::Impl::is_tree_path(parent) ||
      !Folder::Impl::is_tree_path(path.substr(parent.size() + 1)))
    return false;
  const auto stat = fs.stat(path);
  return !stat && stat.error().code == Error::Code::not_found;
}

Observation Folder::observe(std::string_view path, const DiskState& known, Reading reading,
                            const OnHashed& on_hashed) {
  if (!Impl::is_tree_path(path)) {
    Observation out;
    out.path = path;
    out.state = is_gone_beyond_limits(impl_->fs, path) ? State::absent : State::unsupported;
    if (out.state == State::unsupported) out.problem = Impl::path_limits_text();
    return out;
  }
  PathObserver reader(*impl_, path, on_hashed);
  if (reading == Reading::attributes && known.content.kind == Kind::file)
    return reader.read_attributes_only(known);
  return reader.read_path(known, reading);
}

Observation Folder::observe_moved(std::string_view path, const std::string& from,
                                  const DiskState& known) {
  Observation out = observe(path, known);
  if (out.state == State::present) out.disk.content = inherit_attributes(out.disk, known, traits());
  if (out.state == State::unchanged) out.state = State::present;
  if (out.state != State::present || out.disk.content.kind == Kind::symlink ||
      !Impl::is_tree_path(from))
    return out;
  const auto left = impl_->fs.stat(from);
  if (!left && left.error().code == Error::Code::not_found) out.vacated = from;
  return out;
}

Result<SharedBytes> Folder::read(std::string_view path, const Fingerprint& expect,
                                 std::uint64_t offset, std::size_t size) {
  if (!Impl::is_tree_path(path)) return fail(Error::Code::unsupported, "not a path of the folder");
  if (size > limits::message_bytes)
    return fail(Error::Code::invalid, "the requested range is larger than a message");
  auto file = impl_->fs.open(path);
  if (!file) return std::unexpected(file.error());
  auto bytes = read_part(**file, offset, size);
  if (!bytes) return bytes;
  // Take the stat after the read, so that it shows changes both before and during the read.
  const auto stat = (*file)->stat();
  if (!stat) return std::unexpected(stat.error());
  if (!expect.fits(stat->fingerprint))
    return fail(Error::Code::busy, fmt::format("'{}' has changed", path));
  return bytes;
}

Result<Bytes> Folder::make_delta(std::string_view path, const Fingerprint& expect,
                                 const Signature& base, const Signature* own,
                                 const Hash128& base_hash, const Hash128& hash,
                                 std::size_t max_bytes) {
  if (!Impl::is_tree_path(path)) return fail(Error::Code::unsupported, "not a path of the folder");
  if (base.file_hash != base_hash)
    return fail(Error::Code::invalid, "the signature belongs to a different base file");
  auto file = impl_->fs.open(path);
  if (!file) return std::unexpected(file.error());
  const auto stat = (*file)->stat();
  if (!stat) return std::unexpected(stat.error());
  if (!expect.fits(stat->fingerprint))
    return fail(Error::Code::busy, fmt::format("'{}' has changed", path));
  Bytes delta;
  const auto source = DeltaSource::from(
      stat->fingerprint.size,
      [&](std::uint64_t offset, std::span<char> into) { return (*file)->read_at(offset, into); });
  const auto sink = [&](BytesView piece) {
    delta += piece;
    return Status{};
  };
  DeltaOptions options;
  options.max_delta_bytes = max_bytes;
  options.target_signature = own;
  const auto made = syncline::make_delta(base, impl_->key, source, hash, sink, options);
  if (!made) return std::unexpected(made.error());
  const auto after = (*file)->stat();
  if (!after || after->fingerprint != stat->fingerprint)
    return fail(Error::Code::busy, fmt::format("'{}' has changed", path));
  delta.shrink_to_fit();  // the delta may stay in a cache for a long time
  return delta;
}

}  // namespace syncline
