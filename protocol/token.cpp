#include "protocol/token.h"

#include <fmt/format.h>
#include <sodium.h>

#include <algorithm>

#include "protocol/address.h"
#include "protocol/check.h"
#include "protocol/codec.h"
#include "protocol/limits.h"
#include "protocol/member.h"

namespace syncline {
namespace {

constexpr std::string_view kPrefix = "syncline-";
constexpr std::uint8_t kVersion = 2;
constexpr std::size_t kChecksumBytes = 4;  // against a bad paste, not against an attacker
constexpr int kBase64 = sodium_base64_VARIANT_URLSAFE_NO_PADDING;

Bytes checksum(BytesView body) {
  std::array<unsigned char, 16> hash;
  crypto_generichash(hash.data(), hash.size(), reinterpret_cast<const unsigned char*>(body.data()),
                     body.size(), nullptr, 0);
  return {reinterpret_cast<const char*>(hash.data()), kChecksumBytes};
}

std::string_view trimmed(std::string_view text) {
  // PowerShell may pipe a byte order mark, and the `echo` of cmd.exe passes its quotes on.
  constexpr std::string_view blanks = " \t\r\n\xef\xbb\xbf'\"";
  const std::size_t first = text.find_first_not_of(blanks);
  if (first == std::string_view::npos) return {};
  return text.substr(first, text.find_last_not_of(blanks) - first + 1);
}

bool is_well_formed(const Token& token) {
  if (!token.is_invitation())
    return token.addresses.empty() && token.secrets && valid_folder_name(token.secrets->folder) &&
           token.secrets->folder_id != kClusterFolder;
  const auto can_be_dialed = [](const std::string& text) {
    const auto address = parse_address(text);
    return address && address->port != 0;
  };
  return !token.secrets && !token.addresses.empty() &&
         token.addresses.size() <= limits::addresses &&
         std::ranges::all_of(token.addresses, can_be_dialed);
}

Token read_token_fields(Reader& r) {
  Token token;
  token.cluster = r.id<ClusterId>(), token.join_key = r.id<Key32>(), token.seed = r.id<Key32>();
  token.expires.ms = r.u64();
  if (token.is_invitation()) {
    for (std::size_t n = r.count(limits::addresses); n > 0 && r.ok(); --n)
      token.addresses.emplace_back(r.bytes(limits::address_bytes));
    return token;
  }
  Token::Secrets& secrets = token.secrets.emplace(Token::Secrets{});
  secrets.hash_key = r.id<Key32>(), secrets.psk = r.id<Key32>();
  secrets.folder = r.bytes(limits::name_bytes);
  if (r.left() == 0) return token;
  secrets.folder_id = r.u32();
  if (secrets.folder_id == kFirstFolder) r.fail();  // a key has only one text
  return token;
}

}  // namespace

std::string token_text(const Token& token) {
  CHECK(is_well_formed(token));
  Writer w;
  w.u8(kVersion), w.id(token.cluster), w.id(token.join_key), w.id(token.seed),
      w.u64(token.expires.ms);
  if (token.secrets) {
    w.id(token.secrets->hash_key), w.id(token.secrets->psk), w.bytes(token.secrets->folder);
    if (token.secrets->folder_id != kFirstFolder) w.u32(token.secrets->folder_id);
  } else {
    w.varint(token.addresses.size());
    for (const auto& a : token.addresses) w.bytes(a);
  }
  const Bytes body = w.data() + checksum(w.data());
  std::string base64(sodium_base64_ENCODED_LEN(body.size(), kBase64), '\0');
  sodium_bin2base64(base64.data(), base64.size(),
                    reinterpret_cast<const unsigned char*>(body.data()), body.size(), kBase64);
  base64.pop_back();  // the terminating zero
  return std::string(kPrefix) + base64;
}

Result<Token> parse_token_as(std::string_view noun, std::string_view text) {
  const auto bad = [noun](std::string_view why) {
    return fail(Error::Code::invalid, fmt::format("the {} {}", noun, why));
  };
  constexpr std::string_view cut =
      "is damaged or truncated; copy the whole text that `syncline` printed";
  text = trimmed(text);
  if (!text.starts_with(kPrefix))
    return bad(fmt::format("does not start with \"syncline-\": this is not a join {}", noun));
  text.remove_prefix(kPrefix.size());
  if (text.size() > limits::token_bytes) return bad("is too long");

  Bytes body(text.size(), '\0');
  std::size_t size = 0;
  if (sodium_base642bin(reinterpret_cast<unsigned char*>(body.data()), body.size(), text.data(),
                        text.size(), nullptr, &size, nullptr, kBase64) != 0 ||
      size <= kChecksumBytes)
    return bad(cut);
  body.resize(size);
  const BytesView content = BytesView(body).substr(0, size - kChecksumBytes);
  if (checksum(content) != BytesView(body).substr(content.size())) return bad(cut);

  Reader r(content);
  if (r.u8() != kVersion)
    return bad("is from another version of syncline: use the same version on all servers");
  Token token = read_token_fields(r);
  if (!r.done() || !is_well_formed(token)) return bad("is malformed");
  return token;
}

}  // namespace syncline
