#include <fmt/format.h>
#include <uv.h>

#include <nlohmann/json.hpp>

#include "cli/process.h"
#include "cli/status/doctor/checks.h"
#include "cli/table.h"

namespace syncline {
namespace {

constexpr std::uint64_t kPlentyOfBytes = 1 << 30, kPlentyOfInodes = 100'000;

// A small share of a large disk is no emergency.
Diagnostic::Grade grade_of_free_space(std::uint64_t free, std::uint64_t total,
                                      std::uint64_t plenty) {
  if (total == 0) return Diagnostic::Grade::ok;  // unknown
  if (free <= total / 50 && free < plenty) return Diagnostic::Grade::bad;
  return free < total / 10 ? Diagnostic::Grade::note : Diagnostic::Grade::ok;
}

Diagnostic::Grade grade_named(const std::string& name) {
  using enum Diagnostic::Grade;
  return name == "ok" ? ok : name == "note" ? note : bad;
}

}  // namespace

Diagnostics check_free_space(const std::string& directory) {
  using enum Diagnostic::Grade;
  uv_fs_t request;
  const int error = uv_fs_statfs(nullptr, &request, directory.c_str(), nullptr);
  const uv_statfs_t disk = error == 0 ? *static_cast<uv_statfs_t*>(request.ptr) : uv_statfs_t{};
  uv_fs_req_cleanup(&request);
  if (error != 0)
    return {{bad, "disk space", directory + ": " + uv_strerror(error), {"mount its disk"}}};

  const std::uint64_t free = disk.f_bavail * disk.f_bsize, total = disk.f_blocks * disk.f_bsize;
  Diagnostics found{
      {grade_of_free_space(free, total, kPlentyOfBytes), "disk space",
       fmt::format("{}: {} of {} free", directory, human_size(free), human_size(total))}};
  if (disk.f_files > 0) {  // btrfs and NTFS have no fixed number
    found.push_back({grade_of_free_space(disk.f_ffree, disk.f_files, kPlentyOfInodes), "inodes",
                     fmt::format("{}: {} of {} free", directory, human_count(disk.f_ffree),
                                 human_count(disk.f_files))});
  }
  for (Diagnostic& diagnostic : found) {
    if (diagnostic.grade == ok) continue;
    diagnostic.cures = {"enlarge the disk, or free space outside the synced folders",
                        "to see the size of the history: syncline folder list"};
  }
  return found;
}

Result<Diagnostics> try_disk(const std::string& folder) {
  const auto tried = run_process({synclined_program(), "try-disk", "--", folder});
  if (!tried) return std::unexpected(tried.error());
  const auto list = nlohmann::json::parse(tried->output, nullptr, /*allow_exceptions=*/false);
  if (tried->status != 0 || !list.is_array())
    return fail(Error::Code::io, "cannot test the disk of " + folder + ": " + tried->output);
  Diagnostics found;
  for (const auto& item : list) {
    Diagnostic& diagnostic =
        found.emplace_back(Diagnostic{grade_named(item.value("grade", "")),
                                      item.value("question", ""), item.value("answer", "")});
    if (diagnostic.grade == Diagnostic::Grade::bad)
      diagnostic.cures = {"move the folder to a local disk with ext4, XFS or NTFS"};
  }
  return found;
}

}  // namespace syncline
