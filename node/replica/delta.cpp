// The files of a new release have much text in common, also where one of them differs in every line
// from what it was. The delta of a text may therefore refer to another content (protocol/DELTA.md):
// that of a text beside it, written before it. Who receives it needs that one first.
#include <algorithm>

#include "node/replica/impl.h"
#include "protocol/delta/delta.h"

namespace syncline {

// The deltas of a directory's texts are made, and so told of, in the order in which they were
// written.
void Replica::Impl::start_delta(FolderId folder, const Observation& o,
                                const std::shared_ptr<const Signature>& base) {
  const std::uint64_t size = o.disk.content.size;
  MakeDeltaJob job{o.path,
                   o.disk.print,
                   base,
                   o.signature,
                   base->file_hash,
                   o.disk.content.hash,
                   std::min<std::size_t>(size / 2, tuning::delta_cache_bytes / 2)};
  std::string strand = o.path;
  if (o.signature &&
      o.signature->block_bytes < limits::delta_block_bytes) {  // a text, as its first bytes say
    const std::string_view directory = parent_path(o.path);
    strand = std::string(directory) + "/";
    KnownFile& last = last_texts[folder];
    const bool beside = !last.path.empty() && parent_path(last.path) == directory;
    if (beside && last.path < o.path) job.reference = last;
    const bool has_little =
        beside && size < last.disk.content.size / 4;  // that others could refer to
    if (size <= limits::delta_reference_bytes && !has_little) last = {o.path, o.disk};
  }
  publish_jobs[start_job(folder, std::move(strand), true, std::move(job))] = {folder, o.path};
}

// Makes the work's content out of what is at its path and its delta, once that is here to which the
// delta refers. For that, works wait for lesser paths only, and so never for each other. Where it
// is not even on its way, patching fails, and the whole is fetched.
void Replica::Impl::patch(const PathKey& key, Work& work) {
  const auto header = peek_delta_header(BytesView(*work.delta).substr(0, kDeltaHeaderBytesMax));
  std::vector<std::string> places;
  if (header && header->reference_bytes > 0) {
    const Hash128& reference = header->reference_hash;
    places = index.paths_with(key.folder, reference, 1);
    const auto bringer = places.empty() ? staging.find(reference) : staging.end();
    if (bringer != staging.end() && bringer->second < key)
      return part_from_message(work.delta), staging_waiters.emplace(reference, key), void();
  }
  const auto delta = *std::exchange(work.delta, std::nullopt);
  held_bytes -= delta.size();
  work.delta_asked = true;  // another one would be the same
  const Content& content = work.target.content;
  stage_job(key, StageDeltaJob{content.hash, content.size, key.path, delta,
                               places.empty() ? "" : places.front()});
}

}  // namespace syncline
