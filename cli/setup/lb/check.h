#pragma once
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "protocol/control/control.h"
#include "protocol/error.h"

// `syncline lb check`: sees where a running balancer sends requests, also while this server is
// drained. Makes small test files (probes), reads them back, and judges the answers.
namespace syncline {

// The path of the requests that tell which server the balancer chooses. A web server that passes
// health checks on lets its node answer there. Any other answers 404, and the balancer's cookie or
// header names the server.
inline constexpr const char* kLbHealthyPath = "/syncline-healthz";
// The path at which such a web server tells whether its node is ready.
inline constexpr const char* kLbReadyPath = "/syncline-readyz";
// The response header in which a web server may send its name.
inline constexpr const char* kLbServerHeader = "X-Served-By";

// The cookies of the lines that `syncline lb` generates. The first names a server. nginx hashes the
// second, which may have any value.
inline constexpr const char* kLbServerCookie = "syncline_server";
inline constexpr const char* kLbKeyCookie = "syncline_key";

// The running node of the server on which the check runs.
struct LbMember {
  std::string home;
  StatusReply status;                         // before the check
  FolderStatus folder;                        // the one that is most likely at the URL
  std::vector<FolderStatus> other_folders{};  // to try if the URL does not serve `folder`
  bool is_folder_ready = false;               // `folder` is ready, whatever the others are
  // The folders that are not tried, because a test file there would not reach the other servers.
  std::vector<std::string> unsynced_folders{};
};

struct LbCheckOptions {
  std::string url;                     // the balancer, with the uploads' prefix
  std::vector<std::string> servers;    // URLs of the app servers, with the same prefix
  std::vector<std::string> headers;    // "NAME: VALUE", sent with every request
  std::string method = "POST";         // POST or PUT
  std::string form;                    // the form field for the file; empty: the file is the body
  std::string upload_path = "{name}";  // relative to url, or absolute
  bool upload_is_described = false;    // the user gave one of the three above
  std::string read_path = "{name}";
  std::string app_path = "/";  // a page of the application
  std::uint32_t probes = 12;
  std::uint64_t timeout_ms = 5000;           // for all probes to reach all servers
  std::vector<std::string> not_web_servers;  // members that the balancer need not use
  bool needs_barrier = false;                // a farm without the barrier fails the check
  bool needs_fetch_on_miss = false;
  bool skips_drain = false;
  std::optional<LbMember> member;
};

// One probe and what became of it. An HTTP status of -1 means that nobody answered.
struct LbProbe {
  std::string name;
  int upload_status = -1;
  std::string taken_by;          // the server that took the upload; empty if unknown
  int first_read = -1;           // status of the read through the balancer right after the upload
  bool first_right = false;      // that read gave 200 and the right bytes
  std::string read_from;         // the server that answered it; empty if unknown
  std::string stored_as;         // its path in one of the member's folders, if that is known
  std::string folder, root;      // the name and the path of that folder
  std::vector<bool> at_once;     // per server: the first read gave the right bytes
  std::vector<bool> in_the_end;  // per server: a read within the time-out did
  std::optional<bool> removed;   // nullopt: nothing to remove
};
struct LbCheckServer {
  std::string url;
  std::string name;  // from its header; else the URL
  int ready = -1;    // status of kLbReadyPath
};
// Who answered a series of requests for kLbHealthyPath through the balancer.
struct LbTurns {
  // Answers by the server's name, or by an opaque label where the name is not known.
  std::map<std::string, std::size_t> nodes;
  std::map<int, std::size_t> others;  // answers that named no server, by status
  // Those of `others` that erased Syncline's cookie, as HAProxy does for a backup server.
  std::size_t without_cookie = 0;
};
struct LbRotation {
  LbTurns gets, posts;             // equal if only the answers to POST name a server
  std::optional<LbTurns> drained;  // while the member was drained; nullopt: it was not
  bool is_back = true;             // the balancer used the member again afterwards
  std::string drain_error;         // why it could not be drained
  std::string resume_error;        // why it is still drained
  // All requests went to one server, and the reason may be that they came from one address.
  bool may_hash_address = false;
  // The balancer has the default lines for nginx: it chooses by kLbKeyCookie, and asks no node.
  bool follows_key = false;
  // NAME=VALUE for each server, if only such cookies lead requests to different servers.
  std::vector<std::string> cookies;
};
// What one address answered to requests for a page of the application.
struct LbBarrierProbe {
  std::string server;                   // the app server's name; empty for the balancer
  int plain = -1;                       // status of an ordinary request
  std::map<int, std::size_t> refusals;  // statuses of requests that every node refuses
};
struct LbObservation {
  LbRotation rotation;
  std::vector<LbBarrierProbe> barriers;
  std::vector<LbCheckServer> servers;
  // The first upload, if the site took it and never served it by its name. No other one was made.
  std::optional<LbProbe> renamed;
  std::vector<LbProbe> probes;
  std::vector<std::string> readers;   // distinct servers that answered reads through the balancer
  bool written_locally = false;       // `probes` went straight into the member's folder
  bool is_served = true;              // the balancer has served a probe, at once or later
  std::optional<int> missing_status;  // the balancer's answer for a file that nobody has
  std::optional<bool> misses_reach_node;  // nullopt: no member, or its metrics cannot be read
};

// The stages of a check, in their order. Each adds to the observation, and changes no earlier part.
enum class LbStage : std::uint8_t { used_servers, drain, test_files, missing_files, barrier };

// Is called on the check's thread when a stage has ended. `seen` is valid only during the call.
using LbProgress = std::function<void(const LbObservation& seen, LbStage ended)>;

struct LbDiagnostic {
  // `unknown` is for what the check cannot tell. Its text gives the reason.
  enum class Grade : std::uint8_t { good, unknown, bad };
  Grade grade;
  std::string text;  // one line
};

// Whether a site has taken an upload. A form's page often redirects with 302 or 303.
inline bool is_taken(int status) { return status / 100 == 2 || status == 302 || status == 303; }

// Returns the ready web servers that `turns` has not reached. If opaque labels hide which ones
// those are, returns all that may be among them. Needs options.member.
std::vector<std::string> unused_servers(const LbCheckOptions& options, const LbTurns& turns);

// Whether `turns` has reached the member's own server. Needs options.member.
bool reaches_member(const LbCheckOptions& options, const LbTurns& turns);

// Whether the balancer uses a ready server other than the member's. Needs options.member.
bool has_stand_in(const LbCheckOptions& options, const LbTurns& turns);

// Turns an observation into diagnostics, without IO. The check has failed if any diagnostic is bad.
// The diagnostics up to one stage are the beginning of those up to the next.
std::vector<LbDiagnostic> judge(const LbCheckOptions& options, const LbObservation& seen,
                                LbStage up_to = LbStage::barrier);
std::string render(const std::vector<LbDiagnostic>& diagnostics);
std::string lb_check_json(const LbObservation& seen, const std::vector<LbDiagnostic>& diagnostics);

// Sends the requests. Removes the probes and resumes the member, also after is_interrupted().
// Error::invalid: a malformed URL or header. Error::io: the balancer does not answer, the member's
// folder cannot be written, or the check was interrupted.
Result<LbObservation> observe(const LbCheckOptions& options, const LbProgress& progress);

}  // namespace syncline
