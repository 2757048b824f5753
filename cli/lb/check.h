#pragma once
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "protocol/error.h"

// `syncline lb check`: uploads small test files (probes) through a running balancer, reads them
// back through it and from each app server, and judges the answers.
namespace syncline {

struct LbCheckOptions {
  std::string url;                     // the balancer, with the uploads' prefix
  std::vector<std::string> servers;    // URLs of the app servers, with the same prefix
  std::vector<std::string> headers;    // "NAME: VALUE", sent with every request
  std::string method = "POST";         // POST or PUT
  std::string form;                    // the form field for the file; empty: the file is the body
  std::string upload_path = "{name}";  // relative to url, or absolute
  bool upload_is_described = false;    // the user gave one of the three above
  std::string read_path = "{name}";
  std::string server_header = "X-Served-By";  // the response header that names the server
  std::string ready_path = "/syncline-readyz";
  std::uint32_t probes = 12;
  std::uint64_t timeout_ms = 5000;  // for all probes to reach all servers
  // On a member: the folder's path, and the node's HTTP HOST:PORT if it is ready. Else empty.
  std::string local_folder, local_node;
};

// One probe and what became of it. An HTTP status of -1 means that nobody answered.
struct LbProbe {
  std::string name;
  int upload_status = -1;
  std::string taken_by;          // the server that took the upload; empty if unknown
  int first_read = -1;           // status of the read through the balancer right after the upload
  bool first_right = false;      // that read gave 200 and the right bytes
  std::string read_from;         // the server that answered it; empty if unknown
  std::vector<bool> at_once;     // per server: the first read gave the right bytes
  std::vector<bool> in_the_end;  // per server: a read within the time-out did
  std::optional<bool> removed;   // nullopt: nothing to remove
};
struct LbCheckServer {
  std::string url;
  std::string name;  // from its header; else the URL
  int ready = -1;    // status of ready_path
};
struct LbObservation {
  std::vector<LbCheckServer> servers;
  std::vector<LbProbe> probes;
  std::vector<std::string> readers;  // distinct servers that answered reads through the balancer
  bool written_locally = false;  // the site took no upload, so the probes went into local_folder
  std::optional<bool> misses_reach_node;  // nullopt: local_node's metrics cannot be read
};

struct LbFinding {
  enum class Grade : std::uint8_t { good, unknown, bad };
  Grade grade;
  std::string text;  // one line
};

// Turns an observation into findings, without IO. The check has failed if any finding is bad.
std::vector<LbFinding> judge(const LbCheckOptions& options, const LbObservation& seen);
std::string render(const std::vector<LbFinding>& findings);
std::string lb_check_json(const LbObservation& seen, const std::vector<LbFinding>& findings);

// Sends the requests, then removes the probes. Error::invalid: a malformed URL or header.
// Error::io: the balancer does not answer, or local_folder cannot be written.
Result<LbObservation> observe(const LbCheckOptions& options);

}  // namespace syncline
