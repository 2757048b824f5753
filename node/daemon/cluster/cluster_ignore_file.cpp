#include "node/daemon/cluster/cluster_ignore_file.h"

#include "node/replica/api/stored_rules.h"
#include "node/replica/peers/requests.h"

namespace syncline {

namespace {

// One call of fetch_ignore_file(). Each step hands a copy to the next one.
struct IgnoreFileFetch {
  ReplicaDriver* driver = nullptr;
  Want::Item want;
  std::vector<NodeId> untried;
  std::function<void(Bytes)> done;

  void ask_next() {
    constexpr std::uint64_t kTimeoutMs = 2'000;
    // While the index cannot be written, no answer is read, and the replica's time stands still.
    if (untried.empty() || !driver->problem().empty()) return done({});
    const NodeId peer = untried.back();
    untried.pop_back();
    // An answer arrives inside the replica, which must not be reentered.
    const auto on_answer = [fetch = *this](const Result<Piece>& piece) {
      fetch.driver->defer([next = fetch, piece]() mutable { next.take(piece); });
    };
    driver->replica().requests(current_time()).ask_for_piece(peer, want, kTimeoutMs, on_answer);
    driver->post(Tick{});  // sends
  }

  void take(const Result<Piece>& piece) {
    if (!piece || piece->bytes.size() != want.length) return ask_next();
    Bytes text{BytesView(piece->bytes)};
    if (want.size > want.length) text += ' ';  // so that the parser drops the line that was cut
    done(std::move(text));
  }
};

}  // namespace

IgnoreRules stored_ignore_rules(const Index& index, FolderId folder) {
  const std::string of_cluster = StoredClusterRules::load(index, folder).text;
  return IgnoreRules::parse(of_cluster.empty() ? index.meta(rules_in_force_key(folder)).value_or("")
                                               : of_cluster);
}

void fetch_ignore_file(ReplicaDriver& driver, FolderId folder, std::function<void(Bytes)> done) {
  static_assert(limits::ignore_file_bytes <= limits::range_bytes);
  const auto live = driver.index().get(folder, kIgnoreFile).value_or(PathEntry{}).live;
  if (!live || live->content.kind != Kind::file || live->content.size == 0) return done({});
  IgnoreFileFetch fetch{&driver, {}, {}, std::move(done)};
  fetch.want.folder = folder;
  fetch.want.path = live->path;
  fetch.want.hash = live->content.hash;
  fetch.want.size = live->content.size;
  fetch.want.length = static_cast<std::uint32_t>(
      std::min<std::uint64_t>(live->content.size, limits::ignore_file_bytes));
  fetch.want.urgent = true;
  for (const PeerView& peer : driver.replica().peers()) {
    if (peer.linked) fetch.untried.push_back(peer.node);
  }
  fetch.ask_next();
}

}  // namespace syncline
