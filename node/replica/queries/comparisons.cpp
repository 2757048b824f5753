#include "node/replica/queries/comparisons.h"

#include "storage/index/codec.h"

namespace syncline::core {

constexpr std::uint64_t kComparePageAgainMs = 100, kComparePageTimeoutMs = 30'000;

static void add_to_sum(Hash128& sum, const Hash128& part) {
  for (std::size_t at = 0; at < Hash128::size; ++at) sum.bytes[at] ^= part.bytes[at];
}

static Hash128 checksum_of(const Record& version) {
  const Content& content = version.content;
  Writer out;
  out.varint(version.folder);
  out.bytes(version.path);
  out.u8(static_cast<std::uint8_t>(content.kind));
  out.id(content.hash);
  out.varint(content.mode);
  out.bytes(content.target);
  return unkeyed_hash(out.data());
}

// The checksum leaves tombstones out, because nodes garbage-collect them at different times.
TreeSum Comparisons::sum_up(const TreeQuery& query) const {
  TreeSum page{.id = query.id, .vector_hash = digest_of(env_.index.vector())};
  if (trees_.contains(query.folder)) page.pending = env_.index.counts(query.folder).pending;
  const auto entries = env_.index.below(query.folder, "", query.after, kPageEntries);
  for (const auto& [path, entry] : entries) {
    if (exists(entry) && (!query.until || entry.live->hlc <= *query.until))
      add_to_sum(page.sum, checksum_of(*entry.live));
  }
  if (!entries.empty()) page.upto = entries.back().first;
  return page;
}

void Comparisons::start() {
  folders_.clear();
  for (const auto& [id, tree] : trees_) folders_.push_back(id);
  until_ = std::max(ledger_.clock.last(), ledger_.clock.at(env_.now.wall_ms));
  peers_.clear();
  for (const auto& [node, peer] : gossip_.peers) {
    if (peer.greeted) ask(node, peers_[node]);
  }
}

void Comparisons::ask(const NodeId& node, Comparison& comparison) {
  comparison.again_ms = kNever;
  if (comparison.folder >= folders_.size()) {
    comparison.result = ComparisonResult::same;
    return;
  }
  const auto take = [this, node, &comparison](const Result<TreeSum>& page) {
    if (page) return compare(node, comparison, *page);
    comparison.result = ComparisonResult::changing;
  };
  comparison.request = gossip_.requests.ask(
      node, TreeQuery{0, folders_[comparison.folder], comparison.after, until_}, kRequestTimeoutMs,
      take);
}

// True if this node has the page's versions in the page's range. A page without an end covers the
// rest of the folder. The range may have any number of tombstones here that the peer has collected.
bool Comparisons::matches(FolderId folder, std::string after, const TreeSum& page) const {
  const Bytes end = path_key(page.upto);
  Hash128 sum;
  for (std::size_t versions = 0; versions <= kPageEntries;) {
    const auto entries = env_.index.below(folder, "", after, kPageEntries);
    for (const auto& [path, entry] : entries) {
      if (!page.upto.empty() && path_key(path) > end) return page.sum == sum;
      if (!exists(entry) || entry.live->hlc > until_) continue;
      add_to_sum(sum, checksum_of(*entry.live));
      ++versions;
    }
    if (entries.empty() || entries.back().first == page.upto) return page.sum == sum;
    after = entries.back().first;
  }
  return false;
}

void Comparisons::compare(const NodeId& node, Comparison& comparison, const TreeSum& page) {
  const std::uint64_t now_ms = env_.now.mono_ms;
  if (matches(folders_[comparison.folder], comparison.after, page)) {
    comparison.give_up_ms = kNever;
    comparison.after = page.upto;
    if (page.upto.empty()) ++comparison.folder;
    ask(node, comparison);
  } else if (page.vector_hash == digest_of(env_.index.vector())) {
    comparison.result = ComparisonResult::diverged;
  } else if (now_ms >= comparison.give_up_ms) {
    comparison.result = ComparisonResult::changing;
  } else {
    comparison.give_up_ms = std::min(comparison.give_up_ms, now_ms + kComparePageTimeoutMs);
    comparison.again_ms = now_ms + kComparePageAgainMs;
  }
}

void Comparisons::tick() {
  for (auto& [node, comparison] : peers_) {
    if (env_.now.mono_ms < comparison.again_ms) continue;
    if (gossip_.peers.greeted(node)) {
      ask(node, comparison);
    } else {
      comparison = {.result = ComparisonResult::changing};
    }
  }
}

std::uint64_t Comparisons::next_tick_ms() const {
  std::uint64_t due_ms = kNever;
  for (const auto& [node, comparison] : peers_) due_ms = std::min(due_ms, comparison.again_ms);
  return due_ms;
}

ComparisonResult Comparisons::comparison_result(const NodeId& node) const {
  const auto found = peers_.find(node);
  return found == peers_.end() ? ComparisonResult::unknown : found->second.result;
}

}  // namespace syncline::core
