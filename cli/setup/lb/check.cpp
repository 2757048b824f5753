#include "cli/setup/lb/check.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>

#include "cli/setup/lb/check_verdict.h"
#include "cli/setup/lb/site.h"
#include "protocol/text/plural.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

using namespace lb_check;

// The chance that this many random requests all reach the same one of two servers is 1 in 32.
constexpr std::size_t kEnoughToTell = 6;

const char* plural(std::size_t n) { return n == 1 ? "" : "s"; }

// Returns the path that all reads of uploads share, as a value for `syncline lb --uri`: a prefix,
// or a script such as /lib/exe/fetch.php for /lib/exe/fetch.php?media={name}.
std::string read_uri(const LbCheckOptions& o, const LbObservation& seen) {
  const auto site = lb_site_of(o.url, {});
  std::string path = site.value_or(LbSite{"", "/"}).path_of(o.read_path, "{name}");
  const std::size_t name = path.find('{'), query = path.find('?');
  path.resize(query < name ? query : path.rfind('/', name) + 1);
  if (path == "/") path = "/PREFIX/";  // `lb` refuses the whole site as a prefix
  const std::string folder = seen.probes.empty() ? "" : seen.probes.front().folder;
  const bool needs_name = o.member && o.member->status.folders.size() > 1 && !folder.empty();
  return needs_name ? shell_word(folder + '=' + path) : path;
}

std::string tried_folders(const LbMember& member) {
  if (member.other_folders.empty()) return member.folder.path;
  return fmt::format("{} or in {}", member.folder.path,
                     counted(member.other_folders.size(), "other folder"));
}

// Fetch on miss takes the file's name from the URL's path, so it cannot serve such a site.
bool is_read_by_query(const LbCheckOptions& o) {
  return o.read_path.find('?') < o.read_path.find('{');
}

void judge_renamed(const LbCheckOptions& o, const LbProbe& probe, Diagnostics& out) {
  if (!probe.stored_as.empty())
    out.push_back({good, fmt::format("an upload ({}) was accepted, and stored as {}", o.method,
                                     probe.stored_as)});
  else if (o.member)
    out.push_back({bad, fmt::format("an upload ({}) got status {}, but the file did not appear in "
                                    "{}; check --upload-path, --form, --header and --folder",
                                    o.method, probe.upload_status, tried_folders(*o.member))});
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
  else if (!o.upload_is_described && failures.begin()->second == seen.probes.size() &&
           !is_outage(failures.begin()->first))
    out.push_back(
        {unknown,
         fmt::format(
             "uploads: cannot tell, because the site takes none at this URL ({}); run this check "
             "as root on a server of the cluster, or see --upload-path, --form and --header",
             status_text(failures.begin()->first))});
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
                                        "because no answer for {} named its server; make sure that "
                                        "the load balancer has no rule for POST",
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
  } else if (known > 1 && !seen.rotation.may_hash_address) {
    out.push_back(
        {bad, fmt::format("method pinning: every {} went to {} ({} times), although there are {} "
                          "servers; remove the rule for {} from the load balancer",
                          method, first, count, known, method)});
  } else {
    out.push_back(
        {unknown,
         fmt::format("method pinning: cannot tell, because only {} got this check's requests",
                     first)});
  }
}

// Many applications deliver only the files that their database lists.
void judge_unserved(const LbCheckOptions& o, const LbObservation& seen, Diagnostics& out) {
  const LbProbe& probe = seen.probes.front();
  const std::string fact = fmt::format("{} does not serve the test files in {} ({})", o.url,
                                       tried_folders(*o.member), status_text(probe.first_read));
  const auto is_on_a_server = [](const LbProbe& p) {
    return std::ranges::count(p.in_the_end, true) > 0;
  };
  if (std::ranges::any_of(seen.probes, is_on_a_server))
    out.push_back({bad, fact + ", although a web server does; see the URL's prefix and --header"});
  else if (is_outage(probe.first_read))
    out.push_back({bad, fact + "; see the logs of the load balancer and the web servers"});
  else if (!o.member->unsynced_folders.empty())
    out.push_back(
        {unknown,
         fmt::format("reading uploads: cannot tell, because {}, and this check has left "
                     "out the folders that are paused, stopped or receive-only here: {}. "
                     "If the URL serves one of them, run the check on a server that syncs it",
                     fact, fmt::join(o.member->unsynced_folders, ", "))});
  else
    out.push_back(
        {unknown, fmt::format("reading uploads: cannot tell, because {}. That is normal if the "
                              "application finds uploads in its database. If it serves them by "
                              "file name, see the URL's prefix, --read-path, --folder and --header",
                              fact)});
}

