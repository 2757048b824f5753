#include "storage/folder/names.h"

#include <fmt/format.h>

#include <charconv>

#include "protocol/ignore.h"
#include "protocol/limits.h"
#include "protocol/record.h"

namespace syncline::folder_names {

std::string located(std::string_view store, std::string_view name) {
  return store.empty() ? std::string(name)
                       : fmt::format("{}{}", store, name.substr(name.find('/')));
}

std::string staged(const Hash128& hash) { return fmt::format("{}/{}", kStaging, to_hex(hash)); }
std::string part(const Hash128& hash) { return fmt::format("{}/{}.part", kStaging, to_hex(hash)); }
std::string progress(const Hash128& hash) {
  return fmt::format("{}/{}.have", kStaging, to_hex(hash));
}
std::string version(const Hash128& hash) { return fmt::format("{}/{}", kVersions, to_hex(hash)); }
// The suffix ".d" keeps the directory's name longer than two characters. FileSystem keeps a
// descriptor open for each directory of the store with a shorter name, and 256 more would be too
// many.
std::string past(const Hash128& hash) {
  return fmt::format("{}/{:02x}.d/{}", kHistory, hash.bytes[0], to_hex(hash));
}
std::string orphan_note(const Hash128& tag) {
  return fmt::format("{}/{}.late", kStaging, to_hex(tag));
}
std::string building_directory(unsigned i) {
  static_assert(kBuildingDirectories <= 256);
  constexpr std::string_view digits = "0123456789abcdef";
  std::string out(kStaging);
  out += '/';
  if (i >= 16) out += digits[i / 16];
  return out += digits[i % 16];
}
std::string building(std::uint64_t n) {
  return fmt::format("{}/{:x}/new-{:x}", kStaging, n % kBuildingDirectories, n);
}

// Escapes '/' as %2f and '%' as %25, so that a path can be part of a file name.
static std::string escape(std::string_view path) {
  std::string out;
  for (const char byte : path) {
    if (byte == '/') {
      out += "%2f";
    } else if (byte == '%') {
      out += "%25";
    } else {
      out += byte;
    }
  }
  return out;
}

static std::string unescape(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const bool slash = text.starts_with("%2f");
    const bool escaped = slash || text.starts_with("%25");
    out += slash ? '/' : text.front();
    text.remove_prefix(escaped ? 3 : 1);
  }
  return out;
}

std::string swap(const Swap& swap) {
  const char fate = swap.keep_old ? 'k' : swap.to_history ? 'h' : 'd';
  const std::string name =
      fmt::format("swap-{:x}-{}{}-{:x}-{}-{}-", swap.n, fate, swap.undoable ? "u" : "",
                  swap.new_inode, to_hex(swap.new_hash), to_hex(swap.old_hash));
  const std::string path = escape(swap.path);
  return fmt::format("{}/{}{}", kStaging, name,
                     name.size() + path.size() <= limits::name_bytes ? path : "");
}

bool fits_every_swap(std::string_view path) {
  // The longest that a name from swap() can be without its path, which is when its numbers have 16
  // digits.
  constexpr std::size_t kLongestStart = 108;
  return kLongestStart + escape(path).size() <= limits::name_bytes;
}

std::string checked_path(std::string path) {
  if (!is_canonical_path(path) || path == kRootPath || is_own_path(path)) path.clear();
  return path;
}

std::optional<Hash128> parse_hash(std::string_view hex) {
  const auto raw = from_hex(hex);
  if (!raw || raw->size() != Hash128::size) return std::nullopt;
  return Hash128::from(*raw);
}

namespace {

std::optional<std::uint64_t> parse_number(std::string_view text) {
  std::uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, 16);
  if (error != std::errc{} || end != text.data() + text.size()) return std::nullopt;
  return value;
}

}  // namespace

std::optional<unsigned> parse_building_directory(std::string_view name) {
  const auto i = parse_number(name);
  const bool is_one =
      i && *i < kBuildingDirectories && (name.size() == 1 || (name.size() == 2 && name[0] != '0'));
  return is_one ? std::optional(static_cast<unsigned>(*i)) : std::nullopt;
}

namespace {

// Removes and returns the text before the next '-'.
std::string_view next_field(std::string_view& rest) {
  const std::size_t dash = rest.find('-');
  const std::string_view field = rest.substr(0, dash);
  rest.remove_prefix(dash == std::string_view::npos ? rest.size() : dash + 1);
  return field;
}

std::optional<Found> parse_swap(std::string_view rest) {
  const auto n = parse_number(next_field(rest));
  std::string_view keep = next_field(rest);
  const bool undoable = keep.ends_with('u');
  if (undoable) keep.remove_suffix(1);
  const auto inode = parse_number(next_field(rest));
  const auto new_hash = parse_hash(next_field(rest));
  const auto old_hash = parse_hash(next_field(rest));
  if (!n || (keep != "k" && keep != "h" && keep != "d") || !inode || !new_hash || !old_hash)
    return std::nullopt;
  return Found{Found::What::swap,
               {},
               {*n, keep == "k", *inode, *new_hash, *old_hash, checked_path(unescape(rest)),
                keep == "h", undoable}};
}

}  // namespace

std::optional<Found> parse(std::string_view name) {
  using What = Found::What;
  name.remove_prefix(name.rfind('/') + 1);  // removes nothing without a '/', as npos + 1 is 0
  if (name.starts_with("new-")) {
    const auto n = parse_number(name.substr(4));
    if (!n) return std::nullopt;
    return Found{What::building, {}, {*n, false, 0, {}, {}, {}}};
  }
  if (name.starts_with("swap-")) return parse_swap(name.substr(5));
  const auto hash = parse_hash(name.substr(0, name.find('.')));
  if (!hash) return std::nullopt;
  const std::string_view suffix = name.substr(2 * Hash128::size);
  if (suffix.empty()) return Found{What::staged, *hash, {}};
  if (suffix == ".part") return Found{What::part, *hash, {}};
  if (suffix == ".have") return Found{What::progress, *hash, {}};
  if (suffix == ".late") return Found{What::orphan_note, *hash, {}};
  return std::nullopt;
}

}  // namespace syncline::folder_names
