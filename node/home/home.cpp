#include "node/home/home.h"

#include <fmt/format.h>
#include <sodium.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <filesystem>

#include "node/home/home_folders.h"
#include "node/link/datagram_address.h"
#include "protocol/address.h"
#include "protocol/limits.h"
#include "protocol/text/native_path.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

std::unexpected<Error> bad_line(const std::string& file, std::uint32_t line,
                                std::string_view what) {
  return fail(Error::Code::invalid, fmt::format("{}:{}: {}", file, line, what));
}

template <class Id>
bool take_hex(std::string_view text, Id& into) {
  const auto bytes = from_hex(text);
  if (!bytes || bytes->size() != Id::size) return false;
  into = Id::from(*bytes);
  return true;
}

template <class Id>
Id random_id() {
  Id id;
  randombytes_buf(id.bytes.data(), id.bytes.size());
  return id;
}

Result<Identity> parse_identity(std::string_view text, const std::string& file) {
  Identity identity;
  for (const HomeLine& line : home_lines(text)) {
    const bool good = line.key == "signing"
                          ? take_hex(line.value, identity.signing)
                          : line.key == "link" && take_hex(line.value, identity.link.secret);
    if (!good)
      return bad_line(file, line.number, "is not a valid key; restore the file from a backup");
  }
  if (identity.signing.is_zero() || identity.link.secret.is_zero())
    return bad_line(file, 1, "a key is missing");
  // Derives both public keys again, so that a damaged file cannot change the node's identity.
  SigningKey derived;
  crypto_sign_seed_keypair(identity.node.bytes.data(), derived.bytes.data(),
                           identity.signing.bytes.data());
  if (derived != identity.signing)
    return bad_line(file, 1,
                    "is damaged: the signing key is inconsistent; restore the file from a backup");
  crypto_scalarmult_base(identity.link.public_key.bytes.data(), identity.link.secret.bytes.data());
  return identity;
}

// "ID NAME"
bool take_folder(std::string_view text, std::vector<JoinFolder>& folders) {
  JoinFolder folder;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), folder.id);
  if (error != std::errc{} || end == text.data() + text.size() || *end != ' ') return false;
  folder.name = text.substr(static_cast<std::size_t>(end - text.data()) + 1);
  const bool known =
      std::ranges::any_of(folders, [&](const JoinFolder& f) { return f.id == folder.id; });
  if (folder.id == kClusterFolder || known || !valid_folder_name(folder.name) ||
      folders.size() >= limits::folders)
    return false;
  folders.push_back(std::move(folder));
  return true;
}

Result<std::vector<Member>> parse_members(std::string_view text, const std::string& file,
                                          const ClusterId& cluster) {
  std::vector<Member> members;
  for (const HomeLine& line : home_lines(text)) {
    const auto bytes = line.key == "member" ? from_hex(line.value) : std::nullopt;
    if (!bytes)
      return bad_line(file, line.number,
                      "is not a valid entry; copy this file from another server");
    auto member = decode_member(*bytes);
    if (!member) return bad_line(file, line.number, member.error().message);
    if (!verify(*member, cluster))
      return bad_line(file, line.number, "belongs to another cluster, or forged");
    members.push_back(*std::move(member));
  }
  return members;
}

// A missing file counts as empty.
Result<std::vector<ClusterKey>> load_keys(const std::string& file) {
  std::vector<ClusterKey> keys;
  const auto text = read_private(file, limits::home_file_bytes);
  if (!text && text.error().code == Error::Code::not_found) return keys;
  if (!text) return std::unexpected(text.error());
  for (const HomeLine& line : home_lines(*text)) {
    const auto key = decode_key(from_hex(line.value).value_or(""));
    if (line.key != "key" || !key)
      return bad_line(file, line.number, "is not a valid key; copy this file from another server");
    keys.push_back(*key);
  }
  return keys;
}

// A missing file counts as empty.
Result<std::vector<Bytes>> load_statements(const std::string& file) {
  std::vector<Bytes> statements;
  const auto text = read_private(file, limits::members_file_bytes);
  if (!text && text.error().code == Error::Code::not_found) return statements;
  if (!text) return std::unexpected(text.error());
  for (const HomeLine& line : home_lines(*text)) {
    const auto value = from_hex(line.value);
    if (line.key != "statement" || !value || value->empty() || value->size() > limits::value_bytes)
      return bad_line(file, line.number,
                      "is not a valid entry; copy this file from another server");
    statements.push_back(*value);
  }
  return statements;
}

}  // namespace

