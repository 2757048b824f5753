#include "cli/status/doctor/nginx_barrier.h"

#include <fmt/format.h>

#include <algorithm>

namespace syncline {
namespace {

constexpr std::string_view kBarrierUri = "syncline-barrier";  // see nginx-barrier.mustache
constexpr std::size_t kMaxNginxDepth = 16;                    // of blocks and includes together
constexpr std::size_t kMaxNginxBytes = 64 << 20;              // of the texts and of their tree

struct NginxDirective {
  std::vector<std::string> words;  // never empty
  std::string place;               // FILE:LINE
  std::vector<NginxDirective> block{};

  bool is(std::string_view name) const { return words.front() == name; }
  bool is(std::string_view name, std::string_view value) const {
    return is(name) && words.back() == value;
  }
  const NginxDirective* find(std::string_view name) const {
    const auto found = std::ranges::find_if(block, [&](const auto& each) { return each.is(name); });
    return found == block.end() ? nullptr : &*found;
  }
};

// Splits a file into words and the three characters that end a directive, as nginx does.
class NginxTokens {
 public:
  explicit NginxTokens(const NginxFile& file) : path_(file.path), rest_(file.text) {}

  // Adds the next directive's words. Returns the ';', '{' or '}' after them, or 0 at the end.
  char read(NginxDirective& directive) {
    while (!rest_.empty()) {
      const char first = rest_.front();
      if (first == ';' || first == '{' || first == '}') return take();
      if (first == '#') {
        rest_.remove_prefix(std::min(rest_.find('\n'), rest_.size()));
      } else if (is_space(first)) {
        take();
      } else {
        if (directive.words.empty()) directive.place = fmt::format("{}:{}", path_, line_);
        directive.words.push_back(take_word());
      }
    }
    return 0;
  }
  const std::string& path() const { return path_; }

 private:
  static bool is_space(char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; }

  char take() {
    const char c = rest_.front();
    rest_.remove_prefix(1);
    if (c == '\n') ++line_;
    return c;
  }

  std::string take_word() {
    const char quote = rest_.starts_with('"') || rest_.starts_with('\'') ? take() : '\0';
    std::string word;
    while (!rest_.empty()) {
      const char next = rest_.front();
      const bool opens_block = next == '{' && !word.ends_with('$');
      if (!quote && (is_space(next) || next == ';' || opens_block)) break;
      take();
      if (quote && next == quote) break;
      word += next == '\\' && !rest_.empty() ? take() : next;
    }
    return word;
  }

  std::string path_;
  std::string_view rest_;
  std::size_t line_ = 1;
};

// Builds the tree of directives, with each include replaced by its files.
struct NginxReader {
  const NginxIncludes& includes;
  std::size_t bytes = 0;
  bool is_complete = true;

  void read_file(const NginxFile& file, NginxDirective& into, std::size_t depth) {
    bytes += file.path.size() + file.text.size();
    NginxTokens tokens(file);
    read_block(tokens, into, depth);
  }

  void read_block(NginxTokens& tokens, NginxDirective& into, std::size_t depth) {
    is_complete &= depth <= kMaxNginxDepth && bytes <= kMaxNginxBytes;
    while (is_complete) {
      NginxDirective directive;
      const char end = tokens.read(directive);
      if (end == '}' || end == 0) return;
      if (end == '{') read_block(tokens, directive, depth + 1);
      if (directive.words.empty()) continue;
      bytes += sizeof directive + directive.place.size();
      if (!directive.is("include")) {
        into.block.push_back(std::move(directive));
        continue;
      }
      for (const NginxFile& file : includes(directive.words.back(), tokens.path()))
        read_file(file, into, depth + 1);
    }
  }
};

// The directives that a block inherits; null where nginx's default applies.
struct NginxAccess {
  const NginxDirective* auth_request = nullptr;
  const NginxDirective* satisfy = nullptr;

