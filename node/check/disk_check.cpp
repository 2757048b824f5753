#include "node/check/disk_check.h"

#include <fmt/format.h>
#include <sodium.h>

#include <nlohmann/json.hpp>

#include "node/check/probes.h"
#include "protocol/text/text.h"
#include "storage/disk/root_access.h"

namespace syncline {

static void remove_entries(FileSystem& fs, const std::string& directory) {
  for (const DirectoryItem& item : fs.list(directory).value_or(std::vector<DirectoryItem>{})) {
    const std::string path = directory.empty() ? item.name : directory + '/' + item.name;
    if (item.type == FileType::directory) remove_entries(fs, path);
    (void)(item.type == FileType::directory ? fs.remove_directory(path) : fs.remove_file(path));
  }
}

// The application may have put a link, or a directory with files, in the place of ours.
static Result<std::vector<CheckDiagnostic>> probe_in(FileSystem& folder, const std::string& name,
                                                     const std::string& path) {
  const auto fs = open_file_system(path);
  if (!fs) return tl::unexpected(fs.error());
  const auto made = folder.stat(name), opened = (*fs)->stat("");
  const auto items = (*fs)->list("");
  if (!made || !opened || made->fingerprint != opened->fingerprint || !items || !items->empty())
    return fail(Error::Code::busy, path + " was changed by another program; try again");
  auto diagnostics = run_probes(**fs, path_to_open_root(**fs));
  remove_entries(**fs, "");
  return diagnostics;
}

Result<std::vector<CheckDiagnostic>> check_disk(const std::string& folder) {
  const auto fs = open_file_system(folder);
  if (!fs) return tl::unexpected(fs.error());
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
