// The bytes of what has lost: kept in versions/ while a conflict is open, and no longer.
#include <algorithm>

#include "node/replica/impl.h"
#include "protocol/planted_fault.h"

namespace syncline {

// Brings a conflict's bytes into versions/ while it is open, and out of there afterwards.
void Replica::Impl::ensure_version(const Conflict& entry) {
  const Content& content = entry.loser.content;
  if (content.kind != Kind::file || content.size == 0 || !owns(entry.loser.folder)) return;
  if (!entry.resolved) {
    if (!planted(Fault::loser_bytes_lost)) version_queue.push_back(entry);
    return;
  }
  end_unfiled({entry.loser.folder, entry.loser.path});
  if (index.conflict_needs(content.hash)) return;
  if (const auto fetch = fetches.find(content.hash);
      fetch != fetches.end() && fetch->second.purpose == Fetch::For::version) {
    forget_wants(fetch->second);
    fetches.erase(fetch);
  }
  drop_staged(entry.loser.folder, content.hash);
  if (kept.contains({entry.loser.folder, content.hash})) return;
  // A path being restored from it still needs it: such bytes go when that is done (applied_work).
  for (const auto& [key, work] : works) {
    if (key.folder == entry.loser.folder && work.target.content.hash == content.hash) {
      kept.emplace(key.folder, content.hash);
      return;
    }
  }
  drop_version(entry.loser.folder, content.hash);
}

// The problem of a path whose loser could not be kept, if it has that one.
void Replica::Impl::end_unfiled(const PathKey& place) {
  const auto known = problems.find(place);
  if (known != problems.end() && known->second.text.starts_with(kUnfiled)) no_problem(place);
}

// The bytes of these losers may not be here any more.
void Replica::Impl::look_for_kept(FolderId folder, const Hash128& content) {
  for (const Conflict& c : index.conflicts(folder, false, SIZE_MAX)) {
    if (c.loser.content.hash == content) ensure_version(c);
  }
}

void Replica::Impl::drop_version(FolderId folder, const Hash128& hash) {
  drops.try_emplace(Kept{folder, hash}, Drop{now.mono_ms + tuning::retry_max_ms, false});
}

// Not at once, and never while an apply may be filing the same bytes: an entry that was resolved is
// often followed by the next one.
void Replica::Impl::next_drops() {
  for (auto it = drops.begin(); it != drops.end();) {
    const auto& [folder, hash] = it->first;
    auto& drop = it->second;
    if (drop.under_way || now.mono_ms < drop.at_ms) {
      ++it;
      continue;
    }
    const bool needed = index.conflict_needs(hash) || kept.contains(it->first);
    const bool in_use = std::any_of(works.begin(), works.end(), [&](const auto& w) {
      return w.second.target.content.hash == hash ||
             (w.second.applying && w.second.expected.content.hash == hash);
    });
    if (needed) {
      it = drops.erase(it);
      continue;
    }
    if (in_use) {
      drop.at_ms = now.mono_ms + tuning::retry_max_ms;
    } else {
      drop.under_way = true;
      drop_jobs[start_job(folder, "#" + to_hex(hash), false, DropVersionJob{hash})] = it->first;
    }
    ++it;
  }
}

void Replica::Impl::next_versions() {
  while (!version_queue.empty() && version_jobs.size() < tuning::bulk_works_max) {
    const Conflict entry = std::move(version_queue.front());
    version_queue.pop_front();
    const JobId id =
        start_job(entry.loser.folder, "#" + to_hex(entry.loser.content.hash), false,
                  HasVersionJob{entry.loser.content.hash, recovering || index.after_power_loss()});
    version_jobs[id] = {entry, false};
  }
}

void Replica::Impl::version_job_done(VersionJob job, const FileOutcome& outcome) {
  const Record& loser = job.entry.loser;
  const auto entry = index.conflict(loser.folder, loser.path, loser.dot);
  const PathKey key{loser.folder, loser.path};
  if (!entry || entry->resolved || !owns(loser.folder)) {
    end_unfiled(key);
    if (index.conflict_needs(loser.content.hash))
      look_for_kept(loser.folder,
                    loser.content.hash);  // it was looked for on behalf of others, too
    return;
  }
  const bool* has = std::get_if<bool>(&outcome);
  const auto* copied = std::get_if<Result<Staged>>(&outcome);
  if ((has && *has) || (copied && *copied)) return end_unfiled(key);
  const bool full = copied && copied->error().code == Error::Code::full;
  if (full ||
      (copied && !job.copying)) {  // at once, they would be fetched and thrown away without end
    problem(key, std::string(kUnfiled) + (full ? kNoSpace : copied->error().message));
    later_versions.emplace(now.mono_ms + tuning::retry_max_ms, job.entry);
    return;
  }
  if (!job.copying) {
    const auto sources = index.paths_with(loser.folder, loser.content.hash, 1);
    if (!sources.empty()) {
      const JobId id = start_job(
          loser.folder, "#" + to_hex(loser.content.hash), loser.content.size > limits::range_bytes,
          StageCopyJob{loser.content.hash, loser.content.size, sources.front(), true});
      version_jobs[id] = {job.entry, true};
      return;
    }
  } else if (has == nullptr && index.paths_with(loser.folder, loser.content.hash, 1).empty()) {
    version_queue.push_back(
        job.entry);  // it was moved away meanwhile, perhaps to where it belongs: look once more
    return;
  }
  start_fetch({.purpose = Fetch::For::version,
               .path = {loser.folder, loser.path},
               .hash = loser.content.hash,
               .size = loser.content.size},
              {});
}

}  // namespace syncline
