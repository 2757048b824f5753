#pragma once
#include <cstddef>
#include <cstdint>

#include "protocol/time_units.h"

// The bounds of queues, and of all lengths that come from outside. A name ends with its unit.
namespace syncline::limits {

// Paths and files.
inline constexpr std::size_t path_bytes = 4096;  // a relative path
inline constexpr std::size_t name_bytes = 255;   // one component
// Components of a path. Much work on a path is repeated for each directory above it.
inline constexpr std::size_t path_depth = 128;
inline constexpr std::size_t symlink_target_bytes = 4096;
inline constexpr std::uint64_t file_bytes = std::uint64_t{1} << 46;  // 64 TiB
inline constexpr std::size_t ignore_file_bytes = 256 * 1024;         // the rest is skipped
inline constexpr std::size_t ignore_rules = 1000;
inline constexpr std::size_t ignore_pattern_bytes = 1024;
inline constexpr std::size_t ignore_states = 4096;  // characters of all rules with wildcards

// Records and logs.
inline constexpr std::size_t value_bytes = 4096;        // a payload in the cluster's own folder
inline constexpr std::size_t extension_bytes = 4096;    // fields of later releases in one value
inline constexpr std::size_t metadata_bytes = 3800;     // owner, ACLs and xattrs; one such field
inline constexpr std::size_t vector_entries = 600'000;  // actors in a version vector
inline constexpr std::size_t page_entries = 8192;       // of a vector, sent in one message
inline constexpr std::size_t context_entries = 1024;    // actors in a record's context
inline constexpr std::size_t actors = 500'000;          // accepted from any peer
inline constexpr std::size_t reserved_actors = 50'000;  // further ones, each from its own node
inline constexpr std::size_t reserved_actors_per_peer = 64;  // in one run of the receiver
inline constexpr std::uint64_t clock_ahead_ms = 60'000;      // later records are refused

// Members and invitations.
inline constexpr std::size_t members = 1024;
inline constexpr std::size_t known_members = 4096;                  // including former members
inline constexpr std::size_t values_of_a_kind = 4 * known_members;  // keys, statements, and so on
inline constexpr std::size_t folders = 64;                          // per cluster
inline constexpr std::size_t node_name_bytes = 64;
inline constexpr std::size_t address_bytes = 272;     // HOST:PORT
inline constexpr std::size_t addresses = 16;          // per member
inline constexpr std::size_t token_bytes = 8 * 1024;  // as text
inline constexpr std::size_t join_members = 64;       // in a JoinReply
inline constexpr std::size_t open_keys = 256;         // permanent keys and invitations
inline constexpr std::size_t listed_keys = 2048;      // in `key list`, and in a home
inline constexpr std::uint32_t invite_uses = 1000;
inline constexpr std::uint64_t invite_ttl_ms = 30ull * 24 * 3600 * 1000;

// The home directory.
inline constexpr std::size_t home_file_bytes = 1024 * 1024;
inline constexpr std::size_t members_file_bytes = members * 3 * value_bytes;  // hex and comments
inline constexpr std::size_t rate_periods = 32;  // in a bandwidth schedule

// Messages.
inline constexpr std::size_t message_bytes = 1024 * 1024;
inline constexpr std::size_t inline_content_bytes = 256 * 1024;  // sent with its record
inline constexpr std::size_t range_bytes = 256 * 1024;           // one Piece
inline constexpr std::size_t entries_per_message = 2048;
inline constexpr std::size_t wants_per_message = 512;
inline constexpr std::size_t offers_per_message = 512;
inline constexpr std::size_t offered_pieces = 16'384;  // remembered per folder, which is 4 GiB
inline constexpr std::size_t needs_per_message = 1024;
inline constexpr std::size_t error_text_bytes = 1024;

// Links. A full control queue closes the link. Undelivered bytes wait behind a lost datagram, and
// ENet stalls at 32 MiB of them.
inline constexpr std::size_t link_control_queue_bytes = 64 * 1024 * 1024;  // four vectors
inline constexpr std::size_t link_small_queue_bytes = 4 * 1024 * 1024;
inline constexpr std::size_t link_bulk_queue_bytes = 4 * 1024 * 1024;
inline constexpr std::size_t link_window_bytes = 8 * 1024 * 1024;  // in flight
inline constexpr std::size_t link_undelivered_bulk_bytes = 20 * 1024 * 1024;
inline constexpr std::size_t link_undelivered_fast_bytes = 4 * 1024 * 1024;  // per other lane
inline constexpr std::size_t handshake_sources = 1024;  // addresses with their own rate limit
inline constexpr std::size_t join_links = 16;           // open at once
inline constexpr std::size_t pending_inits = 4;         // unanswered handshakes per peer
inline constexpr std::size_t resolver_queries = 32;     // running at once
inline constexpr std::size_t resolved_addresses = 256;  // per host name

// The control socket and status reports.
inline constexpr std::size_t control_clients = 64;
inline constexpr std::size_t control_request_bytes = 64 * 1024;  // over HTTP
inline constexpr std::size_t control_line_bytes = 1024 * 1024;   // a request on the control socket
inline constexpr std::size_t control_reply_bytes = 64 * 1024 * 1024;
inline constexpr std::size_t control_path_bytes = 8 * 1024;  // an absolute path
inline constexpr std::size_t status_transfers = 1024;
inline constexpr std::size_t status_problems = 10'000;
inline constexpr std::size_t status_held = 1000;  // paths held by a folder's mode
inline constexpr std::size_t conflicts_listed = 100'000;
inline constexpr std::size_t conflict_names = 10'000;  // IDs, paths and patterns in one command
inline constexpr std::uint64_t wait_timeout_ms = 3600ull * 1000;

// HTTP: requests that wait at once.
inline constexpr std::size_t http_waits = 256;  // enough for 100 uploads/s that wait 2 s
inline constexpr std::size_t http_finds = 128;  // for fetch on miss

// Fetch on miss: the members' answers, the whole fetch, and HTTP's wait for the result.
inline constexpr std::uint64_t lookup_timeout_ms = 2'000;
inline constexpr std::uint64_t find_timeout_ms = 8'000;
inline constexpr std::uint64_t find_reply_timeout_ms = find_timeout_ms + 1'000;

// Barriers. A web server's hook gives up on its first question and on its second one after these
// times. HTTP answers before the hook gives up, and the core before HTTP does.
inline constexpr std::chrono::milliseconds hook_short{1'000}, hook_long{35'000};
inline constexpr auto http_barrier_short = hook_short - std::chrono::milliseconds(50);
inline constexpr auto http_barrier_long = hook_long - std::chrono::seconds(4);
inline constexpr auto barrier_short = http_barrier_short - std::chrono::milliseconds(100);
inline constexpr auto barrier_long = http_barrier_long - std::chrono::seconds(1);
// `status` names the cause of a longer wait.
inline constexpr std::chrono::milliseconds barrier_slow{50};
// Only uploaders wait for an older burst.
inline constexpr std::chrono::milliseconds barrier_burst{250};
inline constexpr std::size_t barriers = 8192;            // waiting at once
inline constexpr std::size_t barriers_per_client = 256;  // a browser has about 100 requests open
inline constexpr std::size_t barrier_clients = 65'536;   // whose requests are remembered
inline constexpr std::size_t barrier_changes = 16'384;   // per folder, queue and size

// The history.
inline constexpr std::size_t history_page = 512;  // versions in one HistoryPage
inline constexpr std::size_t history_position_bytes = 494;
inline constexpr std::size_t history_listed = 1000;  // versions or paths in a reply

// `syncline import` and `syncline lb check`.
inline constexpr std::size_t import_file_bytes = 1024 * 1024;  // an rsyncd.conf
inline constexpr std::size_t import_clients = 64;              // rsync command lines
inline constexpr std::size_t import_line_bytes = 64 * 1024;
inline constexpr std::uint32_t lb_check_probes = 1000;
inline constexpr std::size_t lb_check_servers = 64;
inline constexpr std::uint64_t lb_check_timeout_ms = 60'000;

// Deltas. Block sizes are powers of two. A file without a kept signature is sent whole.
inline constexpr std::size_t delta_block_bytes = 4096;
inline constexpr std::size_t delta_block_bytes_min = 512;
inline constexpr std::size_t delta_block_bytes_max = 4 * 1024 * 1024;
inline constexpr std::size_t delta_chunk_bytes = 128 * 1024;          // one literal
inline constexpr std::size_t signature_bytes = std::size_t{1} << 30;  // encoded
inline constexpr std::uint64_t signature_min_file_bytes = 64 * 1024;
inline constexpr std::size_t kept_signature_bytes = 128 * 1024 * 1024;  // in the index

// The index.
inline constexpr std::size_t kv_key_bytes = 511;                  // LMDB's own limit
inline constexpr std::size_t kv_batch_bytes = 256 * 1024 * 1024;  // one atomic change
inline constexpr std::size_t kv_readers = 64;                     // at once; more wait
inline constexpr std::size_t boot_id_bytes = 64;

// Watching, scanning and staging.
inline constexpr std::size_t debounce_queue_paths = 200'000;  // dirty paths; more cause a scan
inline constexpr std::size_t watch_read_bytes = 64 * 1024;    // one read of kernel events
inline constexpr std::size_t watch_open_renames = 4096;       // waiting for their second event
inline constexpr std::size_t scan_held_absences = 65'536;     // deferred to the end of a scan
inline constexpr std::size_t staged_parts = 4096;             // incoming files per folder
inline constexpr std::size_t staged_gaps = 4096;              // out-of-order pieces per file
inline constexpr std::size_t retired_files = 4096;  // replaced files that may still be open

}  // namespace syncline::limits
