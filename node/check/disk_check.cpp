#include "node/check/disk_check.h"

#include <fmt/format.h>
#include <sodium.h>

#include <nlohmann/json.hpp>

#include "node/check/probes.h"
#include "protocol/text/text.h"
#include "storage/disk/root_access.h"

namespace syncline {

// True if nobody else can rename entries in the root of `fs`. It is compared with a new file,
// because some file systems give all entries the same owner and mode.
static Result<bool> is_ours_alone(FileSystem& fs, const FileStat& root) {
  constexpr std::uint32_t kWritableByOthers = 0022;
  const auto file = fs.open_new("owner", 0600).and_then(&File::stat);
  if (!file) return std::unexpected(file.error());
  (void)fs.remove_file("owner");
  return root.uid == file->uid && (root.mode & ~file->mode & kWritableByOthers) == 0;
}

// The application may have put a link or another directory in the place of ours.
static Result<std::vector<CheckDiagnostic>> probe_in(FileSystem& folder, const std::string& name,
                                                     const std::string& path) {
  const auto fs = open_file_system(path);
  if (!fs) return std::unexpected(fs.error());
  const auto made = folder.stat(name), opened = (*fs)->stat("");
  const auto items = (*fs)->list("");
  const bool is_in_place =
      made && opened && made->fingerprint == opened->fingerprint && items && items->empty();
  const Result<bool> is_ours = is_in_place ? is_ours_alone(**fs, *opened) : false;
  if (!is_ours) return std::unexpected(is_ours.error());
  if (!*is_ours)
    return fail(Error::Code::busy, path + " was changed by another program; try again");
  return run_probes(**fs, path_to_open_root(**fs));
}

Result<std::vector<CheckDiagnostic>> check_disk(const std::string& folder) {
  const auto fs = open_file_system(folder);
  if (!fs) return std::unexpected(fs.error());
  const std::string name =
      fmt::format("{}/folder.check-{:08x}", kOwnDirectory, randombytes_random());
  const bool has_made_parent = (*fs)->make_directory(kOwnDirectory, 0700).has_value();
  auto diagnostics = (*fs)->make_directory(name, 0700).and_then([&] {
    return probe_in(**fs, name, folder + '/' + name);
  });
  (void)(*fs)->remove_directory(name);
  if (has_made_parent) (void)(*fs)->remove_directory(kOwnDirectory);
  return diagnostics;
}

std::string json_text(const std::vector<CheckDiagnostic>& diagnostics) {
  constexpr const char* grades[] = {"ok", "note", "bad"};
  auto list = nlohmann::json::array();
  for (const CheckDiagnostic& diagnostic : diagnostics) {
    list.push_back({{"question", diagnostic.question},
                    {"grade", grades[static_cast<int>(diagnostic.grade)]},
                    {"answer", printable(diagnostic.answer)}});
  }
  return list.dump();
}

}  // namespace syncline
