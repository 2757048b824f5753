#include <fcntl.h>
#include <fmt/format.h>
#include <glob.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <set>
#include <sstream>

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
constexpr off_t kMaxConfigBytes = 256 << 10;  // of one file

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
  bool are_from_1_2 = false;       // nginx's barrier of releases 1.1 and 1.2
  std::int64_t changed_s = 0;
};

// Plugins have the web server include files that the site writes. So the path may lead to a FIFO
// or a device, which must not even be opened. Returns "" for those.
std::string read_config(const std::string& path, struct stat& about) {
  const int place = ::open(path.c_str(), O_PATH | O_CLOEXEC);
  if (place < 0) return "";
  const bool regular = ::fstat(place, &about) == 0 && S_ISREG(about.st_mode) && about.st_size > 0;
  const std::string again = fmt::format("/proc/self/fd/{}", place);
  const int fd = regular ? ::open(again.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC) : -1;
  ::close(place);
  if (fd < 0) return "";
  std::string text(static_cast<std::size_t>(std::min(about.st_size, kMaxConfigBytes)), '\0');
  const ssize_t size = ::read(fd, text.data(), text.size());
  ::close(fd);
  text.resize(size > 0 ? static_cast<std::size_t>(size) : 0);
  return text;
}

// Returns the words outside comments, without quotes and semicolons.
std::vector<std::string> config_words(std::string text) {
  std::ranges::replace_if(
      text, [](char c) { return c == ';' || c == '"' || c == '\''; }, ' ');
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
    struct stat about {};
    const auto words = config_words(read_config(files[next], about));
    const bool is_script = is_our_lua_script(files[next]);  // Apache needs no reload for these
    bool asks = is_script;
    for (std::size_t i = 1; i < words.size(); ++i) {
      const std::string& word = words[i];
      asks |= asks_the_node(words[i - 1], word);
      lines.have_auth_request |= word == "syncline-barrier";
      lines.are_from_1_2 |= word == "@syncline_current";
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
    struct stat about {};
    return NginxFile{path, read_config(path, about)};
  };
  const auto includes = [&](const std::string& pattern, const std::string& from) {
    struct stat about {};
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
  if (lines.are_from_1_2) {
    return Diagnostic{
        note,
        kWebServer,
        "nginx has the configuration of an earlier release, which still works",
        {"to remove it or to replace it with a shorter one, see barrier.md in the manual"}};
  }
  return Diagnostic{ok, kWebServer, name + " has Syncline's configuration"};
}

// Only looks where Debian and Red Hat keep the settings of PHP under a web server.
bool php_loads_our_hook() {
  for (const char* pattern :
       {"/etc/php/*/*/php.ini", "/etc/php/*/*/*.d/*", "/etc/php.ini", "/etc/php*.d/*"}) {
    for (const std::string& file : files_matching(pattern)) {
      struct stat about {};
      std::istringstream lines(read_config(file, about));
      for (std::string line; std::getline(lines, line);)
        if (line.find(kPhpHook) < line.find(';')) return true;
    }
  }
  return false;
}

// Returns nullopt if PHP has no barrier.
std::optional<Diagnostic> check_php_hook(std::optional<std::uint16_t> port) {
  using enum Diagnostic::Grade;
  if (!php_loads_our_hook()) return std::nullopt;
  struct stat about {};
  const std::string hook = read_config(kPhpHook, about);
  if (!hook.empty() && (!port || has_number(hook, std::to_string(*port))))
    return Diagnostic{ok, kWebServer, "PHP has Syncline's barrier"};
  return Diagnostic{bad,
                    kWebServer,
                    fmt::format("PHP loads {}, which {}", kPhpHook,
                                hook.empty() ? "is missing" : "does not name Syncline's port"),
                    {kGenerateAgain}};
}

}  // namespace

Diagnostic check_web_server(std::optional<std::uint16_t> port) {
  Diagnostics found;
  if (const auto php = check_php_hook(port)) found.push_back(*php);
  for (const WebServer& server : kWebServers)
    if (const auto lines = check_lines(server, port)) found.push_back(*lines);
  for (const Diagnostic::Grade grade :
       {Diagnostic::Grade::bad, Diagnostic::Grade::note, Diagnostic::Grade::ok})
    if (const auto at = std::ranges::find(found, grade, &Diagnostic::grade); at != found.end())
      return *at;
  return {Diagnostic::Grade::ok, kWebServer,
          "no Syncline configuration found; most sites need none"};
}

}  // namespace syncline