Identity make_identity() {
  Identity identity;
  crypto_sign_keypair(identity.node.bytes.data(), identity.signing.bytes.data());
  crypto_sign_ed25519_sk_to_curve25519(identity.link.secret.bytes.data(),
                                       identity.signing.bytes.data());
  crypto_scalarmult_base(identity.link.public_key.bytes.data(), identity.link.secret.bytes.data());
  return identity;
}

ClusterSecrets make_cluster(const std::string& folder_name) {
  return {random_id<ClusterId>(), random_id<Key32>(), random_id<Key32>(), {{1, folder_name}}};
}

std::string identity_text(const Identity& identity) {
  return fmt::format(
      "# The secret keys of this node. Two machines with the same keys cannot be told apart: never "
      "copy this "
      "file.\n"
      "signing {}\nlink {}\n",
      to_hex(identity.signing), to_hex(identity.link.secret));
}

std::string cluster_text(const ClusterSecrets& cluster) {
  std::string text = fmt::format(
      "# The secrets of the cluster, the same on every member.\ncluster {}\nhash_key {}\npsk {}\n",
      to_hex(cluster.cluster), to_hex(cluster.hash_key), to_hex(cluster.psk));
  for (const auto& folder : cluster.folders)
    text += fmt::format("folder {} {}\n", folder.id, folder.name);
  return text;
}

std::string members_text(const std::vector<Member>& members) {
  std::string text = "# The verified members. The node keeps this file up to date.\n";
  for (const auto& m : members)
    text += fmt::format("# {}\nmember {}\n", m.name, to_hex(encode_member(m)));
  return text;
}

std::string keys_text(const std::vector<ClusterKey>& keys) {
  std::string text = "# The keys of the cluster. Secret. The node keeps this file up to date.\n";
  for (const ClusterKey& key : keys) text += fmt::format("key {}\n", to_hex(encode_key(key)));
  return text;
}

std::string trust_text(const std::vector<Bytes>& statements) {
  std::string text =
      "# Who stays after revocations and evictions. The node keeps this file up to date.\n";
  for (const Bytes& statement : statements)
    text += fmt::format("statement {}\n", to_hex(statement));
  return text;
}

Result<ClusterSecrets> parse_cluster(std::string_view text, const std::string& file) {
  ClusterSecrets c;
  for (const HomeLine& line : home_lines(text)) {
    const bool good = line.key == "cluster"    ? take_hex(line.value, c.cluster)
                      : line.key == "hash_key" ? take_hex(line.value, c.hash_key)
                      : line.key == "psk"
                          ? take_hex(line.value, c.psk)
                          : line.key == "folder" && take_folder(line.value, c.folders);
    if (!good) return bad_line(file, line.number, "is not understood");
  }
  if (c.cluster.is_zero() || c.hash_key.is_zero() || c.psk.is_zero() || c.folders.empty())
    return bad_line(file, 1, "a line is missing");
  return c;
}

