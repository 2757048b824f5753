#include "storage/folder/ignore_file.h"

#include <fmt/format.h>

#include <span>

#include "protocol/ignore.h"
#include "protocol/limits.h"

namespace syncline {

namespace {

struct OpenIgnoreFile {
  std::string text{};
  std::unique_ptr<File> file{};  // null if there is none
  Fingerprint named{};           // of what had the name before it was opened
};

Result<OpenIgnoreFile> open_ignore_file(FileSystem& fs) {
  const auto stat = fs.stat(kIgnoreFile);
  if (!stat && stat.error().code != Error::Code::not_found) return std::unexpected(stat.error());
  if (!stat) return OpenIgnoreFile{};
  if (stat->type != FileType::file)
    return fail(Error::Code::unsupported,
                stat->type == FileType::symlink
                    ? "it is a symlink, which is not followed: put a copy of the rules in its place"
                    : "it is not a regular file: put a file with the rules in its place");
  const auto being_written = fail(Error::Code::busy, "it is being written");
  auto file = fs.open(kIgnoreFile);
  if (!file && file.error().code == Error::Code::not_found) return OpenIgnoreFile{};
  if (!file) return std::unexpected(file.error());
  if ((*file)->guard(File::Purpose::read).value_or(false)) return being_written;
  std::string text(limits::ignore_file_bytes + 1, '\0');
  std::size_t got = 0;
  while (got < text.size()) {
    const auto some = (*file)->read_at(got, std::span(text).subspan(got));
    if (!some) return std::unexpected(some.error());
    if (*some == 0) break;
    got += *some;
  }
  if ((*file)->written_since_guard()) return being_written;
  text.resize(got);
  return OpenIgnoreFile{std::move(text), *std::move(file), stat->fingerprint};
}

// The attributes come from the descriptor that gave the text. So the site gains no access to a
// private file that it has moved to this name.
Status inherit_from_ignore_file(FileSystem& fs, File& made, File* old) {
  const auto model = old ? old->stat() : fs.stat("");
  if (!model) return std::unexpected(model.error());
  if (fs.can_set_owner()) {
    if (Status owned = made.set_owner(model->uid, model->gid); !owned) return owned;
  }
  const auto extended = old ? old->extended_attributes() : Xattrs{};
  if (!extended) return std::unexpected(extended.error());
  for (const auto& [name, value] : *extended) {
    if (Status set = made.set_extended_attribute(name, value); !set) return set;
  }
  return made.set_attributes(old ? model->mode & 0666 : 0644, std::nullopt);
}

Status put_ignore_file(FileSystem& fs, const std::string& from, OpenIgnoreFile old) {
  const auto changed = fail(Error::Code::busy, "another program has just changed it");
  if (!old.file) {
    const Status made = fs.rename_new(from, kIgnoreFile);
    return !made && made.error().code == Error::Code::exists ? changed : made;
  }
  const bool was_written = old.file->written_since_guard();
  old.file.reset();  // Windows replaces no open file
  const auto now = fs.stat(kIgnoreFile);
  if (was_written || !now || now->fingerprint != old.named) return changed;
  return fs.replace(from, kIgnoreFile);
}

}  // namespace

Result<std::string> read_ignore_file(FileSystem& fs) {
  return open_ignore_file(fs).transform([](OpenIgnoreFile open) { return std::move(open.text); });
}

std::string folder_path_for_rules(FileSystem& fs, const std::string& path) {
  return path.starts_with('/') && fs.stat(path.substr(1)) ? "" : path;
}

Status edit_ignore_file(FileSystem& fs,
                        const std::function<Result<std::string>(const std::string&)>& edit) {
  auto old = open_ignore_file(fs);
  if (!old) return std::unexpected(old.error());
  const auto text = edit(old->text);
  if (!text) return std::unexpected(text.error());
  if (*text == old->text) return {};
  const std::string draft = fmt::format("{}.{}.tmp", kIgnoreFile, fs.now_ns());
  auto made = fs.open_new(draft, 0600);
  if (!made) return std::unexpected(made.error());
  File& file = **made;
  Status done = (text->empty() ? Status{} : file.write_at(0, *text))
                    .and_then([&] { return inherit_from_ignore_file(fs, file, old->file.get()); })
                    .and_then([&] { return file.sync(); });
  made->reset();
  if (done) done = put_ignore_file(fs, draft, *std::move(old));
  if (!done) (void)fs.remove_file(draft);
  return done;
}

}  // namespace syncline