  bool asks_barrier() const { return auth_request && auth_request->words.back() == kBarrierUri; }
  bool asks_site() const {
    return auth_request && !asks_barrier() && auth_request->words.back() != "off";
  }
  bool takes_any() const { return satisfy && satisfy->words.back() == "any"; }
};

Diagnostic nginx_fault(Diagnostic::Grade grade, const NginxDirective& at, std::string_view what,
                       std::string cure) {
  return {grade, "web server", fmt::format("{}: {}", at.place, what), {std::move(cure)}};
}

// Compares what applies in a block with what applies around it.
void check_nesting(const NginxAccess& outer, const NginxAccess& inner, Diagnostics& found) {
  using enum Diagnostic::Grade;
  const std::string cure =
      "remove Syncline's include from that location, and let the application call the barrier; "
      "see barrier.md in the manual";
  const bool begins_barrier = inner.asks_barrier() && !outer.asks_barrier();
  if (inner.asks_barrier() && inner.takes_any()) {
    found.push_back(nginx_fault(bad, *inner.satisfy,
                                "this `satisfy any` inherits the barrier, which lets everybody in",
                                "add this line beside it, and reload nginx: auth_request off;"));
  } else if (begins_barrier && outer.asks_site()) {
    found.push_back(nginx_fault(
        bad, *outer.auth_request,
        "the barrier replaces this auth_request in a nested location, which is now open", cure));
  } else if (begins_barrier && outer.takes_any()) {
    found.push_back(nginx_fault(bad, *outer.satisfy,
                                "the barrier overrides this `satisfy any` in a nested location",
                                cure));
  } else if (outer.asks_barrier() && inner.asks_site()) {
    found.push_back(nginx_fault(note, *inner.auth_request,
                                "this auth_request replaces the barrier in its location",
                                "let the application call the barrier; see barrier.md"));
  }
}

void check_server(const NginxDirective& server, bool asks_barrier, Diagnostics& found) {
  using enum Diagnostic::Grade;
  const std::string cure =
      "make this the first line of the server block: include "
      "snippets/syncline-barrier-server.conf;";
  const auto is_guard = [](const NginxDirective& each) {
    return each.is("if", fmt::format("{})", kBarrierUri));
  };
  const auto guard = std::ranges::find_if(server.block, is_guard);
  if (guard == server.block.end()) {
    if (asks_barrier)
      found.push_back(nginx_fault(
          bad, server, "this server block has only one of the barrier's two includes", cure));
    return;
  }
  const auto early = std::find_if(server.block.begin(), guard, [](const NginxDirective& each) {
    return each.is("if") || each.is("set") || each.is("rewrite") || each.is("return");
  });
  if (!asks_barrier) {
    found.push_back(nginx_fault(
        note, server, "no location of this server block waits at the barrier",
        "add this line to the application's location: include snippets/syncline-barrier.conf;"));
  } else if (early != guard) {
    found.push_back(
        nginx_fault(bad, *early, "this line also runs for the barrier's subrequest", cure));
  }
}

// Returns whether the block, or one inside it, asks the barrier.
bool check_block(const NginxDirective& block, const NginxAccess& outer, Diagnostics& found) {
  NginxAccess inner = outer;
  if (const NginxDirective* own = block.find("auth_request")) inner.auth_request = own;
  if (const NginxDirective* own = block.find("satisfy")) inner.satisfy = own;
  check_nesting(outer, inner, found);
  bool asks_barrier = inner.asks_barrier();
  for (const NginxDirective& each : block.block)
    if (!each.block.empty()) asks_barrier |= check_block(each, inner, found);
  if (block.is("server")) check_server(block, asks_barrier, found);
  return asks_barrier;
}

}  // namespace

std::optional<Diagnostic> check_nginx_barrier(const NginxFile& main,
                                              const NginxIncludes& includes) {
  NginxDirective all{{"main"}, main.path};
  NginxReader reader{includes};
  reader.read_file(main, all, 0);
  if (!reader.is_complete)
    return nginx_fault(Diagnostic::Grade::note, all,
                       "too large or too deeply nested to check the locations around the barrier",
                       "check them by hand; see barrier.md in the manual");
  Diagnostics found;
  check_block(all, {}, found);
  if (found.empty()) return std::nullopt;
  const auto bad = std::ranges::find(found, Diagnostic::Grade::bad, &Diagnostic::grade);
  return bad == found.end() ? found.front() : *bad;
}

}  // namespace syncline
