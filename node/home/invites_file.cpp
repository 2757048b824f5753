#include "node/home/invites_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "node/home/home_file.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

BytesView view(const TokenId& id) { return {reinterpret_cast<const char*>(id.data()), id.size()}; }

template <std::unsigned_integral T>
bool take_number(std::string_view text, T& into) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), into);
  return error == std::errc{} && end == text.data() + text.size();
}

// "ID SECRET USES EXPIRES_MS"
std::optional<Invites::Invite> parse(std::string_view text) {
  std::vector<std::string_view> words;
  for (std::size_t at = 0; at <= text.size() && words.size() < 5;) {
    const std::size_t blank = std::min(text.find(' ', at), text.size());
    words.push_back(text.substr(at, blank - at));
    at = blank + 1;
  }
  Invites::Invite invite;
  if (words.size() != 4) return std::nullopt;
  const auto id = from_hex(words[0]), secret = from_hex(words[1]);
  if (!id || id->size() != invite.id.size() || !secret || secret->size() != Key32::size)
    return std::nullopt;
  if (!take_number(words[2], invite.uses) || !take_number(words[3], invite.expires.ms))
    return std::nullopt;
  std::copy(id->begin(), id->end(), invite.id.begin());
  invite.secret = Key32::from(*secret);
  return invite;
}

}  // namespace

Result<Invites> load_invites(const std::string& home) {
  const std::string file = home + "/invites";
  Invites invites;
  const auto text = read_private(file, limits::home_file_bytes);
  if (!text && text.error().code == Error::Code::not_found) return invites;
  if (!text) return tl::unexpected(text.error());
  for (const HomeLine& line : home_lines(*text)) {
    const auto invite = line.key == "invite" ? parse(line.value) : std::nullopt;
    if (!invite || invites.list.size() >= limits::invites)
      return fail(
          Error::Code::invalid,
          fmt::format("{}:{}: is not a valid invitation; remove this line", file, line.number));
    invites.list.push_back(*invite);
  }
  return invites;
}

Status save_invites(const std::string& home, const Invites& invites) {
  std::string text = "# Outstanding tokens of `syncline cluster invite`. Secret.\n";
  for (const Invites::Invite& i : invites.list)
    text += fmt::format("invite {} {} {} {}\n", to_hex(view(i.id)), to_hex(i.secret), i.uses,
                        i.expires.ms);
  return write_private(home + "/invites", text);
}

}  // namespace syncline
