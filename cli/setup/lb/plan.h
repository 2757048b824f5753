#pragma once
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/address.h"
#include "protocol/control/control.h"
#include "protocol/error.h"

// The input of a balancer configuration: the cluster's members and the administrator's options,
// checked and with defaults filled in.
namespace syncline {

enum class LbProgram : std::uint8_t { nginx, haproxy, apache, caddy, traefik, iis };
inline constexpr std::string_view kLbPrograms[] = {"nginx", "haproxy", "apache",
                                                   "caddy", "traefik", "iis"};
// Returns nullopt for a name that is not in kLbPrograms.
std::optional<LbProgram> lb_program(std::string_view name);

// Where the balancer sends its health checks: to the web server, which passes them on to its node,
// or directly to the node.
enum class LbChecks : std::uint8_t { app, node };

// One synced folder as the site serves it under one URL.
struct LbFolder {
  std::string name;
  std::string uri;   // URL prefix: "/uploads/", or a script such as "/download.php"
  std::string path;  // on the app servers; absolute, no trailing slash
  bool uri_is_guess = false;
};

struct LbOptions {
  LbProgram balancer = LbProgram::nginx;
  std::optional<LbProgram> app_server;  // default: the balancer's program, or nginx
  std::optional<LbChecks> checks;       // default: node if possible; none if nothing asks
  std::uint16_t listen = 0;             // the port of a new balancer; 0: add to an existing one
  std::uint16_t app_port = 0;           // the web servers' port; 0: as in health_port, else 80
  std::uint16_t http_port = 0;          // the nodes' HTTP port; 0: as each node reports, else 7441
  bool no_affinity = false;             // a client's requests go to the servers in turn
  bool barrier = false;        // web servers get the barrier's hook; no_affinity implies it
  bool fetch_on_miss = false;  // web servers have a missing upload fetched
  bool subrequest = false;     // nginx asks a node before each request; `checks` implies it
  std::string backend;         // the site's backend (HAProxy) or upstream (nginx); empty: not known
  std::string health_port;     // the current value of this setting; empty: not known
  std::vector<std::string> folders_with_page;  // those that have the setting health_page
  // URL prefixes and paths of folders, each "NAME=VALUE". A bare VALUE is for the first folder, and
  // leaves out every folder that is not named. A folder's NAME alone in `paths` does that, too, and
  // also limits the health check to the named folders.
  std::vector<std::string> uris, paths;
  std::vector<LbFolder> folders;     // filled in by make_lb_plan()
  std::string site;                  // the site's host name; empty: any
  std::string app_backend;           // HOST:PORT of the application; empty: print no site block
  bool serve_files = false;          // the site block serves the folders to everybody
  std::vector<std::string> servers;  // NAME=HOST[:PORT] of members' web servers
  std::string command;               // the command line that has these options; empty: not known

  // Whether the balancer gets a whole configuration instead of additions.
  bool is_whole() const { return listen != 0; }
  // Whether the lines go into the site's own backend, instead of bringing a backend with them.
  bool extends_backend() const { return balancer == LbProgram::haproxy || ignores_readiness(); }
  bool ignores_readiness() const { return balancer == LbProgram::nginx && !subrequest; }
  // Whether the health ports request a page of the site.
  bool probes_application() const { return health_port.starts_with("open+web:http"); }
  // Returns the port at which the health ports check the web server, or 0 if they do not.
  std::uint16_t probed_port() const;
  // Whether the balancer checks the application itself, and Syncline in addition.
  bool keeps_own_check() const { return balancer == LbProgram::haproxy && !is_whole(); }
};

// A node calls itself by so many hex digits of its ID in the header Syncline-Node.
inline constexpr std::size_t kTagDigits = 8;

struct LbServer {
  std::string name;
  std::string host;  // of its web server, as the balancer reaches it; IPv6 without brackets
  std::uint16_t port = 80;
  std::string node;             // HOST:PORT of its node's HTTP server, from the same machine
  std::string tag{};            // what its node sends in the header Syncline-Node
  Address check{};              // where the balancer sends health checks
  std::string ready_node{};     // HOST:PORT of its health port, if that checks the application
  std::string address() const;  // host:port
  bool is_on_ipv6() const { return host.find(':') != std::string::npos; }
};

struct LbPlan {
  LbOptions options;
  std::vector<LbServer> servers;   // the members that run the site, sorted by name; never empty
  std::uint16_t assumed_port = 0;  // of the web servers for which no option names one; 0: none
  std::vector<std::string> secret_folders{};  // left out, because their names suggest secrets
  // The site's folders, if the administrator has named them; otherwise empty.
  std::vector<std::string> site_folders{};
  bool may_have_several_sites = false;  // the server has several folders, and none was chosen
  bool has_other_sites = false;         // `site_folders` leaves some of the server's folders out
};

// Returns the folder that is meant where none is named: the first one that does not seem to hold
// keys or sessions, or else the very first.
std::vector<FolderStatus>::const_iterator first_upload_folder(
    const std::vector<FolderStatus>& folders);

// Returns the folders that a site may serve at this path of a URL, the most likely first. Those
// that seem to hold keys or sessions are left out, unless the URL names them or there are no
// others.
std::vector<FolderStatus> folders_for_url(const std::vector<FolderStatus>& folders,
                                          std::string_view url_path);

// Error::invalid: a malformed option, a member without a known address, or two members with the
// same address. The message names the option to use.
Result<LbPlan> make_lb_plan(const LbOptions& options, const MembersReply& members,
                            const StatusReply& status);

}  // namespace syncline
