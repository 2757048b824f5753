#include "node/replica/contents/content_server.h"

namespace syncline::core {

constexpr std::size_t kMaxReadsPerPeer = 8192, kMaxRelays = 1024;
// How long a request waits for more bytes of a content, and for the content's record.
constexpr std::uint64_t kRelayBytesMs = 2'000, kRelayRecordMs = 500;

void ContentServer::deny(const NodeId& peer, const Want::Item& want) {
  folder_.env.send(peer, Lane::small, Unavailable{want.id});
}

// Unlike a denial, this answer never makes the peer give a version up.
void ContentServer::say_not_now(const NodeId& peer, const Want::Item& want) {
  folder_.env.send(peer, Lane::small, Piece{want.id, 0, {}});
}

void ContentServer::serve(const NodeId& peer, const Want::Item& want, bool may_relay) {
  if (reading_[peer] >= kMaxReadsPerPeer) return say_not_now(peer, want);
  if (want.encoding == Encoding::delta) {
    const SharedBytes* delta = deltas_.find(want.base, want.hash);
    if (!delta || want.offset > delta->size()) return deny(peer, want);
    return folder_.env.send(peer, Lane::small,
                            Piece{want.id, delta->size(), delta->part(want.offset, want.length)});
  }
  if (want.offset + want.length > want.size) return deny(peer, want);
  if (extend_last_read(peer, want)) return;
  const bool at_its_path = disk_state(folder_.peek(want.path)).content.hash == want.hash;
  if (const std::string path = at_its_path ? want.path : folder_.path_with(want.hash);
      !path.empty()) {
    const DiskState file = disk_state(folder_.peek(path));
    if (file.content.size == want.size)
      return start_read(peer, want, {.path = path, .expect = file.print});
  }
  if (kept_.may_have(want.hash)) return start_read(peer, want, {});
  if (folder_.is_distrusted(want.path)) return say_not_now(peer, want);
  may_relay ? relay(peer, want, true) : deny(peer, want);
}

void ContentServer::start_read(const NodeId& peer, const Want::Item& want, ReadJob source) {
  source.version = want.hash;
  source.offset = want.offset;
  source.size = want.length;
  const std::uint64_t number = ++last_read_;
  const JobId job = folder_.jobs.start<Result<SharedBytes>>(
      "", want.size > limits::range_bytes, source,
      [this, number](const auto& bytes) { on_read(number, bytes); });
  reads_[number] = {peer, std::move(source), {want}, job};
  ++reading_[peer];
}

bool ContentServer::extend_last_read(const NodeId& peer, const Want::Item& want) {
  FileJob* job = folder_.env.last_job();
  const auto last = reads_.find(last_read_);
  if (!job || last == reads_.end() || last->second.job != job->id) return false;
  Read& read = last->second;
  auto& range = std::get<ReadJob>(job->work);
  const bool adjacent = read.peer == peer && range.version == want.hash &&
                        read.wants.back().size == want.size &&
                        range.offset + range.size == want.offset;
  if (!adjacent || range.size + want.length > limits::message_bytes ||
      (range.staged && !is_staged(want)))
    return false;
  range.size += want.length;
  read.wants.push_back(want);
  ++reading_[peer];
  return true;
}

void ContentServer::on_read(std::uint64_t number, const Result<SharedBytes>& bytes) {
  const auto entry = reads_.extract(number);
  if (!entry) return;  // the link has gone down
  const Read& read = entry.mapped();
  reading_[read.peer] -= read.wants.size();
  for (const Want::Item& want : read.wants) {
    const std::uint64_t start = want.offset - read.source.offset;
    const Lane lane = want.size > limits::range_bytes ? Lane::bulk : Lane::small;
    if (bytes && start + want.length <= bytes->size())
      folder_.env.send(read.peer, lane, Piece{want.id, want.size, bytes->part(start, want.length)});
    else
      on_read_failed(read.peer, want, read.source);
  }
}

void ContentServer::on_read_failed(const NodeId& peer, const Want::Item& want,
                                   const ReadJob& source) {
  const bool in_tree = !folder_.path_with(want.hash).empty();
  // The staging file has moved into the tree, or is about to.
  if (source.staged) return in_tree ? serve(peer, want, false) : relay(peer, want, false);
  if (!source.path.empty()) {
    folder_.look_at(source.path);
    if (kept_.may_have(want.hash)) return start_read(peer, want, {});  // displaced meanwhile
  }
  in_tree ? say_not_now(peer, want) : deny(peer, want);
}

bool ContentServer::is_staged(const Want::Item& want) const {
  return want.offset + want.length <= fetcher_.staged_bytes(want.hash);
}

// Answers from what is arriving here, now or soon. Denies the request if nothing is to be expected.
void ContentServer::relay(const NodeId& peer, const Want::Item& want, bool may_read) {
  if (want.size <= limits::range_bytes || folder_.stopped()) return deny(peer, want);
  const FetchRequest* fetch = fetcher_.find(want.hash);
  if (may_read && fetch && !fetch->for_conflict && fetch->size == want.size && is_staged(want))
    return start_read(peer, want, {.staged = true});
  const PathEntry entry = folder_.get(want.path);
  const bool has_record = entry.live && entry.live->content.hash == want.hash;
  const bool expected =
      !has_record || locks_.is_locked(want.hash) || (entry.pending() && is_scheduled_(want.path));
  if (!expected || relays_.size() >= kMaxRelays) return deny(peer, want);
  relays_.push_back({peer, want, folder_.now_ms() + (has_record ? kRelayBytesMs : kRelayRecordMs)});
}

void ContentServer::resume_relays(const Hash128& hash, bool final) {
  for (Relay& relay : std::exchange(relays_, {})) {
    const bool concerned = relay.want.hash == hash;
    if (concerned) relay.until_ms = folder_.now_ms() + kRelayBytesMs;
    if (concerned && (final || is_staged(relay.want)))
      serve(relay.peer, relay.want, !final);
    else
      relays_.push_back(std::move(relay));
  }
}

void ContentServer::on_link_down(const NodeId& peer) {
  std::erase_if(reads_, [&](const auto& read) { return read.second.peer == peer; });
  std::erase_if(relays_, [&](const Relay& relay) { return relay.peer == peer; });
  reading_.erase(peer);
}

void ContentServer::tick() {
  std::erase_if(relays_, [&](const Relay& relay) {
    const bool expired = relay.until_ms <= folder_.now_ms();
    if (expired) deny(relay.peer, relay.want);
    return expired;
  });
}

std::uint64_t ContentServer::next_tick_ms() const {
  std::uint64_t due = kNever;
  for (const Relay& relay : relays_) due = std::min(due, relay.until_ms);
  return due;
}

}  // namespace syncline::core