void judge_first_reads(const LbCheckOptions& o, const LbObservation& seen, Diagnostics& out) {
  std::size_t asked = 0, missing = 0, wrong = 0;
  for (const LbProbe& p : seen.probes) {
    if (!is_taken(p.upload_status)) continue;
    ++asked;
    if (!p.first_right) ++(p.first_read == 200 ? wrong : missing);
  }
  if (asked == 0) return;
  if (missing + wrong == 0) {
    const std::string fact = fmt::format(
        "{0} of {0} uploads were there when read back at once through the balancer", asked);
    if (may_miss_servers(o, seen))
      out.push_back(
          {unknown,
           fact + ", but this check cannot tell whether it has reached more than one server"});
    else
      out.push_back({good, fact});
    return;
  }
  // A balancer that cannot retry is normal. But a site that loses sight of a real upload is not.
  if (missing > 0)
    out.push_back(
        {seen.written_locally && !o.needs_fetch_on_miss ? unknown : bad,
         fmt::format(
             "{} of {} uploads were not there when another client read them at once; run `syncline "
             "lb` with --uri {}, and add {}",
             missing, asked, read_uri(o, seen),
             is_read_by_query(o) ? "its lines that retry a 404"
                                 : "--fetch-on-miss if the load balancer cannot retry a 404")});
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
void judge_health(const LbObservation& seen, Diagnostics& out) {
  for (const LbCheckServer& s : seen.servers) {
    if (is_in_service(s)) continue;
    const std::size_t n = requests_to(seen, s.name);
    if (n > 0 && seen.rotation.follows_key)
      out.push_back({unknown, fmt::format("health checks: {} is not ready and gets requests, "
                                          "because nginx does not ask Syncline by default",
                                          s.name)});
    else if (n > 0)
      out.push_back({bad, fmt::format("missing health check: {} is not ready ({}), and the load "
                                      "balancer sent it {} request{}",
                                      s.name, s.ready < 0 ? "no answer" : std::to_string(s.ready),
                                      n, plural(n))});
    else if (seen.readers.empty())
      out.push_back({unknown, fmt::format("health checks: {} is not ready; without the header {}, "
                                          "this check cannot tell whether it gets requests",
                                          s.name, kLbServerHeader)});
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
  if (seen.rotation.may_hash_address) {
    out.push_back({unknown,
                   "cannot tell whether the load balancer uses all servers, because it may choose "
                   "them by the client's address"});
    return;
  }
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
    out.push_back({unknown,
                   "fetch on miss: cannot tell from here; run this check on a server of the "
                   "cluster that is ready"});
  else if (seen.servers.empty() && may_miss_servers(o, seen) &&
           !reaches_member(o, seen.rotation.gets))
    out.push_back({unknown,
                   "fetch on miss (optional): cannot tell, because the requests may not have "
                   "reached this server; name it with --server"});
  else if (!o.needs_fetch_on_miss)
    out.push_back({good, "fetch on miss: not in use (optional)"});
  else if (is_read_by_query(o))
    out.push_back({bad,
                   "fetch on miss: the script that delivers uploads does not ask Syncline for a "
                   "missing file; let it call /v1/fetch, as http.md in the manual shows"});
  else
    out.push_back(
        {bad, fmt::format("fetch on miss: no request for a missing file reached Syncline on this "
                          "server; run `syncline lb` with --fetch-on-miss --uri {}",
                          read_uri(o, seen))});
}

// Some applications answer a missing file with a redirect or a page, which no balancer retries.
void judge_missing_file(const LbCheckOptions& o, const LbObservation& seen, Diagnostics& out) {
  if (!seen.missing_status || *seen.missing_status == 404 || seen.misses_reach_node == true) return;
  out.push_back(
      {unknown,
       fmt::format(
           "a missing upload gets {}, so the load balancer cannot retry an upload "
           "that has not been replicated yet; let {}",
           status_text(*seen.missing_status),
           is_read_by_query(o)
               ? "the script answer 404 for a missing file"
               : "the web server answer 404 there, or run `syncline lb` with --fetch-on-miss")});
}

// The node refuses the check with 409, but nginx and Caddy can only pass a refusal on as 403.
bool is_refusal(int status) { return status == 403 || status == 409; }

bool shows_barrier(const LbBarrierProbe& probe) {
  return !is_refusal(probe.plain) && std::ranges::any_of(probe.refusals, [](const auto& entry) {
    return is_refusal(entry.first);
  });
}

LbDiagnostic judge_barrier(const LbCheckOptions& o, const LbObservation& seen,
                           const LbBarrierProbe& probe) {
  constexpr const char* kAdvice =
      "run `syncline lb` with --barrier, install its parts on every web server, and reload; with "
      "PHP, look for another auto_prepend_file in .user.ini or .htaccess";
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
    return {unknown, fmt::format("barrier: {} gives {} {}, so this check cannot tell; name a page "
                                 "of the application with "
                                 "--app-path",
                                 o.app_path, status_text(probe.plain), where)};
  if (refused == asked && seen.servers.empty() && may_miss_servers(o, seen))
    return {unknown,
            "barrier: it works, but this check cannot tell whether on every server; name each with "
            "--server"};
  if (refused == asked)
    return {good, fmt::format("barrier: requests {} ask Syncline before the application", where)};
  return {bad, fmt::format("barrier: {} of {} requests for {} {} did not wait for Syncline; "
                           "{}; if that page is a plain file, name another with --app-path",
                           asked - refused, asked, o.app_path, where, kAdvice)};
}

// The barrier is optional, but it works only if all servers have it.
void judge_barriers(const LbCheckOptions& o, const LbObservation& seen, Diagnostics& out) {
  if (!o.needs_barrier && std::ranges::none_of(seen.barriers, shows_barrier)) return;
  for (const LbBarrierProbe& probe : seen.barriers) out.push_back(judge_barrier(o, seen, probe));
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

void judge_test_files(const LbCheckOptions& o, const LbObservation& seen, Diagnostics& out) {
  if (!o.member) judge_named_servers(o, seen, out);
  judge_pinning(o, seen, out);
  if (seen.renamed) judge_renamed(o, *seen.renamed, out);
  if (!seen.written_locally && !seen.renamed) judge_uploads(o, seen, out);
  if (seen.is_served) {
    if (seen.written_locally && o.member && o.member->status.folders.size() > 1 &&
        !seen.probes.empty())
      out.push_back(
          {good, fmt::format("{} serves the folder {}", o.url, seen.probes.front().folder)});
    judge_first_reads(o, seen, out);
    judge_servers(o, seen, out);
  } else {
    judge_unserved(o, seen, out);
  }
  judge_health(seen, out);
  judge_rest(seen, out);
}

const char* grade_name(LbDiagnostic::Grade grade) {
  return grade == good ? "ok" : grade == bad ? "problem" : "unclear";
}

}  // namespace

std::vector<LbDiagnostic> judge(const LbCheckOptions& options, const LbObservation& seen,
                                LbStage up_to) {
  Diagnostics out;
  if (options.member) {
    judge_rotation(options, seen.rotation, up_to, out);
  } else {
    out.push_back({unknown,
                   "health checks: cannot tell from here; run this check as root on a server of "
                   "the cluster"});
  }
  if (up_to >= LbStage::test_files) judge_test_files(options, seen, out);
  // Otherwise no request can have reached the node, whatever the web server's lines are.
  if (up_to >= LbStage::missing_files && !skips_member(options, seen.rotation) && seen.is_served) {
    judge_fetch_on_miss(options, seen, out);
    judge_missing_file(options, seen, out);
  }
  if (up_to >= LbStage::barrier) judge_barriers(options, seen, out);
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
