#pragma once
#include <cstdint>

// The thresholds of sharing, by which the receivers of a file pass its pieces on to each other
// (PROTOCOL.md, "Sharing"). A *source* has the whole file, and a *partner* is another receiver.
// After a change, measure the rows `share-*` of scripts/bench.
namespace syncline::core {

// ---- The order of the downloads: SharePlan and Fetcher

// A file with nothing left of this node's share lets fewer than so many later files pass, so that
// the partners have time to offer the rest. Each of the three lesser claims gets a third of it.
inline constexpr std::uint64_t kMaxPassing = 384;
// A stream of new uploads must not starve an old one. So this time between two writes counts like
// kMaxPassing files, and nothing passes a file that was written that much earlier.
inline constexpr std::uint64_t kMaxPassingMs = 2'000;

// ---- Which partners are worth asking: PartnerPace

// All partners together owe what they deliver in this time, but at least one piece. Each sender
// keeps a queue of its own before a narrow line, and several would overfill that line's buffer.
// It must stay well below kMsUntilSlow, or a partner would be slow for its queue alone.
inline constexpr std::uint64_t kPartnerCreditMs = 100;
// A partner loses its share if it offers nothing while this node gets this many pieces from
// sources. That is twice what one write job (the Fetcher's kWriteJobBytes), and so one offer,
// holds.
inline constexpr std::uint64_t kPiecesUntilSilent = 16;
// A partner is slow if it owes a piece for longer than a busy machine explains, while sources
// deliver several. Both must hold, because a line on which nothing arrives is this node's own.
inline constexpr std::uint64_t kMsUntilSlow = 300, kPiecesUntilSlow = 4;
// Each piece beyond kPiecesUntilSlow leaves the partner out for so many. So a narrow uplink is
// seldom tried, which matters because its owner's requests and acknowledgements need it too.
inline constexpr std::uint64_t kPenaltyPieces = 32;
// Limits the sum of those penalties, so that one long stall is soon forgiven.
inline constexpr std::uint64_t kMaxPenaltyPieces = 1024;
// A source divides its uplink about evenly. If a partner gets kAheadRatio times as much as this
// node, and so comes this many pieces ahead, this node's own line is the limit, and partners only
// displace the source.
inline constexpr std::uint64_t kPiecesUntilAhead = 8;
inline constexpr double kAheadRatio = 2;
// Without partners this node gets more from the source, so a smaller ratio must then suffice, or
// it would switch back and forth.
inline constexpr double kStillAheadRatio = 1.25;

// ---- Whether this node is worth asking: UplinkTrial

// Each partner gets so many offers before the next one's turn, because it may be busy with
// another's piece.
inline constexpr std::uint64_t kOffersPerTurn = 6;
// The trial is passed if the partner asks again within this time. One that has waited half a second
// for a piece stays away for longer, because of kPenaltyPieces.
inline constexpr std::uint64_t kSoonMs = 5'000;

}  // namespace syncline::core
