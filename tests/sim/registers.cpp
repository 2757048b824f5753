// The checkers that watch messages while a simulation runs. See checkers.h.
#include <fmt/format.h>

#include <algorithm>

#include "tests/sim/checkers.h"
#include "tests/sim/node.h"
#include "tests/sim/trace.h"

namespace syncline::sim {

static bool same_entry(const LogItem& a, const LogItem& b) {
  if (a.index() != b.index()) return false;
  if (const auto* record = std::get_if<Record>(&a)) return *record == std::get<Record>(b);
  const Conflict &x = std::get<Conflict>(a), &y = std::get<Conflict>(b);
  return x.loser == y.loser && x.winner == y.winner && x.resolved == y.resolved;
}

void DotRegister::saw(World& world, const std::string& node, const Entries::Item& item) {
  const Dot dot = std::visit([](const auto& e) { return e.dot; }, item.entry);
  if (world.reverted_actors.contains(dot.actor)) return;
  const auto [it, fresh] = seen_.try_emplace(dot, item.entry);
  if (fresh || same_entry(it->second, item.entry)) return;
  world.violation("no dot used twice",
                  fmt::format("{} sends {}:{} with another content than before", node,
                              to_hex(dot.actor).substr(0, 8), dot.seq));
}

// The order of PROTOCOL.md, "Merge".
static bool later(const Record& a, const Record& b) {
  return std::tuple(origin_of(a), a.hlc, a.dot) > std::tuple(origin_of(b), b.hlc, b.dot);
}

// Returns whether the index has this version or a greater one.
static bool holds(const Index& index, const Record& r) {
  const auto entry = index.get(r.folder, r.path);
  if (!entry || !entry->live) return false;
  return !later(r, *entry->live);
}

static bool holds(const Index& index, const Conflict& c) {
  const auto known = index.conflict(c.loser.folder, c.loser.path, c.loser.dot);
  return known && (known->resolved || !c.resolved);
}

// Returns whether the index knows that it lacks a successor of `r`. Logs omit overwritten versions,
// and the successor may arrive later in another actor's log. Until then the vector may cover `r`.
bool DotRegister::lacks_what_overwrote(const Index& index, const Record& r) const {
  return std::any_of(seen_.begin(), seen_.end(), [&](const auto& seen) {
    const Record* other = std::get_if<Record>(&seen.second);
    return other != nullptr && other->folder == r.folder && other->path == r.path &&
           later(*other, r) && index.vector().get(seen.first.actor) < seen.first.seq;
  });
}

bool DotRegister::lacks_what_overwrote(const Index& index, const Conflict& c) const {
  return std::any_of(seen_.begin(), seen_.end(), [&](const auto& seen) {
    const Conflict* other = std::get_if<Conflict>(&seen.second);
    return other != nullptr && other->loser.folder == c.loser.folder &&
           other->loser.path == c.loser.path && other->loser.dot == c.loser.dot &&
           index.vector().get(seen.first.actor) < seen.first.seq;
  });
}

// Returns whether the node may have erased the item with its tombstone, or with its resolution.
bool DotRegister::may_be_collected(const Index& index, const Record& r) const {
  // A node that is cut off erases the tombstone of a session before anybody has seen it.
  if (r.folder == kSessionFolder) return true;
  const auto entry = index.get(r.folder, r.path);
  if (entry && entry->live && entry->live->cause != Cause::repeat) return false;
  return r.content.kind == Kind::deleted || std::ranges::any_of(seen_, [&](const auto& seen) {
           const Record* other = std::get_if<Record>(&seen.second);
           return other != nullptr && other->folder == r.folder && other->path == r.path &&
                  other->content.kind == Kind::deleted && later(*other, r);
         });
}

bool DotRegister::may_be_collected(const Index& index, const Conflict& c) const {
  return !index.conflict(c.loser.folder, c.loser.path, c.loser.dot);
}

void DotRegister::check_claims(World& world, const std::string& node, const Index& index,
                               const Overwritten& is_overwritten) const {
  for (const auto& [dot, item] : seen_) {
    if (index.vector().get(dot.actor) < dot.seq || world.reverted_actors.contains(dot.actor))
      continue;
    if (std::visit([&](const auto& e) { return holds(index, e); }, item)) continue;
    if (std::visit([&](const auto& e) { return lacks_what_overwrote(index, e); }, item)) continue;
    if (world.passed_us > 0 &&
        std::visit([&](const auto& e) { return may_be_collected(index, e); }, item))
      continue;
    if (is_overwritten(index, item)) continue;  // the successor has not been sent yet
    world.violation("vector truthfulness",
                    fmt::format("{} claims {}:{} and does not have it: {}", node,
                                to_hex(dot.actor).substr(0, 8), dot.seq,
                                std::visit([](const auto& e) { return to_text(e); }, item)));
  }
}

// The limits on open requests to one peer: small_wants_max, and bulk_credit_bytes plus one piece
// (node/replica/contents/wants.h).
constexpr std::size_t kWantsMax = 256;
constexpr std::uint64_t kWantedBytesMax = (16 + 2) << 20;  // PROTOCOL.md, "Contents"

void DebtRegister::asked(World& world, std::size_t asker, std::size_t of, const Want& want) {
  Debt& debt = open_[{asker, of}];
  for (const Want::Item& item : want.items) {
    debt.bytes[item.id] = item.length;
    debt.total += item.length;
  }
  if (debt.bytes.size() <= kWantsMax && debt.total <= kWantedBytesMax) return;
  world.violation("bounded queues",
                  fmt::format("n{} has asked n{} for {} pieces of {} bytes at once", asker, of,
                              debt.bytes.size(), debt.total));
}

void DebtRegister::answered(std::size_t asker, std::size_t by, std::uint64_t want) {
  const auto debt = open_.find({asker, by});
  if (debt == open_.end()) return;
  const auto it = debt->second.bytes.find(want);
  if (it == debt->second.bytes.end()) return;
  debt->second.total -= it->second;
  debt->second.bytes.erase(it);
}

}  // namespace syncline::sim
