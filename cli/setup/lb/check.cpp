#include "cli/setup/lb/check.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>

#include "cli/setup/lb/site.h"
#include "protocol/control/text.h"

namespace syncline {
namespace {

using enum LbDiagnostic::Grade;
using Diagnostics = std::vector<LbDiagnostic>;

// The chance that this many random requests all reach the same one of two servers is 1 in 32.
constexpr std::size_t kEnoughToTell = 6;

const char* plural(std::size_t n) { return n == 1 ? "" : "s"; }

// "web1 4, web2 8".
std::string counts_text(const std::map<std::string, std::size_t>& counts) {
  std::string out;
  for (const auto& [name, n] : counts)
    out += fmt::format("{}{} {}", out.empty() ? "" : ", ", name, n);
  return out;
}

std::string status_text(int status) {
  return status < 0 ? "no answer" : fmt::format("status {}", status);
}

// "status 404: 12, no answer: 1".
std::string statuses_text(const std::map<int, std::size_t>& counts) {
  std::map<std::string, std::size_t> named;
  for (const auto& [status, n] : counts) named[status_text(status) + ":"] = n;
  return counts_text(named);
}

// Returns the URL prefix under which uploads are read, as a value for `syncline lb --uri`. For a
// script that delivers them, such as /lib/exe/fetch.php?media={name}, that is its directory.
std::string read_prefix(const LbCheckOptions& o) {
  const auto site = lb_site_of(o.url, {});
  const std::string prefix = site ? site->prefix : "/";
  std::string path = o.read_path.starts_with('/') ? o.read_path : prefix + o.read_path;
  path = path.substr(0, path.find_first_of("?{"));
  path = path.substr(0, path.rfind('/') + 1);
  return path == "/" ? "/PREFIX/" : path;  // `lb` refuses the whole site as a prefix
}

std::vector<std::string> ready_web_peers(const LbCheckOptions& o) {
  std::vector<std::string> names;
  for (const PeerStatus& peer : o.member->status.peers) {
    if (peer.linked && peer.ready && !peer.archive &&
        std::ranges::count(o.not_web_servers, peer.name) == 0)
      names.push_back(peer.name);
  }
  return names;
}

std::size_t count_opaque_labels(const StatusReply& status, const LbTurns& turns) {
  return static_cast<std::size_t>(std::ranges::count_if(turns.nodes, [&](const auto& entry) {
    return entry.first != status.node &&
           std::ranges::count(status.peers, entry.first, &PeerStatus::name) == 0;
  }));
}

// Judges which servers the balancer uses. Returns false if that leaves nothing to say of a drain.
bool judge_rotation(const LbCheckOptions& o, const LbTurns& gets, Diagnostics& out) {
  if (!gets.others.empty()) {
    out.push_back(
        {bad,
         fmt::format("health checks: the answers for {} did not name their server ({}). Use the "
                     "URL that clients use, install the configuration from `syncline lb`, remove "
                     "any rule for POST, and make sure that the load balancer can reach the health "
                     "port. If you have configured the load balancer yourself, give the web "
                     "servers the part `checks` of `syncline lb haproxy --checks app`",
                     kLbHealthyPath, statuses_text(gets.others))});
    return false;
  }
  const std::vector<std::string> unused = unused_servers(o, gets);
  if (unused.empty()) {
    out.push_back({good, fmt::format("requests went to {}", counts_text(gets.nodes))});
    return true;
  }
  out.push_back(
      {bad,
       fmt::format("health checks: {} {} ready, but all requests went to {}. Either the load "
                   "balancer does not list that server, or it cannot reach its health port, or the "
                   "web server is down. If the server runs no web server, add --except NAME",
                   fmt::join(unused, ", "), unused.size() == 1 ? "is" : "are",
                   counts_text(gets.nodes))});
  return std::ranges::count(unused, o.member->status.node) == 0;
}

void judge_drain(const LbCheckOptions& o, const LbRotation& seen, Diagnostics& out) {
  const StatusReply& status = o.member->status;
  const LbTurns* without = status.ready ? (seen.drained ? &*seen.drained : nullptr) : &seen.gets;
  const char* state = status.ready ? "drained" : "not ready";
  if (status.ready && !reaches_member(o, seen.gets) && unused_servers(o, seen.gets).empty()) {
    out.push_back(
        {unknown,
         fmt::format(
             "health checks: {} is not a web server; to test them, run this check on a web server",
             status.node)});
  } else if (!has_stand_in(o, seen.gets)) {
    out.push_back(
        {unknown, fmt::format("health checks: no other server is ready and in use, so {} cannot be "
                              "drained; check again when another server is ready",
                              status.node)});
  } else if (!without) {
    out.push_back(
        {unknown, fmt::format("health checks: {} could not be drained: {}", status.node,
                              seen.drain_error.empty() ? status.reason : seen.drain_error)});
  } else if (reaches_member(o, *without)) {
    out.push_back(
        {bad,
         fmt::format(
             "health checks: {} got requests while it was {} ({}), so the load balancer's checks "
             "do not reach Syncline; follow the first lines of the output of `syncline lb`",
             status.node, state, counts_text(without->nodes))});
  } else if (!without->others.empty()) {
    out.push_back({bad, fmt::format("health checks: requests failed while {} was {} ({})",
                                    status.node, state, statuses_text(without->others))});
  } else {
    out.push_back({good, fmt::format("health checks: {} got no request while it was {}",
                                     status.node, state)});
  }
  if (!seen.resume_error.empty())
    out.push_back({bad, fmt::format("{} is still drained ({}); run: syncline resume", status.node,
                                    seen.resume_error)});
  else if (!seen.is_back)
    out.push_back(
        {unknown, fmt::format("health checks: {} is back in service, but the load balancer has not "
                              "used it again yet; check again with a longer --timeout",
                              status.node)});
}

void judge_renamed(const LbCheckOptions& o, const LbProbe& probe, Diagnostics& out) {
  if (!probe.stored_as.empty())
    out.push_back({good, fmt::format("an upload ({}) was accepted, and stored as {}", o.method,
                                     probe.stored_as)});
  else if (o.member)
    out.push_back({bad, fmt::format("an upload ({}) got status {}, but the file did not appear in "
                                    "{}; check --upload-path, --form, --header and --folder",
                                    o.method, probe.upload_status, o.member->folder.path)});
  else
    out.push_back(
        {unknown,
         fmt::format("an upload ({}) got status {}, but is not served as {}; the site may have "
                     "stored it under another name; run this check on a server of the cluster",
                     o.method, probe.upload_status, probe.name)});
}

void judge_uploads(const LbCheckOptions& o, const LbObservation& seen, Diagnostics& out) {
  std::map<int, std::size_t> failures;
  for (const LbProbe& p : seen.probes)
    if (!is_taken(p.upload_status)) ++failures[p.upload_status];
  if (failures.empty())
    out.push_back(
        {good, fmt::format("{} uploads ({}) were accepted", seen.probes.size(), o.method)});
  else
    out.push_back(
        {bad, fmt::format("uploads ({}) failed: {}; see --upload-path, --form and --header",
                          o.method, statuses_text(failures))});
}

// Real uploads tell best, because a rule may pin one path only. But few sites name the server.
void judge_pinning(const LbCheckOptions& o, const LbObservation& seen, Diagnostics& out) {
  std::map<std::string, std::size_t> takers;
  for (const LbProbe& p : seen.probes)
    if (!p.taken_by.empty()) ++takers[p.taken_by];
  const std::string method = takers.empty() ? "POST" : o.method;
  std::size_t known = seen.rotation.gets.nodes.size();
  if (takers.empty())
    takers = seen.rotation.posts.nodes;
  else
    known = std::max({known, seen.servers.size(), seen.readers.size()});
  if (takers.empty()) {
    out.push_back({unknown, fmt::format("method pinning: cannot tell which server handles a POST, "
                                        "because no answer for {} named its server",
                                        kLbHealthyPath)});
    return;
  }
  const auto& [first, count] = *takers.begin();
  if (takers.size() > 1) {
    out.push_back(
        {good, fmt::format("no method pinning: {} went to {}", method, counts_text(takers))});
  } else if (count < kEnoughToTell) {
    out.push_back({unknown, fmt::format("method pinning: {} went to {} every time, but {} uploads "
                                        "are too few to tell (--probes)",
                                        method, first, count)});
  } else if (known > 1) {
    out.push_back(
        {bad, fmt::format("method pinning: every {} went to {} ({} times), although there are {} "
                          "servers; remove the rule for {} from the load balancer",
                          method, first, count, known, method)});
  } else {
    out.push_back({unknown, fmt::format("method pinning: only {} gets requests", first)});
  }
}

void judge_first_reads(const LbCheckOptions& o, const LbObservation& seen, Diagnostics& out) {
  if (!seen.is_served) {
    out.push_back({bad, fmt::format("{} does not serve the files of {} ({}); see the URL's prefix, "
                                    "--folder and --header",
                                    o.url, o.member->folder.path,
                                    status_text(seen.probes.front().first_read))});
    return;
  }
  std::size_t asked = 0, missing = 0, wrong = 0;
  for (const LbProbe& p : seen.probes) {
    if (!is_taken(p.upload_status)) continue;
    ++asked;
    if (!p.first_right) ++(p.first_read == 200 ? wrong : missing);
  }
  if (asked == 0) return;
  if (missing + wrong == 0) {
    out.push_back(
        {good,
         fmt::format("{} of {} uploads were there when read back at once through the balancer",
                     asked, asked)});
    return;
  }
  // A balancer that cannot retry is normal. But a site that loses sight of a real upload is not.
  if (missing > 0)
    out.push_back(
        {seen.written_locally && !o.needs_fetch_on_miss ? unknown : bad,
         fmt::format(
             "{} of {} uploads were not there when another client read them at once; run `syncline "
             "lb` with --uri {}, and add --fetch-on-miss if the load balancer cannot retry a 404",
             missing, asked, read_prefix(o))});
  if (wrong > 0)
    out.push_back(
        {bad, fmt::format("stale reads: {} of {} uploads came back with different content", wrong,
                          asked)});
}

void judge_servers(const LbCheckOptions& o, const LbObservation& seen, Diagnostics& out) {
  for (std::size_t i = 0; i < seen.servers.size(); ++i) {
    std::size_t asked = 0, first = 0, late = 0;
    for (const LbProbe& p : seen.probes) {
      if (!is_taken(p.upload_status)) continue;
      ++asked;
      first += p.at_once.at(i);
      late += !p.in_the_end.at(i);
    }
    const std::string& name = seen.servers[i].name;
    if (late > 0)
      out.push_back(
          {bad, fmt::format("stale reads: {} was still missing {} of {} uploads after {} ms", name,
                            late, asked, o.timeout_ms)});
    else if (asked > 0)
      out.push_back({good, fmt::format("{} has every upload ({} of {} at the first attempt)", name,
                                       first, asked)});
  }
}

// Counts the requests that the balancer sent to a server, going by the response header.
std::size_t requests_to(const LbObservation& seen, const std::string& name) {
  std::size_t n = 0;
  for (const LbProbe& p : seen.probes) n += (p.taken_by == name) + (p.read_from == name);
  return n;
}

// A status such as 404 comes from a site that passes no health checks on, which is the default.
bool is_in_service(const LbCheckServer& server) { return server.ready >= 0 && server.ready < 500; }

// Judges the servers that were named with --server.
void judge_health(const LbCheckOptions& o, const LbObservation& seen, Diagnostics& out) {
  for (const LbCheckServer& s : seen.servers) {
    if (is_in_service(s)) continue;
    const std::size_t n = requests_to(seen, s.name);
    if (n > 0)
      out.push_back({bad, fmt::format("missing health check: {} is not ready ({}), and the load "
                                      "balancer sent it {} request{}",
                                      s.name, s.ready < 0 ? "no answer" : std::to_string(s.ready),
                                      n, plural(n))});
    else if (seen.readers.empty())
      out.push_back({unknown, fmt::format("health checks: {} is not ready; without the header {}, "
                                          "this check cannot tell whether it gets requests",
                                          s.name, o.server_header)});
    else
      out.push_back(
          {good, fmt::format("health checks: {} is not ready and got no request", s.name)});
  }
}

// Without a member, only --server tells how many web servers the balancer should use.
void judge_named_servers(const LbCheckOptions& o, const LbObservation& seen, Diagnostics& out) {
  const auto expected =
      static_cast<std::size_t>(std::ranges::count_if(seen.servers, [&](const LbCheckServer& s) {
        return is_in_service(s) && std::ranges::count(o.not_web_servers, s.name) == 0;
      }));
  const std::size_t reached = std::max(seen.rotation.gets.nodes.size(), seen.readers.size());
  if (reached == 0 || reached >= expected) return;
  out.push_back(
      {bad,
       fmt::format("requests reached only {} of the {} ready servers that you named with --server; "
                   "add the missing server to the load balancer, or name it with --except",
                   reached, expected)});
}

void judge_fetch_on_miss(const LbCheckOptions& o, const LbObservation& seen, Diagnostics& out) {
  if (seen.misses_reach_node == true)
    out.push_back({good, "fetch on miss: this server asks Syncline for missing files"});
  else if (!seen.misses_reach_node)
    out.push_back(
        {unknown,
         "fetch on miss: to test it, run this check on a server of the cluster that is ready"});
  else if (!o.needs_fetch_on_miss)
    out.push_back({good, "fetch on miss: not in use (optional)"});
  else
    out.push_back(
        {bad, fmt::format("fetch on miss: no request for a missing file reached Syncline on this "
                          "server; run `syncline lb` with --fetch-on-miss --uri {}",
                          read_prefix(o))});
}

// Some applications answer a missing file with a redirect or a page, which no balancer retries.
void judge_missing_file(const LbObservation& seen, Diagnostics& out) {
  if (!seen.missing_status || *seen.missing_status == 404 || seen.misses_reach_node == true) return;
  out.push_back(
      {unknown, fmt::format("a missing upload gets {}, so the load balancer cannot retry an upload "
                            "that has not been replicated yet; let the web server answer 404 "
                            "there, or run `syncline lb` with --fetch-on-miss",
                            status_text(*seen.missing_status))});
}

// The node refuses the check with 409, but nginx and Caddy can only pass a refusal on as 403.
bool is_refusal(int status) { return status == 403 || status == 409; }

bool shows_barrier(const LbBarrierProbe& probe) {
  return !is_refusal(probe.plain) && std::ranges::any_of(probe.refusals, [](const auto& entry) {
    return is_refusal(entry.first);
  });
}

LbDiagnostic judge_barrier(const LbCheckOptions& o, const LbBarrierProbe& probe) {
  constexpr const char* kAdvice =
      "run `syncline lb` with --barrier, install its parts on every web server, and reload";
  const std::string where = probe.server.empty() ? "through the balancer" : "on " + probe.server;
  std::size_t asked = 0;
  std::size_t refused = 0;
  for (const auto& [status, count] : probe.refusals) {
    asked += count;
    if (is_refusal(status)) refused += count;
  }
  // An error page need not come from the application, and a refusal of everybody proves nothing.
  const bool is_page = probe.plain >= 200 && probe.plain < 400;
  if (is_refusal(probe.plain) || (refused == 0 && !is_page))
    return {unknown, fmt::format("barrier: {} gives {} {}; name a page of the application with "
                                 "--app-path",
                                 o.app_path, status_text(probe.plain), where)};
  if (refused == asked)
    return {good, fmt::format("barrier: requests {} ask Syncline before the application", where)};
  return {bad, fmt::format("barrier: {} of {} requests for {} {} did not wait for Syncline; "
                           "{}; if that page is a plain file, name another with --app-path",
                           asked - refused, asked, o.app_path, where, kAdvice)};
}

// The barrier is optional, but it works only if all servers have it.
void judge_barriers(const LbCheckOptions& o, const LbObservation& seen, Diagnostics& out) {
  if (o.needs_barrier || std::ranges::any_of(seen.barriers, shows_barrier)) {
    for (const LbBarrierProbe& probe : seen.barriers) out.push_back(judge_barrier(o, probe));
  } else if (!seen.barriers.empty()) {
    out.push_back({good, fmt::format("barrier: not in use at {} (optional)", o.app_path)});
  }
}

void judge_rest(const LbObservation& seen, Diagnostics& out) {
  std::vector<std::string> left;
  for (const LbProbe& p : seen.probes)
    if (p.removed == false) left.push_back(p.stored_as.empty() ? p.name : p.stored_as);
  if (seen.renamed && seen.renamed->removed == false && !seen.renamed->stored_as.empty())
    left.push_back(seen.renamed->stored_as);
  if (!left.empty())
    out.push_back({unknown, fmt::format("{} test file{} could not be removed: {}", left.size(),
                                        plural(left.size()), fmt::join(left, " "))});
}

const char* grade_name(LbDiagnostic::Grade grade) {
  return grade == good ? "ok" : grade == bad ? "problem" : "unclear";
}

}  // namespace

std::vector<std::string> unused_servers(const LbCheckOptions& options, const LbTurns& turns) {
  const StatusReply& status = options.member->status;
  std::vector<std::string> names = ready_web_peers(options);
  if (status.ready && !status.archive &&
      std::ranges::count(options.not_web_servers, status.node) == 0)
    names.insert(names.begin(), status.node);
  std::erase_if(names, [&](const std::string& name) { return turns.nodes.contains(name); });
  if (names.size() <= count_opaque_labels(status, turns)) names.clear();
  return names;
}

bool reaches_member(const LbCheckOptions& options, const LbTurns& turns) {
  const StatusReply& status = options.member->status;
  std::vector<std::string> others = ready_web_peers(options);
  std::erase_if(others, [&](const std::string& name) { return turns.nodes.contains(name); });
  return turns.nodes.contains(status.node) || count_opaque_labels(status, turns) > others.size();
}

bool has_stand_in(const LbCheckOptions& options, const LbTurns& turns) {
  const std::vector<std::string> others = ready_web_peers(options);
  if (!others.empty() && count_opaque_labels(options.member->status, turns) > 1) return true;
  return std::ranges::any_of(others,
                             [&](const std::string& name) { return turns.nodes.contains(name); });
}

std::vector<LbDiagnostic> judge(const LbCheckOptions& options, const LbObservation& seen) {
  Diagnostics out;
  bool is_used = true;
  if (options.member) {
    is_used = judge_rotation(options, seen.rotation.gets, out);
    if (is_used) judge_drain(options, seen.rotation, out);
  } else {
    out.push_back(
        {unknown,
         "health checks: to test them, run this check as root on a server of the cluster"});
    judge_named_servers(options, seen, out);
  }
  judge_pinning(options, seen, out);
  if (seen.renamed) judge_renamed(options, *seen.renamed, out);
  if (!seen.written_locally && !seen.renamed) judge_uploads(options, seen, out);
  // Otherwise no request can have reached the node, whatever the web server's lines are.
  if (is_used && seen.is_served) {
    judge_fetch_on_miss(options, seen, out);
    judge_missing_file(seen, out);
  }
  judge_barriers(options, seen, out);
  judge_first_reads(options, seen, out);
  judge_servers(options, seen, out);
  judge_health(options, seen, out);
  judge_rest(seen, out);
  return out;
}

std::string render(const std::vector<LbDiagnostic>& diagnostics) {
  std::string out;
  for (const LbDiagnostic& f : diagnostics)
    out += fmt::format("{:<8} {}\n", grade_name(f.grade), printable(f.text));
  return out;
}

std::string lb_check_json(const LbObservation& seen, const std::vector<LbDiagnostic>& diagnostics) {
  using Json = nlohmann::ordered_json;
  Json out{{"findings", Json::array()}, {"servers", Json::array()}, {"probes", Json::array()}};
  for (const LbDiagnostic& f : diagnostics)
    out["findings"].push_back({{"grade", grade_name(f.grade)}, {"text", f.text}});
  for (const LbCheckServer& s : seen.servers)
    out["servers"].push_back({{"url", s.url}, {"name", s.name}, {"ready", s.ready}});
  for (const LbProbe& p : seen.probes)
    out["probes"].push_back({{"name", p.name},
                             {"upload", p.upload_status},
                             {"taken_by", p.taken_by},
                             {"first_read", p.first_read},
                             {"first_right", p.first_right},
                             {"read_from", p.read_from},
                             {"at_once", p.at_once},
                             {"in_the_end", p.in_the_end}});
  return out.dump(-1, ' ', false, Json::error_handler_t::replace);
}

}  // namespace syncline
