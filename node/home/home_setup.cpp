#include "node/home/home_setup.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "node/home/folder_directory.h"
#include "node/home/home_folders.h"
#include "protocol/address.h"
#include "protocol/limits.h"
#include "protocol/text/text.h"
#include "storage/folder/folder.h"
#include "storage/folder/marker.h"
#include "storage/folder/names.h"

namespace syncline {
namespace {

namespace fs = std::filesystem;

constexpr const char* kPending = "/cluster.new";  // the cluster file before the folder is marked

std::string marker_path(const std::string& folder) { return folder + "/.syncline/folder"; }

Status take_address(const char* option, const std::string& given, bool any_port,
                    std::string& into) {
  if (given.empty()) return {};
  const auto address = parse_address(given);
  if (!address)
    return fail(Error::Code::invalid, fmt::format("{}: {}", option, address.error().message));
  if (address->port == 0 && !any_port)
    return fail(
        Error::Code::invalid,
        fmt::format("{}: the port must not be 0, because the other servers must be able to find it",
                    option));
  into = address->text();
  return {};
}

Status take_name(const std::string& given, std::string& into) {
  if (!given.empty()) into = given;
  if (into.empty()) into = host_name().substr(0, limits::node_name_bytes);
  if (valid_node_name(into)) return {};
  return fail(Error::Code::invalid, fmt::format("\"{}\" is not a valid server name: use 1 to {} "
                                                "letters, digits, '.', '-' or '_' (--name NODE)",
                                                printable(into), limits::node_name_bytes));
}

}  // namespace

bool has_home(const std::string& path) {
  std::error_code error;
  return fs::exists(path + "/cluster", error);
}

std::optional<Home> find_same_home(const SetupOptions& options, std::optional<ClusterId> joined) {
  auto home = load_home(options.home);
  if (!home) return std::nullopt;
  Config asked = home->config;
  asked.archive |= options.archive;
  const bool same_settings = take_name(options.name, asked.name) &&
                             take_address("", options.listen, false, asked.listen) &&
                             take_address("", options.http, true, asked.http) &&
                             asked == home->config;
  std::error_code error;
  const bool same_folder =
      fs::equivalent(lasting_path(options.folder), home->folders.front().settings.path, error);
  const Member& self = *std::ranges::find(home->members, home->identity.node, &Member::node);
  const bool same_cluster = joined ? *joined == home->cluster.cluster : self.admitted_by.is_zero();
  if (!same_settings || !same_folder || !same_cluster || self.state != MemberState::joined)
    return std::nullopt;
  return *std::move(home);
}

Result<HomeSetup> HomeSetup::begin(const SetupOptions& options, MissingFolder missing,
                                   const Token* keyed) {
  HomeSetup setup;
  setup.home_ = options.home;
  setup.confirmed_owner_ =
      options.owner.empty() ? owner_from_environment(options.folder) : options.owner;
  setup.config_.ephemeral = keyed != nullptr;
  auto config = with_environment(setup.config_, "");
  if (!config) return std::unexpected(config.error());
  setup.config_ = *std::move(config);
  if (options.archive) {
    setup.config_.archive = true;
    setup.config_.ephemeral = false;
  }
  Status good = take_name(options.name, setup.config_.name);
  if (good) good = take_address("--listen", options.listen, false, setup.config_.listen);
  if (good) good = take_address("--http", options.http, true, setup.config_.http);
  if (good && missing == MissingFolder::create) good = setup.new_folder_.create(options.folder);
  if (good) good = setup.check_folder(options.folder);
  if (good) good = make_private_directory(setup.home_, setup.made_);
  if (!good) return std::unexpected(good.error());

  auto lock = HomeLock::take(setup.home_);
  if (!lock) return std::unexpected(lock.error());
  setup.lock_ = *std::move(lock);
  const auto cluster = read_private(setup.home_ + "/cluster", limits::home_file_bytes);
  if (cluster)
    return fail(Error::Code::refused,
                fmt::format("{} is already set up. To sync another folder, run: syncline folder "
                            "add PATH. To start over, stop Syncline and move that directory away",
                            setup.home_));
  if (cluster.error().code != Error::Code::not_found) return std::unexpected(cluster.error());
  setup.written_.push_back(setup.home_ + "/lock");
  if (good = setup.check_marker(keyed); !good) return std::unexpected(good.error());
  return setup;
}

Status HomeSetup::check_folder(const std::string& folder) {
  const auto path = usable_folder(folder, home_, {});
  if (!path) return std::unexpected(path.error());
  folder_.path = lasting_path(folder);
  folder_name_ = fs::path(*path).filename().string();
  return check_writable_directory(*path)
      .and_then([&] { return open_file_system(folder_.path); })
      .and_then([&](const auto& files) { return check_new_directory(*files, confirmed_owner_); });
}

// A marker means that the folder is in use, unless a killed set-up of this home left it behind.
// A server with a key may have lost its home and kept its folder, as a container does.
Status HomeSetup::check_marker(const Token* keyed) {
  const std::string marker = marker_path(folder_.path);
  std::error_code error;
  if (!fs::exists(fs::symlink_status(marker, error))) return {};
  if (keyed) {
    const auto found = open_file_system(folder_.path).and_then([&](const auto& files) {
      return read_marker(*files, {keyed->cluster, keyed->secrets->folder_id});
    });
    found_marker_ = found.has_value();
    if (found || found.error().code == Error::Code::not_found) return {};
    return fail(found.error().code,
                fmt::format("the key does not match {}: {}", folder_.path, found.error().message));
  }
  const auto in_use =
      fail(Error::Code::refused, fmt::format("folder {} already belongs to a cluster; if that "
                                             "installation no longer exists, remove {}",
                                             folder_.path, marker));
  const auto text = read_private(home_ + kPending, limits::home_file_bytes);
  const auto pending =
      text ? parse_cluster(*text, home_ + kPending) : Result<ClusterSecrets>(in_use);
  if (!pending) return in_use;
  auto files = open_file_system(folder_.path);
  if (!files) return std::unexpected(files.error());
  if (!remove_marker(**files, {pending->cluster, pending->folders.front().id})) return in_use;
  return {};
}

Status HomeSetup::probe_disk() const {
  const std::string& path = folder_.path;
  const Status usable = open_file_system(path).and_then([](const auto& fs) { return fs->probe(); });
  if (usable) return {};
  return fail(usable.error().code, fmt::format("folder {}: {}", path, usable.error().message));
}

Status HomeSetup::write(const std::string& name, const std::string& text) {
  const std::string path = home_ + name;
  if (const Status done = write_private(path, text); !done) return done;
  written_.push_back(path);
  return {};
}

Status HomeSetup::mark_folder(const ClusterSecrets& cluster) {
  auto files = open_file_system(folder_.path);
  if (!files) return std::unexpected(files.error());
  // The site may have swapped the directory since begin().
  if (const Status good = check_new_directory(**files, confirmed_owner_); !good) return good;
  if (const Status done = create_marker(**files, {cluster.cluster, cluster.folders.front().id});
      !done)
    return fail(done.error().code,
                fmt::format("folder {}: {}", folder_.path, done.error().message));
  marked_ = !found_marker_;
  written_.push_back(directory_file(home_, cluster.folders.front().id));
  return record_directory(home_, cluster.folders.front().id, **files, Recording::anew);
}

Status HomeSetup::finish(const Identity& identity, const ClusterSecrets& cluster,
                         const std::vector<Member>& members) {
  config_.folders[cluster.folders.front().name] = folder_;
  Status done = write("/config.toml", config_text(config_));
  if (done) done = write("/identity", identity_text(identity));
  if (done) done = write("/members", members_text(members));
  if (done) done = write(kPending, cluster_text(cluster));
  if (done) done = mark_folder(cluster);
  if (done) done = write("/cluster", cluster_text(cluster));
  if (!done) return done;
  // from here on it is a node's home
  marked_ = false;
  written_.clear();
  made_.clear();
  new_folder_.keep();
  std::error_code ignored;
  fs::remove(home_ + kPending, ignored);
  return {};
}

HomeSetup::~HomeSetup() {
  if (!lock_ && made_.empty() && written_.empty()) return;
  std::error_code ignored;
  if (marked_) {
    if (const auto files = open_file_system(folder_.path)) {
      (void)(*files)->remove_file(folder_names::kMarker);
      (void)(*files)->remove_directory(kOwnDirectory);
    }
  }
  for (auto file = written_.rbegin(); file != written_.rend(); ++file) fs::remove(*file, ignored);
  lock_.reset();  // Windows may keep the name of a removed file until it is closed
  for (auto directory = made_.rbegin(); directory != made_.rend(); ++directory)
    fs::remove(*directory + '/', ignored);  // never a file, even if a parent is a symlink by now
}

Result<Home> init_home(const SetupOptions& options) {
  auto setup = HomeSetup::begin(options);
  if (!setup) return std::unexpected(setup.error());
  const Identity identity = make_identity();
  const ClusterSecrets cluster = make_cluster(setup->folder_name());
  const Member self = make_member(identity, cluster.cluster, setup->config().name,
                                  own_addresses(setup->config()), NodeId{});
  if (const Status good = check(self); !good) return std::unexpected(good.error());
  if (const Status done = setup->mark_founder(identity.node); !done)
    return std::unexpected(done.error());
  if (const Status done = setup->finish(identity, cluster, {self}); !done)
    return std::unexpected(done.error());
  return load_home(options.home);
}

// No mode is refused: orchestrators mount secrets for everybody in the container.
Result<Token> read_key_file(const std::string& path) {
  const auto bad = [&](std::string_view why) {
    return fail(Error::Code::invalid, fmt::format("key file {}: {}", printable(path), why));
  };
  std::error_code error;
  if (!fs::is_regular_file(path, error))
    return bad(error ? error.message() : "is not a regular file");
  std::ifstream file(fs::path(path), std::ios::binary);
  std::string text(2 * limits::token_bytes, '\0');
  file.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (!file.is_open() || file.bad()) return bad("this user cannot read it");
  text.resize(static_cast<std::size_t>(file.gcount()));
  const auto key = parse_token_as("key", text);
  if (!key) return bad(key.error().message);
  if (key->is_invitation())
    return bad("that is an invitation, for `syncline join`; get a key with: syncline key issue");
  return key;
}

Status make_keyed_home(const Token& key, const SetupOptions& options) {
  auto setup = HomeSetup::begin(options, HomeSetup::MissingFolder::create, &key);
  if (!setup) return std::unexpected(setup.error());
  const Token::Secrets& secrets = key.secrets.value();
  const ClusterSecrets cluster{
      key.cluster, secrets.hash_key, secrets.psk, {{secrets.folder_id, secrets.folder}}};
  const Identity identity = make_identity();
  const Config& config = setup->config();
  Member self = make_member(identity, key.cluster, config.name, own_addresses(config), NodeId{});
  self.ephemeral = config.ephemeral;
  self = with_admission(std::move(self), key);
  return check(self).and_then([&] { return setup->finish(identity, cluster, {self}); });
}

Status discard_keyed_home(const Home& home) {
  const HomeFolder& folder = home.folders.front();
  // A marker that stays is reported by the next set-up.
  if (const auto files = open_file_system(folder.settings.path))
    (void)remove_marker(**files, {home.cluster.cluster, folder.id});
  std::error_code error;
  for (const char* name : {"/index", "/keys", "/trust", "/folders.json", "/cluster"}) {
    fs::remove_all(home.path + name, error);
    if (error)
      return fail(Error::Code::io,
                  fmt::format("cannot remove {}{}: {}", home.path, name, error.message()));
  }
  fs::rename(home.path + "/config.toml", home.path + "/config.toml.old", error);
  return {};
}

}  // namespace syncline
