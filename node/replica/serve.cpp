// Contents that others ask this node for.
#include <algorithm>

#include "node/replica/impl.h"

namespace syncline {

void Replica::Impl::on(Peer& peer, Want& m) {
  for (const Want::Item& item : m.items) serve(peer, item, false);
}

// `last_time`: what is on its way here was waited for, or could not be read.
void Replica::Impl::serve(Peer& peer, const Want::Item& item, bool last_time) {
  const auto no = [&] { send(peer.node, Lane::small, Unavailable{item.id}); };
  if (peer.serving >= tuning::serving_max)
    return send(peer.node, Lane::small, Piece{item.id, 0, {}});  // not now
  if (item.encoding == Encoding::delta) {
    const auto cached = std::find_if(deltas.begin(), deltas.end(), [&](const CachedDelta& d) {
      return d.hash == item.hash && d.base == item.base;
    });
    if (cached == deltas.end() || item.offset > cached->bytes.size()) return no();
    const std::uint64_t total = cached->bytes.size();
    return send(peer.node, Lane::small,
                Piece{item.id, total, cached->bytes.part(item.offset, item.length)});
  }
  if (!owns(item.folder) || item.offset + item.length > item.size) return no();
  if (read_on(peer, item)) return;
  ReadJob read{.offset = item.offset, .size = item.length};
  std::vector<std::string> places = index.paths_with(item.folder, item.hash, 1);
  const auto asked = index.get(item.folder, item.path);
  if (asked && asked->disk && asked->disk->state.content.hash == item.hash) places = {item.path};
  if (!places.empty()) {
    const auto entry = index.get(item.folder, places.front());
    if (entry && entry->disk && entry->disk->state.content.size == item.size) {
      read.path = places.front();
      read.expect = entry->disk->state.print;
    }
  }
  read.version = item.hash;
  const Kept version{item.folder, item.hash};
  if (read.path.empty() && !kept.contains(version) && !drops.contains(version) &&
      !index.conflict_needs(item.hash)) {
    if (index.is_distrusted(item.folder, item.path))
      return send(peer.node, Lane::small, Piece{item.id, 0, {}});  // it may be there all the same
    if (last_time || !relay(peer, item, false)) no();
    return;
  }
  const bool second_try = read.path.empty();
  Serving serving{peer.node, item.id,     item.folder, read.path, item.hash,
                  item.size, item.offset, item.length, second_try};
  const JobId id = start_job(item.folder, "", item.size > limits::range_bytes, std::move(read));
  serving_jobs[id] = {std::move(serving)};
  ++peer.serving;
}

// What is asked for together is read together: this may follow what the last job reads.
bool Replica::Impl::read_on(Peer& peer, const Want::Item& item) {
  StartJob* const last = effects.empty() ? nullptr : std::get_if<StartJob>(&effects.back());
  const auto job = last ? serving_jobs.find(last->job.id) : serving_jobs.end();
  if (job == serving_jobs.end()) return false;
  ReadJob& read = std::get<ReadJob>(last->job.work);
  const Serving& before = job->second.back();
  const bool follows = before.peer == peer.node && before.folder == item.folder &&
                       before.hash == item.hash && before.total == item.size &&
                       before.offset + before.size == item.offset &&
                       read.size + item.length <= limits::message_bytes;
  if (!follows) return false;
  if (const auto fetch = fetches.find(item.hash);
      before.staged &&
      (fetch == fetches.end() || item.offset + item.length > fetch->second.written))
    return false;
  Serving serving = before;
  serving.id = item.id, serving.offset = item.offset, serving.size = item.length;
  job->second.push_back(std::move(serving));
  read.size += item.length;
  ++peer.serving;
  return true;
}

void Replica::Impl::served(const std::vector<Serving>& servings, const Result<SharedBytes>& bytes) {
  const std::uint64_t begin = servings.front().offset;
  for (const Serving& s : servings)
    served(s, bytes.map([&](const SharedBytes& all) {
      return all.part(std::min<std::size_t>(s.offset - begin, all.size()), s.size);
    }));
}

void Replica::Impl::served(const Serving& s, const Result<SharedBytes>& bytes) {
  const auto link = links.find(s.peer);
  if (link == links.end()) return;
  --link->second.serving;
  const Lane lane = s.total > limits::range_bytes ? Lane::bulk : Lane::small;
  if (bytes && bytes->size() == s.size) return send(s.peer, lane, Piece{s.id, s.total, *bytes});
  if (s.staged) {  // it has become visible meanwhile, or is about to
    const Want::Item item{.id = s.id,
                          .folder = s.folder,
                          .path = s.path,
                          .hash = s.hash,
                          .size = s.total,
                          .base = {},
                          .encoding = Encoding::raw,
                          .offset = s.offset,
                          .length = s.size};
    if (!index.paths_with(s.folder, s.hash, 1).empty()) return serve(link->second, item, true);
    if (!relay(link->second, item, true)) send(s.peer, Lane::small, Unavailable{s.id});
    return;
  }
  // Not what the index says: it is looked at again, so that the next answer is a better one.
  if (!s.path.empty()) effects.push_back(LookAt{s.folder, s.path});
  const bool among_versions = kept.contains({s.folder, s.hash}) || index.conflict_needs(s.hash);
  if (!s.second_try && among_versions) {  // displaced since
    ReadJob read{.version = s.hash, .offset = s.offset, .size = s.size};
    Serving again = s;
    again.path.clear();
    again.second_try = true;
    serving_jobs[start_job(s.folder, "", s.total > limits::range_bytes, std::move(read))] = {
        std::move(again)};
    ++link->second.serving;
    return;
  }
  // A read that failed says nothing about whether this node has it; only the index does.
  if (!index.paths_with(s.folder, s.hash, 1).empty())
    return send(s.peer, Lane::small, Piece{s.id, 0, {}});
  send(s.peer, Lane::small, Unavailable{s.id});
}

void Replica::Impl::cache_delta(const Hash128& base, const Hash128& hash, SharedBytes bytes) {
  if (bytes.size() > tuning::delta_cache_bytes / 2) return;
  deltas_bytes += bytes.size();
  deltas.push_back({base, hash, std::move(bytes)});
  while (deltas_bytes > tuning::delta_cache_bytes || deltas.size() > 64) {
    deltas_bytes -= deltas.front().bytes.size();
    deltas.pop_front();
  }
}

}  // namespace syncline