Result<Home> load_home(const std::string& path) {
  Home home;
  home.path = path;
  const auto read = [&](const char* name) {
    return read_private(path + "/" + name, limits::home_file_bytes);
  };
  const auto cluster = read("cluster");
  if (!cluster && cluster.error().code == Error::Code::not_found)
    return fail(
        Error::Code::not_found,
        fmt::format("Syncline is not set up in {}; create a cluster with: syncline init FOLDER, or "
                    "join one with: syncline cluster join - FOLDER, or set SYNCLINE_KEY_FILE",
                    path));
  const auto identity = read("identity"), config = read("config.toml");
  const auto members = read_private(path + "/members", limits::members_file_bytes);
  if (!identity && identity.error().code == Error::Code::not_found)
    return fail(Error::Code::refused,
                identity.error().message +
                    "; restore it, or see \"The keys are lost\" in the manual's recovery.md");
  for (const auto* file : {&cluster, &identity, &config, &members})
    if (!*file) return std::unexpected(file->error());

  auto secrets = parse_cluster(*cluster, path + "/cluster");
  if (!secrets) return std::unexpected(secrets.error());
  auto keys = parse_identity(*identity, path + "/identity");
  if (!keys) return std::unexpected(keys.error());
  home.founder = read("founder") == to_hex(keys->node) + "\n";
  auto settings = parse_config(*config, path + "/config.toml").and_then([&](Config written) {
    // The variables must not bring a removed folder back, or redirect another one.
    const std::string& name = secrets->folders.front().name;
    return with_environment(std::move(written), first_folder_name(path, name) == name ? name : "");
  });
  if (!settings) return std::unexpected(settings.error());
  auto list = parse_members(*members, path + "/members", secrets->cluster);
  if (!list) return std::unexpected(list.error());
  if (std::ranges::none_of(*list, [&](const Member& m) { return m.node == keys->node; }))
    return bad_line(
        path + "/members", 1,
        "does not list this server; the files in this state directory come from different servers");
  auto folders = load_folders(path, secrets->folders.front(), *settings);
  if (!folders) return std::unexpected(folders.error());
  auto cluster_keys = load_keys(path + "/keys");
  if (!cluster_keys) return std::unexpected(cluster_keys.error());
  auto statements = load_statements(path + "/trust");
  if (!statements) return std::unexpected(statements.error());
  home.statements = *std::move(statements);
  home.folders = *std::move(folders);
  home.keys = *std::move(cluster_keys);
  home.cluster = *std::move(secrets);
  home.identity = *std::move(keys);
  home.config = *std::move(settings);
  home.members = *std::move(list);
  return home;
}

std::vector<std::string> own_addresses(const Config& config,
                                       const std::vector<std::string>& peers) {
  if (!config.advertise.empty()) return config.advertise;
  const auto listen = parse_address(config.listen);
  if (!listen) return {config.listen};  // parse_config() has validated it
  if (!listen->is_wildcard()) return {listen->text()};
  std::vector<std::string> found;
  for (const auto& host : interface_addresses(true, listen->host == "::"))
    found.push_back(Address{host, listen->port}.text());
  if (found.empty()) return {Address{"127.0.0.1", listen->port}.text()};
  // Balancers are given the first address. It must not be that of a container bridge.
  sort_by_nearness(found, peers);
  found.resize(std::min(found.size(), limits::addresses));
  return found;
}

Member make_member(const Identity& identity, const ClusterId& cluster, const std::string& name,
                   std::vector<std::string> addresses, const NodeId& admitted_by) {
  Member member;
  member.node = identity.node;
  member.link_key = identity.link.public_key;
  member.name = name;
  member.addresses = std::move(addresses);
  member.admitted_by = admitted_by;
  sign(member, cluster, identity.signing);
  return member;
}

Result<std::string> http_token(const std::string& home) {
  const std::string path = home + "/http-token";
  constexpr const char* kVariable = "SYNCLINE_HTTP_TOKEN";
  const std::string given = process_variable(kVariable);
  if (const auto text = given.empty() ? read_private(path, limits::home_file_bytes) : given) {
    const auto lines = home_lines(*text);
    if (lines.size() != 1 || lines[0].key.size() < 16 || !lines[0].value.empty())
      return bad_line(given.empty() ? path : kVariable, 1,
                      "must be one word of at least 16 characters");
    return std::string(lines[0].key);
  } else if (text.error().code != Error::Code::not_found) {
    return std::unexpected(text.error());
  }
  const std::string token = to_hex(random_id<Key32>());
  if (const Status done = write_private(path, token + "\n"); !done)
    return std::unexpected(done.error());
  return token;
}

Result<std::string> resolve_home(const std::string& option) {
  const char* variable = std::getenv("SYNCLINE_HOME");
  std::optional<std::string> home;
  if (!option.empty()) {
    home = option;
  } else if (variable && *variable) {
    home = variable;
  } else {
    home = default_home(running_as_root(), std::getenv("XDG_STATE_HOME"), std::getenv("HOME"));
  }
  if (!home)
    return fail(Error::Code::refused,
                "cannot determine the state directory; name it with --home DIR");
  std::error_code error;
  auto absolute = std::filesystem::absolute(*home, error).lexically_normal();
  if (error) return fail(Error::Code::io, fmt::format("{}: {}", *home, error.message()));
  if (!absolute.has_filename()) absolute = absolute.parent_path();  // "dir/" is dir
  return absolute.generic_string();
}

}  // namespace syncline
