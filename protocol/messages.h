#pragma once
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "protocol/barrier.h"
#include "protocol/codec.h"
#include "protocol/error.h"
#include "protocol/log_head.h"
#include "protocol/negotiation.h"
#include "protocol/past_version.h"
#include "protocol/record.h"

// The messages between linked members (PROTOCOL.md, "Messages"). All functions are thread-safe.
namespace syncline {

// How a content is sent.
enum class Encoding : std::uint8_t { raw = 0, delta = 1 };

// What the others may expect of a node's copy of the folders. See MEMBERSHIP.md, "Fully synced
// members".
struct NodeRole {
  bool fully_synced = false;    // it has caught up with a fully synced member, or was bootstrapped
  bool halted = false;          // it cannot show or send all of its copy now
  bool leaving = false;         // it is about to go, and its copy with it
  bool archive = false;         // it takes every protected version; the same for a whole run
  bool ephemeral = false;       // its disk ends with it; likewise
  bool takes_visitors = false;  // a web server asks it for barriers
  // It has several folders, and passes the health check of at least one.
  bool serves_a_folder = false;
  std::vector<FolderId> served{};  // those folders, while it is not ready as a whole
  // True if a new node may take this copy for the whole truth.
  bool is_source() const { return fully_synced && !halted; }
  bool operator==(const NodeRole&) const = default;
};

// The first message of each side. The sender speaks protocol `oldest_version` to `version`.
struct Hello {
  std::uint32_t version = kProtocolVersion;
  std::string name;
  std::uint64_t wall_ms = 0;  // the sender's clock, in milliseconds since 1970
  ActorId actor;              // the sender's own; zero until it has written something
  bool ready = false;         // the sender has caught up, by its own account
  VersionVector vector;
  std::uint8_t epoch = 0;  // of the sender's Hlc; the receiver adopts a greater one
  std::uint32_t oldest_version = kOldestProtocolVersion;
  VersionVector gc_watermark{};  // tombstones up to here may have been collected
  // What the sender will add to its GC watermark next, after this much running time.
  VersionVector snapshot{};
  std::uint64_t snapshot_due_ms = 0;
  NodeRole role{};
  bool operator==(const Hello&) const = default;
};

// Reports the entries of the sender's version vector that rose since its last report.
struct Announce {
  ActorId actor;
  bool ready = false;
  VersionVector vector;
  bool behind = false;  // the sender has lacked a change for half of the time that it may
  NodeRole role{};
  bool operator==(const Announce&) const = default;
};

// A part of a large vector. It precedes the Hello or Announce that carries the rest.
struct VectorPage {
  enum class Of : std::uint8_t { vector = 0, gc_watermark = 1, snapshot = 2 };
  Of of = Of::vector;
  VersionVector entries{};
  bool operator==(const VectorPage&) const = default;
};

// A periodic hash of the sender's version vector. A receiver that cannot match it sends AskVector.
struct Digest {
  Hash128 vector_hash;
  bool operator==(const Digest&) const = default;
};
struct AskVector {
  bool operator==(const AskVector&) const = default;
};

// Requests log entries. Each item is answered by one Entries message.
struct Need {
  struct Item {
    ActorId actor;
    std::uint64_t after = 0;
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;
  bool operator==(const Need&) const = default;
};

// The live entries of an actor's log with after < seq <= upto, ascending. A receiver that holds
// less than `after` has a gap, and must drop the message.
struct Entries {
  // Bytes that travel with a record.
  struct Attachment {
    Encoding encoding = Encoding::raw;
    // Raw: a file's content, or a renamed directory's old path. Delta: from the record's `base`.
    SharedBytes bytes;
    bool operator==(const Attachment&) const = default;
  };
  struct Item {
    std::variant<Record, Conflict> entry;
    std::optional<Attachment> attachment;
    bool operator==(const Item&) const = default;
  };
  ActorId actor;
  std::uint64_t after = 0;
  std::uint64_t upto = 0;
  std::vector<Item> items;
  // Covers the versions that overwrote omitted entries. The receiver holds `upto` only once it also
  // holds `needs`, because the sender might lose those versions. Empty if nothing was omitted.
  VersionVector needs;
  std::optional<LogHead> head{};  // proves that the actor has reached `upto`
  // Stands for a long `needs`: all that the sender's Hello and this many Announces have said.
  std::optional<std::uint64_t> needs_announced{};
  bool operator==(const Entries&) const = default;
};

// Requests ranges of contents. Pieces are sent only on request, which gives back-pressure.
struct Want {
  struct Item {
    std::uint64_t id = 0;  // chosen by the sender, unique on the link
    FolderId folder = 0;
    std::string path;  // where the content is likely to be found
    Hash128 hash;
    std::uint64_t size = 0;  // of the whole content
    Hash128 base;            // for a delta: the content that the sender has
    Encoding encoding = Encoding::raw;
    std::uint64_t offset = 0;
    std::uint32_t length = 0;  // 1..limits::range_bytes
    bool urgent = false;       // a reader waits: the Piece passes those that are queued
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;
  bool operator==(const Want&) const = default;
};

struct Piece {
  std::uint64_t id = 0;     // of the Want item
  std::uint64_t total = 0;  // bytes of the whole content, or of the whole delta
  SharedBytes bytes;
  bool operator==(const Piece&) const = default;
};
struct Unavailable {
  std::uint64_t id = 0;
  bool operator==(const Unavailable&) const = default;
};

// Asks for an answer once this version, or a later one, is on the receiver's disk. Used by `wait`.
struct Probe {
  std::uint64_t id = 0;
  FolderId folder = 0;
  std::string path;
  Dot dot;
  Hlc hlc;  // of the version's origin
  bool durable = false;
  bool passive = false;  // only measures: the path passes no other one
  bool operator==(const Probe&) const = default;
};
struct ProbeAnswer {
  std::uint64_t id = 0;
  bool never = false;        // the node ignores the path, only sends, or lacks the folder
  bool unsupported = false;  // with `never`: its disk cannot hold the path
  bool operator==(const ProbeAnswer&) const = default;
};

// Asks whether the receiver has a live version of a path, before a reader gets a 404. A file on the
// receiver's disk counts even if it is not in the index yet.
struct Lookup {
  std::uint64_t id = 0;  // chosen by the sender, unique on the link
  FolderId folder = 0;
  std::string path;
  bool operator==(const Lookup&) const = default;
};
struct LookupAnswer {
  enum class What : std::uint8_t {
    none = 0,    // never heard of, or deleted
    live = 1,    // `dot` is the live version's, and its record can be had by Need
    unsure = 2,  // the file is being written, the disk fails, or the folder is stopped
  };
  std::uint64_t id = 0;  // of the Lookup
  What what = What::unsure;
  Dot dot{};  // only with What::live
  bool operator==(const LookupAnswer&) const = default;
};

// Says that the records of `actor` were refused, because they are dated too far in the future.
struct ClockRefusal {
  ActorId actor;
  std::uint64_t ahead_ms = 0;
  bool operator==(const ClockRefusal&) const = default;
};

// Asks for Settled once the receiver has applied all that the sender has announced to its disk.
// Without `subtree` it comes from a draining node, and replaces an unanswered Settle of that kind.
struct Settle {
  // Limits the question to one directory of the only folder in `folders`.
  struct Subtree {
    std::string directory{};  // "" is the root of the folder
    bool durable = false;     // the files must also survive a power loss
    bool operator==(const Subtree&) const = default;
  };
  std::uint64_t id = 0;             // chosen by the sender, unique on the link
  std::vector<FolderId> folders{};  // the sender's folders; at most limits::folders
  std::optional<Subtree> subtree{};
  bool operator==(const Settle&) const = default;
};
struct Settled {
  // All but the first value answer only a Settle with a subtree.
  enum class What : std::uint8_t {
    applied = 0,
    durable = 1,      // applied, and safe from a power loss
    differs = 2,      // the folder is missing or stopped, or some path deliberately differs
    unsupported = 3,  // the disk cannot hold some path
  };
  std::uint64_t id = 0;  // of the Settle
  What what = What::applied;
  bool operator==(const Settled&) const = default;
};

// Asks for a page of the receiver's history. Positions order it: see PROTOCOL.md, "History".
struct HistoryQuery {
  std::uint64_t id = 0;  // chosen by the sender
  FolderId folder = 0;
  std::string path{};    // "" is the root
  bool subtree = false;  // also the paths below `path`
  Period period{};
  Bytes after{};  // a position; empty for the first page
  bool operator==(const HistoryQuery&) const = default;
};
struct HistoryPage {
  std::uint64_t id = 0;        // of the HistoryQuery
  std::uint64_t since_ms = 0;  // the start of the sender's history; 0 if it keeps none
  std::vector<PastVersion> versions{};
  Bytes upto{};                               // the `after` of the next query; empty at the end
  std::optional<std::uint64_t> free_bytes{};  // on the folder's disk; below 2^64 - 1
  std::uint64_t pending_bytes = 0;            // of the files that this disk has yet to take
  bool operator==(const HistoryPage&) const = default;
};

// Offers protected past versions to an archive, or to the heir of a node that leaves. The receiver
// fetches the bytes that it lacks, and then answers. It replaces an unanswered offer of that
// folder.
struct HistoryOffer {
  struct Item {
    PastVersion version;
    std::uint64_t stored_ms = 0;  // the start of its retention, in milliseconds since 1970
    bool is_overruled = false;    // a restore has replaced it
    bool operator==(const Item&) const = default;
  };
  std::uint64_t id = 0;  // chosen by the sender
  FolderId folder = 0;
  std::vector<Item> items{};  // at most limits::history_page
  // Not 0: the receiver has taken all others of the sender's history, which is whole since then.
  std::uint64_t since_ms = 0;
  bool operator==(const HistoryOffer&) const = default;
};
struct OfferAnswer {
  enum class What : std::uint8_t {
    taken = 0,
    failed = 1,    // in part; a later offer may work
    declined = 2,  // the node is leaving, or keeps no history of the folder
  };
  std::uint64_t id = 0;  // of the HistoryOffer
  What what = What::failed;
  bool operator==(const OfferAnswer&) const = default;
};

// Asks how far the receiver's log must reach to hold what its applications have written so far.
// Sent for barriers.
struct PositionQuery {
  std::uint64_t id = 0;  // chosen by the sender
  std::uint64_t client = 0;
  Visit::Kind kind = Visit::Kind::read;  // of the request, which the sender's server takes
  ClientRole role = ClientRole::reader;  // as far as the sender knows
  bool uploaded_there = false;           // the receiver has lately taken an upload of the client
  bool operator==(const PositionQuery&) const = default;
};
struct PositionReply {
  // The client's latest upload on one server.
  struct Upload {
    NodeId server;
    std::uint64_t age_ms = 0;
    bool operator==(const Upload&) const = default;
  };
  std::uint64_t id = 0;  // of the PositionQuery
  Dot position{};        // the end of the sender's log; seq is 0 if it has written nothing
  Coverage coverage = Coverage::complete;
  std::vector<Upload> uploads{};  // the receiver may have missed their queries
  // The sender's uptime, if it has started after a power loss. Older uploads may be lost.
  std::optional<std::uint64_t> since_power_loss_ms{};
  LastSeen last_seen{};  // with `not_seen`, the sender has read nothing and `position` is zero
  bool operator==(const PositionReply&) const = default;
};

// Says that the sender's server takes an upload of this client. Has no answer.
struct UploadNotice {
  std::uint64_t client = 0;
  bool operator==(const UploadNotice&) const = default;
};

// Says that the sender's visitors have left, and that its log has their files up to `position`.
// Asks for Settled once the receiver's disk shows those files. It replaces an unanswered one.
struct Withdrawal {
  std::uint64_t id = 0;  // chosen by the sender
  Dot position{};
  bool operator==(const Withdrawal&) const = default;
};

// Asks for a PositionReply that covers all finished changes at and below a path. Used by `wait`.
struct ChangesQuery {
  std::uint64_t id = 0;          // chosen by the sender
  FolderId folder = 0;           // 0: all folders
  std::string path{};            // empty: the whole folder
  bool with_attributes = false;  // also covers changes of attributes, which are read last
  bool operator==(const ChangesQuery&) const = default;
};

// Is answered at once. The Pong proves that all earlier messages on the control lane were read.
struct Ping {
  std::uint64_t id = 0;  // chosen by the sender
  bool operator==(const Ping&) const = default;
};
struct Pong {
  std::uint64_t id = 0;  // of the Ping
  bool operator==(const Pong&) const = default;
};

// Asks for a checksum of a page of the receiver's live versions. Sent for `verify`.
struct TreeQuery {
  std::uint64_t id = 0;  // chosen by the sender
  FolderId folder = 0;
  std::string after{};  // a path; empty for the first page
  // Leaves out the versions after this time, so that a busy cluster's sums can be equal.
  std::optional<Hlc> until{};
  bool operator==(const TreeQuery&) const = default;
};
struct TreeSum {
  std::uint64_t id = 0;  // of the TreeQuery
  Hash128 sum{};
  std::string upto{};         // the `after` of the next query; empty at the end
  Hash128 vector_hash{};      // as in Digest
  std::uint64_t pending = 0;  // paths of the folder that the sender's disk does not show yet
  bool operator==(const TreeSum&) const = default;
};

// Asks which of these live versions of a disposable folder the receiver has seen deleted, and has
// forgotten.
struct RollCall {
  struct Item {
    std::string path;
    Dot dot;
    bool operator==(const Item&) const = default;
  };
  std::uint64_t id = 0;  // chosen by the sender
  FolderId folder = 0;
  std::vector<Item> items{};  // at most limits::entries_per_message
  bool operator==(const RollCall&) const = default;
};
struct RollAnswer {
  std::uint64_t id = 0;                    // of the RollCall
  bool unsure = false;                     // the sender lacks logs; ask again
  std::vector<std::uint64_t> forgotten{};  // positions in RollCall::items
  bool operator==(const RollAnswer&) const = default;
};

// Offers pieces that the sender has received for a download that other nodes make too. It would
// answer a Want for them. This is only a hint, and has no answer.
struct Have {
  FolderId folder = 0;
  Hash128 hash;
  std::vector<std::uint64_t> offsets{};  // multiples of limits::range_bytes
  bool operator==(const Have&) const = default;
};

using Message =
    std::variant<Hello, Announce, Digest, AskVector, Need, Entries, Want, Piece, Unavailable, Probe,
                 ProbeAnswer, ClockRefusal, Lookup, LookupAnswer, Settle, Settled, HistoryQuery,
                 HistoryPage, VectorPage, PositionQuery, PositionReply, Ping, Pong, HistoryOffer,
                 OfferAnswer, TreeQuery, TreeSum, UploadNotice, Withdrawal, ChangesQuery, RollCall,
                 RollAnswer, Have>;

Bytes encode(const Message& message);
// Like encode(), but shares large contents instead of copying them.
SharedParts encode_shared(const Message& message);
// Decodes a plain or a packed message. Fails with Error::invalid if it is malformed.
// Error::unsupported means a type of a later release, which the caller should ignore.
Result<Message> decode(BytesView bytes);
// Like decode(), but file contents in the result share the buffer of `message`.
Result<Message> decode_shared(const SharedBytes& message);

}  // namespace syncline
