#include "node/replica/contents/content_server.h"

#include "node/replica/base/priority_of.h"

namespace syncline::core {

constexpr std::size_t kMaxReadsPerPeer = 8192;

void ContentServer::deny(const NodeId& peer, const Want::Item& want) {
  folder_.env.send(peer, Lane::small, Unavailable{want.id});
}

// Sends an empty piece, which means "try again later". Unlike deny(), this never makes the peer
// conclude that the contents are lost.
void ContentServer::say_not_now(const NodeId& peer, const Want::Item& want) {
  folder_.env.send(peer, Lane::small, Piece{want.id, 0, {}});
}

void ContentServer::serve(const NodeId& peer, const Want::Item& want) {
  if (reading_[peer] >= kMaxReadsPerPeer) return say_not_now(peer, want);
  if (want.encoding == Encoding::delta) {
    const SharedBytes* delta = deltas_.find(want.base, want.hash);
    if (!delta || want.offset > delta->size()) return deny(peer, want);
    return folder_.env.send(peer, Lane::small,
                            Piece{want.id, delta->size(), delta->part(want.offset, want.length)});
  }
  if (want.offset + want.length > want.size) return deny(peer, want);
  partners_.note_want(peer, want);
  if (extend_last_read(peer, want) || read_from_folder(peer, want)) return;
  if (partners_.has_offered(want)) return start_read(peer, want, {.from_staging = true});
  if (kept_.may_have(want.hash)) return start_read(peer, want, {});
  // During the recovery from a power loss, the disk may have a file with these contents that the
  // index does not know yet.
  if (folder_.recovering) {
    say_not_now(peer, want);
  } else {
    deny(peer, want);
  }
}

// Returns false if the index knows no file with these contents.
bool ContentServer::read_from_folder(const NodeId& peer, const Want::Item& want) {
  const bool at_its_path = disk_state(folder_.peek(want.path)).content.hash == want.hash;
  const std::string path = at_its_path ? want.path : folder_.path_with(want.hash);
  if (path.empty()) return false;
  const DiskState file = disk_state(folder_.peek(path));
  if (file.content.size != want.size) return false;
  start_read(peer, want, {.path = path, .expect = file.fingerprint});
  return true;
}

void ContentServer::start_read(const NodeId& peer, const Want::Item& want, ReadJob source) {
  source.version = want.hash;
  source.offset = want.offset;
  source.size = want.length;
  const std::uint64_t number = ++last_read_;
  const JobId job = folder_.jobs.start<Result<SharedBytes>>(
      "", want.urgent ? Priority::awaited : priority_of_size(want.size), source,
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
  // In staging, the next piece may not have arrived.
  if (!adjacent || range.from_staging || range.size + want.length > limits::message_bytes)
    return false;
  range.size += want.length;
  read.wants.push_back(want);
  ++reading_[peer];
  return true;
}

void ContentServer::on_read(std::uint64_t number, const Result<SharedBytes>& bytes) {
  const auto entry = reads_.extract(number);
  if (!entry) return;  // the connection has ended
  const Read& read = entry.mapped();
  reading_[read.peer] -= read.wants.size();
  for (const Want::Item& want : read.wants) {
    const std::uint64_t start = want.offset - read.source.offset;
    if (!bytes || start + want.length > bytes->size()) {
      on_read_failed(read.peer, want, read.source);
      continue;
    }
    SharedParts piece = encode_shared(Piece{want.id, want.size, bytes->part(start, want.length)});
    // Compress only small files, because most large ones, such as photos, are compressed already.
    if (want.size <= limits::range_bytes) piece = pack(std::move(piece));
    folder_.env.emit(Send{read.peer, want.urgent ? Lane::small : Lane::bulk, std::move(piece)});
  }
}

void ContentServer::on_read_failed(const NodeId& peer, const Want::Item& want,
                                   const ReadJob& source) {
  // The download may have ended since, and its file is then in the folder.
  if (source.from_staging && read_from_folder(peer, want)) return;
  const bool in_tree = !folder_.path_with(want.hash).empty();
  if (!source.path.empty()) {
    folder_.table.mark(source.path);
    // The file no longer matches the index, so it has just been marked to be read again. But after
    // a `chmod -R` that read waits behind thousands of others, although only the ctime has changed.
    // So try once more without comparing the ctime. That is safe, because the peer verifies the
    // hash.
    if (ReadJob again = source; again.expect.is_exact()) {
      again.expect.make_racy();
      return start_read(peer, want, std::move(again));
    }
    // Applying another version may have moved the file out of the folder, to keep it for a conflict
    // or the history (see KeptVersions).
    if (kept_.may_have(want.hash)) return start_read(peer, want, {});
  }
  // A folder that is paused or stopped reads nothing, so its failure says nothing about its disk.
  if (in_tree || folder_.stopped()) {
    say_not_now(peer, want);
  } else {
    deny(peer, want);
  }
}

void ContentServer::on_link_down(const NodeId& peer) {
  std::erase_if(reads_, [&](const auto& read) { return read.second.peer == peer; });
  reading_.erase(peer);
}

void ContentServer::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "ContentServer");
  std::map<NodeId, std::size_t> wants;
  for (const auto& [number, read] : reads_) wants[read.peer] += read.wants.size();
  for (const auto& [peer, count] : wants)
    expect(reading_.contains(peer), "each peer with reads has a count");
  for (const auto& [peer, count] : reading_)
    expect(count == (wants.contains(peer) ? wants.at(peer) : 0),
           "reading_ counts each peer's requests in reads_");
}

}  // namespace syncline::core
