#include "storage/folder/ignore_file.h"

#include <span>

#include "protocol/ignore.h"
#include "protocol/limits.h"

namespace syncline {

Result<std::string> read_ignore_file(FileSystem& fs) {
  const auto stat = fs.stat(kIgnoreFile);
  if (!stat && stat.error().code != Error::Code::not_found) return tl::unexpected(stat.error());
  if (!stat) return std::string();
  if (stat->type != FileType::file)
    return fail(Error::Code::unsupported,
                stat->type == FileType::symlink
                    ? "it is a symlink, which is not followed: put a copy of the rules in its place"
                    : "it is not a regular file: put a file with the rules in its place");
  const auto being_written = fail(Error::Code::busy, "it is being written");
  auto file = fs.open(kIgnoreFile);
  if (!file && file.error().code == Error::Code::not_found) return std::string();
  if (!file) return tl::unexpected(file.error());
  if ((*file)->guard(File::Purpose::read).value_or(false)) return being_written;
  std::string text(limits::ignore_file_bytes + 1, '\0');
  std::size_t got = 0;
  while (got < text.size()) {
    const auto some = (*file)->read_at(got, std::span(text).subspan(got));
    if (!some) return tl::unexpected(some.error());
    if (*some == 0) break;
    got += *some;
  }
  if ((*file)->written_since_guard()) return being_written;
  text.resize(got);
  return text;
}

}  // namespace syncline
