#include <fmt/format.h>
#include <glob.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <set>
#include <sstream>

#include "cli/regular_file_posix.h"
#include "cli/status/doctor/checks.h"
#include "cli/status/doctor/nginx_barrier.h"
#include "cli/status/doctor/web_workers.h"

namespace syncline {
namespace {

constexpr const char* kWebServer = "web server";
constexpr const char* kPhpHook = "/etc/syncline/barrier.php";
constexpr const char* kGenerateAgain =
    "run your `syncline lb` command again on this server, and install its files";
constexpr std::size_t kMaxConfigFiles = 2000;
constexpr std::size_t kMaxConfigBytes = 256 << 10;  // of one file
constexpr std::size_t kMaxPrependsInFile = 16;

struct WebServer {
  const char* program;  // also the name of its service
  const char* root;     // includes are relative to this directory
  const char* config;
};
constexpr WebServer kWebServers[] = {{"nginx", "/etc/nginx", "nginx.conf"},
                                     {"apache2", "/etc/apache2", "apache2.conf"},
                                     {"httpd", "/etc/httpd", "conf/httpd.conf"},
                                     {"caddy", "/etc/caddy", "Caddyfile"}};

// What the files that a web server loads say about Syncline. Their text is never printed.
struct OurLines {
  bool ask_the_node = false;
  bool lack_the_port = false;      // in a file that asks the node
  bool have_auth_request = false;  // nginx's barrier
  std::int64_t changed_s = 0;
};

// Plugins have the web server include files that the site writes.
std::string read_config(const std::string& path, struct stat& about) {
  return read_regular_file(path, kMaxConfigBytes, about);
}

// Returns the words outside comments, without quotes and semicolons.
std::vector<std::string> config_words(std::string text) {
  std::ranges::replace_if(text, [](char c) { return c == ';' || c == '"' || c == '\''; }, ' ');
  std::vector<std::string> words;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream rest(line);
    for (std::string word; rest >> word && !word.starts_with('#');) words.push_back(word);
  }
  return words;
}

bool is_include(const std::string& word) {
  return ::strcasecmp(word.c_str(), "include") == 0 ||
         ::strcasecmp(word.c_str(), "IncludeOptional") == 0 || word == "import";
}

std::vector<std::string> files_matching(const std::string& pattern) {
  glob_t found{};
  std::vector<std::string> files;
  if (::glob(pattern.c_str(), 0, nullptr, &found) == 0)
    files.assign(found.gl_pathv, found.gl_pathv + found.gl_pathc);
  ::globfree(&found);
  return files;
}

// Wildcards count only in root's files, because a pattern can take hours.
std::vector<std::string> files_included(const std::string& pattern, const struct stat& includer) {
  const bool is_roots = includer.st_uid == 0 && (includer.st_mode & S_IWOTH) == 0;
  return is_roots ? files_matching(pattern) : std::vector{pattern};
}

bool has_number(const std::string& text, const std::string& number) {
  const auto is_digit_at = [&](std::size_t at) {
    return at < text.size() && std::isdigit(static_cast<unsigned char>(text[at]));
  };
  for (auto at = text.find(number); at != std::string::npos; at = text.find(number, at + 1))
    if (!is_digit_at(at - 1) && !is_digit_at(at + number.size())) return true;
  return false;
}

bool is_our_lua_script(const std::string& word) {
  return word.ends_with("/barrier.lua") || word.ends_with("/fetch-on-miss.lua");
}

// A balancer on this machine names the checks' path too, but after other words.
bool asks_the_node(const std::string& before, const std::string& word) {
  if (word == "/syncline-readyz") return before == "=" || before == "path" || before == "ProxyPass";
  return word == "Syncline-Client" || word == "Syncline-Request";
}

// Follows the includes.
OurLines find_our_lines(const WebServer& server, const std::string& port) {
  const std::filesystem::path root = server.root;
  std::vector<std::string> files{root / server.config};
  std::set<std::string> seen;
  const auto add = [&](const std::string& file) {
    if (files.size() < kMaxConfigFiles && seen.insert(file).second) files.push_back(file);
  };
  OurLines lines;
  for (std::size_t next = 0; next < files.size(); ++next) {
    struct stat about{};
    const auto words = config_words(read_config(files[next], about));
    const bool is_script = is_our_lua_script(files[next]);  // Apache needs no reload for these
    bool asks = is_script;
    for (std::size_t i = 1; i < words.size(); ++i) {
      const std::string& word = words[i];
      asks |= asks_the_node(words[i - 1], word);
      lines.have_auth_request |= word == "syncline-barrier";
      if (!is_script && word.find("syncline") != std::string::npos)
        lines.changed_s = std::max<std::int64_t>(lines.changed_s, about.st_mtime);
      if (is_our_lua_script(word)) add(root / word);
      if (is_include(words[i - 1])) std::ranges::for_each(files_included(root / word, about), add);
    }
    const auto names_port = [&](const std::string& word) { return has_number(word, port); };
    lines.ask_the_node |= asks;
    lines.lack_the_port |= asks && std::ranges::none_of(words, names_port);
  }
  return lines;
}

std::optional<Diagnostic> check_locations(const WebServer& nginx) {
  const std::filesystem::path root = nginx.root;
  const auto read = [](const std::string& path) {
    struct stat about{};
    return NginxFile{path, read_config(path, about)};
  };
  const auto includes = [&](const std::string& pattern, const std::string& from) {
    struct stat about{};
    if (::stat(from.c_str(), &about) != 0) about.st_mode = S_IWOTH;
    std::vector<NginxFile> files;
    for (const std::string& path : files_included(root / pattern, about))
      files.push_back(read(path));
    return files;
  };
  return check_nginx_barrier(read(root / nginx.config), includes);
}

// A reload starts new workers. Their start is known only to about a second.
bool runs_since_before(const WebServer& server, std::int64_t time_s) {
  std::int64_t newest_s = 0;
  for (const WebWorker& worker : find_web_workers())
    if (worker.program == server.program) newest_s = std::max(newest_s, worker.started_s);
  return newest_s > 0 && newest_s + 2 < time_s;
}

// Returns nullopt if this web server has no lines of ours.
std::optional<Diagnostic> check_lines(const WebServer& server, std::optional<std::uint16_t> port) {
  using enum Diagnostic::Grade;
  const std::string name = server.program, reload = "systemctl reload " + name;
  const OurLines lines = find_our_lines(server, std::to_string(port.value_or(0)));
  const auto misplaced = lines.have_auth_request ? check_locations(server) : std::nullopt;
  if (misplaced && misplaced->grade == bad) return misplaced;
  if (!lines.ask_the_node) return std::nullopt;
  if (port && lines.lack_the_port) {
    return Diagnostic{
        bad,
        kWebServer,
        fmt::format("the configuration in {} does not name Syncline's port {}", name, *port),
        {kGenerateAgain, reload}};
  }
  if (misplaced) return misplaced;
  if (runs_since_before(server, lines.changed_s))
    return Diagnostic{note,
                      kWebServer,
                      name + " has not been reloaded since its configuration changed",
                      {reload}};
  return Diagnostic{ok, kWebServer, name + " has Syncline's configuration"};
}

// A line that sets PHP's auto_prepend_file. Its value is never printed, because a site may have
// linked its .user.ini to a secret file.
struct PhpPrepend {
  // A setting of a higher level replaces those of the lower ones.
  enum class Level : std::uint8_t { ini, pool, site, admin };
  std::string file;
  Level level = Level::ini;
  bool is_hook = false;
  bool names_hook = false;  // it is the hook, or a file in which the hook's path appears
};

void read_prepends(const std::string& file, PhpPrepend::Level level,
                   std::vector<PhpPrepend>& found) {
  using enum PhpPrepend::Level;
  const std::size_t limit = found.size() + kMaxPrependsInFile;
  struct stat about{};
  std::istringstream lines(read_config(file, about));
  for (std::string line; found.size() < limit && std::getline(lines, line);) {
    std::ranges::replace_if(line, [](char c) { return c == '=' || c == '[' || c == ']'; }, ' ');
    const auto words = config_words(line.substr(0, line.find(';')));
    const auto key = std::ranges::find(words, "auto_prepend_file");
    if (key == words.end()) continue;
    PhpPrepend prepend{file, level};
    if (words.front() == "php_value") prepend.level = std::max(level, pool);
    if (words.front() == "php_admin_value") prepend.level = admin;
    const std::string value = key + 1 == words.end() ? "" : key[1];
    if (value.empty() && prepend.level == ini) continue;  // every php.ini comes with that line
    const std::string script = std::filesystem::path(file).parent_path() / value;
    prepend.is_hook = value == kPhpHook;
    prepend.names_hook =
        prepend.is_hook || read_config(script, about).find(kPhpHook) != std::string::npos;
    found.push_back(std::move(prepend));
  }
}

// Looks where Debian and Red Hat keep the settings of PHP under a web server, and above the
// folders, because uploads are often below the site's root.
std::vector<PhpPrepend> find_prepends(const std::vector<std::string>& folders) {
  std::vector<PhpPrepend> found;
  for (const char* pattern :
       {"/etc/php/*/*/php.ini", "/etc/php/*/*/conf.d/*.ini", "/etc/php/*/*/pool.d/*.conf",
        "/etc/php.ini", "/etc/php.d/*.ini", "/etc/php-fpm.d/*.conf"}) {
    for (const std::string& file : files_matching(pattern))
      if (file.find("/cli/") == std::string::npos)
        read_prepends(file, PhpPrepend::Level::ini, found);
  }
  for (const std::string& folder : folders) {
    for (std::filesystem::path at = folder; at.has_relative_path(); at = at.parent_path())
      for (const char* name : {".user.ini", ".htaccess"})
        read_prepends(at / name, PhpPrepend::Level::site, found);
  }
  return found;
}

// This is only a note, because the two settings may belong to different sites.
std::optional<Diagnostic> find_prepend_clash(const std::vector<PhpPrepend>& prepends) {
  for (const PhpPrepend& ours : prepends) {
    for (const PhpPrepend& other : prepends) {
      const bool loses_hook = ours.names_hook && !other.names_hook && other.level >= ours.level;
      const bool loses_other = ours.is_hook && !other.is_hook && ours.level >= other.level;
      if (!loses_hook && !loses_other) continue;
      return Diagnostic{
          Diagnostic::Grade::note,
          kWebServer,
          fmt::format("{} sets auto_prepend_file for the barrier, and {} for something else, but "
                      "PHP runs only one of them",
                      ours.file, other.file),
          {"to have both, see \"PHP with a firewall plugin\" in barrier.md of the manual"}};
    }
  }
  return std::nullopt;
}

// Returns nullopt if PHP has no barrier.
std::optional<Diagnostic> check_php_hook(std::optional<std::uint16_t> port,
                                         const std::vector<std::string>& folders,
                                         bool may_be_unused) {
  using enum Diagnostic::Grade;
  const std::string test = "to test whether the barrier runs: syncline lb check URL --barrier";
  const std::vector<PhpPrepend> prepends = find_prepends(folders);
  const auto ours = std::ranges::find_if(prepends, &PhpPrepend::names_hook);
  const auto broken = [](const char* how) {
    return Diagnostic{
        bad, kWebServer, fmt::format("PHP loads {}, which {}", kPhpHook, how), {kGenerateAgain}};
  };
  struct stat about{};
  const std::string hook = read_config(kPhpHook, about);
  if (hook.empty()) {
    if (std::ranges::none_of(prepends, &PhpPrepend::is_hook)) return std::nullopt;
    return broken(S_ISREG(about.st_mode) ? "is empty" : "is missing");
  }
  if (ours == prepends.end() && may_be_unused) return std::nullopt;
  if (ours == prepends.end())
    return Diagnostic{
        note, kWebServer, fmt::format("found no setting of PHP that loads {}", kPhpHook), {test}};
  if (port && !has_number(hook, std::to_string(*port)))
    return broken("does not name Syncline's port");
  if (auto clash = find_prepend_clash(prepends)) return clash;
  return Diagnostic{
      note,
      kWebServer,
      fmt::format("{} names the barrier, but a site's .user.ini or .htaccess can override that",
                  ours->file),
      {test}};
}

}  // namespace

Diagnostic check_web_server(std::optional<std::uint16_t> port,
                            const std::vector<std::string>& folders) {
  Diagnostics found;
  for (const WebServer& server : kWebServers)
    if (const auto lines = check_lines(server, port)) found.push_back(*lines);
  // All variants of the barrier are generated together, so PHP's file may be there without a use.
  if (const auto php = check_php_hook(port, folders, !found.empty())) found.push_back(*php);
  for (const Diagnostic::Grade grade :
       {Diagnostic::Grade::bad, Diagnostic::Grade::note, Diagnostic::Grade::ok})
    if (const auto at = std::ranges::find(found, grade, &Diagnostic::grade); at != found.end())
      return *at;
  return {Diagnostic::Grade::ok, kWebServer,
          "no Syncline configuration found; most sites need none"};
}

}  // namespace syncline
