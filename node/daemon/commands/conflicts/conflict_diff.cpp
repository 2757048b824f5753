#include "node/daemon/commands/conflicts/conflict_commands.h"

#include "protocol/limits.h"
#include "storage/folder/version_files.h"

namespace syncline {
namespace {

// The node holds both versions in memory, several times over.
constexpr std::uint64_t kMaxComparedBytes = 16 << 20;

// Runs on a worker. The site may have put anything at the path meanwhile.
Result<Bytes> read_current_version(FileSystem& fs, const ConflictEntry& conflict) {
  Bytes bytes(conflict.winner.size + 1, '\0');
  const auto file = fs.open(conflict.path);
  const auto stat = file.and_then([](const auto& opened) { return opened->stat(); });
  if (!stat || stat->type != FileType::file || (*file)->read_at(0, bytes) != conflict.winner.size)
    return fail(Error::Code::busy,
                "the current version is not on this server's disk, or has just changed; try again, "
                "or see: syncline explain " +
                    shell_word(conflict.folder + '/' + conflict.path));
  bytes.pop_back();
  return bytes;
}

// Runs on a worker.
Result<Difference> compare_sides(OpenFolder& folder, const ConflictEntry& conflict, bool brief) {
  const auto current = read_current_version(*folder.fs, conflict);
  if (!current) return std::unexpected(current.error());
  const ConflictSide& side = conflict.loser;
  Bytes loser;
  for (std::size_t at = 0; at < side.size; at += limits::range_bytes) {
    const auto piece = folder.folder->versions().read(
        side.hash, at, std::min<std::size_t>(side.size - at, limits::range_bytes));
    if (!piece) return std::unexpected(piece.error());
    loser += BytesView(*piece);
  }
  return compare_versions(*current, loser, brief);
}

// Returns nullopt if the files must be read.
std::optional<Difference> difference_by_index(const ConflictEntry& conflict) {
  const ConflictSide &winner = conflict.winner, &loser = conflict.loser;
  if (winner.kind != Kind::file || loser.kind != Kind::file) return Difference{};
  if (winner.hash == loser.hash) return compare_versions("", "", false);
  if (std::max(winner.size, loser.size) <= kMaxComparedBytes) return std::nullopt;
  return Difference{.compared = false,
                    .note =
                        "the contents differ, but their lines were not compared, because one "
                        "version is larger than 16 MiB"};
}

}  // namespace

AsyncReply ConflictCommands::diff(ConflictDiffRequest request) {
  const auto conflict = co_await find_one(choice_of(request.id, request.choice));
  if (!conflict) co_return std::unexpected(conflict.error());
  const FolderId folder = conflict->loser.folder;
  const ConflictShowReply details = details_of(*conflict);
  const ConflictEntry& entry = details.conflict;
  if (auto known = difference_by_index(entry)) co_return DiffReply{entry, *std::move(known)};
  const auto open = folders_.slots()->get(folder);
  const PathEntry* current = driver_.index().peek(folder, entry.path);
  if (!open || !current || current->pending() ||
      (details.loser_file.empty() && entry.loser.size > 0)) {
    if (const Status serves = check_in_service(folder); !serves)
      co_return std::unexpected(serves.error());
    co_return fail(Error::Code::not_found,
                   "the content has not reached this server yet; try again, or use the server that "
                   "wrote it");
  }
  // One strand, so that only one comparison at a time takes memory and a worker.
  const auto compare = [&] { return compare_sides(*open, entry, request.brief); };
  auto difference = co_await on_worker(Priority::ordinary, compare, "conflicts diff");
  if (!difference) co_return std::unexpected(difference.error());
  co_return DiffReply{entry, *std::move(difference)};
}

}  // namespace syncline
