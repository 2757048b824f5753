#include "node/home/home.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <set>

#include "node/home/home_folders.h"
#include "node/home/home_setup.h"
#include "protocol/limits.h"

namespace syncline::home_cases {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;
using ::testing::Not;

class HomeTest : public ::testing::Test {
 protected:
  HomeTest() {
    std::string pattern = fs::temp_directory_path() / "syncline-home-XXXXXX";
    root_ = fs::canonical(::mkdtemp(pattern.data()));
    fs::create_directory(root_ / "uploads");
  }
  ~HomeTest() override { fs::remove_all(root_); }

  SetupOptions options(const std::string& home = "home",
                       const std::string& folder = "uploads") const {
    return {(root_ / home).string(), (root_ / folder).string(), "web1", "127.0.0.1:7440",
            "127.0.0.1:0"};
  }
  std::set<std::string> everything() const {
    std::set<std::string> names;
    for (const auto& item : fs::recursive_directory_iterator(root_))
      names.insert(fs::relative(item.path(), root_).string());
    return names;
  }
  std::string home() const { return (root_ / "home").string(); }
  std::string home(const char* file) const { return home() + "/" + file; }
  void put(const std::string& path, const std::string& text, unsigned mode = 0600) const {
    fs::remove(path);
    std::ofstream(path, std::ios::binary) << text;
    ::chmod(path.c_str(), mode);
  }
  static std::string get(const std::string& path) {
    std::ifstream in(path, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
  }
  static unsigned mode(const std::string& path) {
    struct stat info{};
    ::stat(path.c_str(), &info);
    return info.st_mode & 07777;
  }
  // Refused in one line that says `what`, and nothing was left behind.
  void refused(const SetupOptions& o, const std::string& what) const {
    const auto before = everything();
    const auto made = init_home(o);
    ASSERT_FALSE(made) << what;
    EXPECT_THAT(made.error().message, HasSubstr(what));
    EXPECT_THAT(made.error().message, Not(HasSubstr("\n")));
    EXPECT_EQ(everything(), before) << what;
  }

  fs::path root_;
};

TEST_F(HomeTest, InitCreatesAPrivateStateDirectoryThatLoads) {
  const auto made = init_home(options());
  ASSERT_TRUE(made) << made.error().message;
  EXPECT_EQ(made->config.name, "web1");
  EXPECT_EQ(made->config.folders.at("uploads").path, (root_ / "uploads").string());
  EXPECT_EQ(made->cluster.folders, (std::vector<JoinFolder>{{1, "uploads"}}));
  ASSERT_EQ(made->members.size(), 1u);
  EXPECT_EQ(made->members[0].node, made->identity.node);
  EXPECT_EQ(made->members[0].addresses, std::vector<std::string>{"127.0.0.1:7440"});
  EXPECT_TRUE(made->members[0].admitted_by.is_zero());
  EXPECT_EQ(mode(home()), 0700u);
  for (const char* file : {"config.toml", "identity", "cluster", "members"})
    EXPECT_EQ(mode(home(file)), 0600u) << file;
  EXPECT_TRUE(fs::exists(root_ / "uploads/.syncline/folder"));
  EXPECT_FALSE(fs::exists(home("cluster.new")));

  const auto again = load_home(home());
  ASSERT_TRUE(again);
  EXPECT_EQ(again->identity.signing, made->identity.signing);
  EXPECT_EQ(again->identity.link.secret, made->identity.link.secret);
  EXPECT_EQ(again->cluster.psk, made->cluster.psk);
  EXPECT_EQ(again->cluster.hash_key, made->cluster.hash_key);
}

TEST_F(HomeTest, TwoStateDirectoriesShareNoSecret) {
  fs::create_directory(root_ / "other");
  const auto a = init_home(options()), b = init_home(options("home2", "other"));
  ASSERT_TRUE(a && b);
  EXPECT_NE(a->identity.node, b->identity.node);
  EXPECT_NE(a->identity.link.secret, b->identity.link.secret);
  EXPECT_NE(a->cluster.cluster, b->cluster.cluster);
  EXPECT_NE(a->cluster.psk, b->cluster.psk);
  EXPECT_NE(a->cluster.psk, a->cluster.hash_key);
}

TEST_F(HomeTest, InitRefusesAndLeavesNothing) {
  refused(options("home", "missing"), "missing: No such file");
  put((root_ / "file").string(), "x");
  refused(options("home", "file"), "is not a directory");
  refused(options("uploads/home"), "must not be inside it, because its secrets would be synced");
  refused(options("uploads"), "must not be inside it, because its secrets would be synced");
  refused(options("file/home"), "cannot be created");
  SetupOptions o = options();
  o.listen = "127.0.0.1";
  refused(o, "--listen: \"127.0.0.1\" is not HOST:PORT");
  o.listen = "127.0.0.1:0";
  refused(o, "--listen: the port must not be 0");
  o = options();
  o.http = "::1:80";
  refused(o, "--http: ");
  o = options();
  o.name = "web 1";
  refused(o, "\"web 1\" is not a valid server name");
  fs::create_directory(root_ / "bad\xff");
  refused(options("home", "bad\xff"), "its name cannot be used");
  refused(options("a/b/home", "missing"), "missing");
  fs::create_directory(root_ / "foreign");
  put((root_ / "foreign/file").string(), "x");
  ::chmod((root_ / "foreign").c_str(), 0755);
  refused(options("foreign"), "is not empty, and other users can enter it");
}

TEST_F(HomeTest, AStateDirectoryOrFolderInUseIsRefusedAndLeftUntouched) {
  ASSERT_TRUE(init_home(options()));
  const std::string identity = get(home("identity"));
  fs::create_directory(root_ / "other");
  refused(options("home", "other"), "is already set up");
  refused(options("home2"), "already belongs to a cluster");
  EXPECT_EQ(get(home("identity")), identity);
  EXPECT_TRUE(load_home(home()));
}

TEST_F(HomeTest, AFolderInsideASyncedOneIsRefused) {
  ASSERT_TRUE(init_home(options()));
  fs::create_directories(root_ / "uploads/a/b");
  refused(options("home2", "uploads/a/b"), "it is inside " + (root_ / "uploads").string());
  fs::create_directory_symlink(root_ / "uploads/a", root_ / "link");
  refused(options("home2", "link/b"), "it is inside");
}

TEST_F(HomeTest, AFolderPathMayContainSymlinks) {
  const auto made = init_home(options());
  ASSERT_TRUE(made);
  fs::create_directory(root_ / "uploads/a");
  fs::create_directory_symlink(root_ / "uploads", root_ / "link");
  Config config = made->config;
  fs::create_directory_symlink(root_ / "uploads/a", root_ / "deep");
  // A symlink stays, because a deploy may change it. After one, ".." is the target's parent.
  for (const auto& [path, opened] : {std::pair<std::string, std::string>{"link", "link"},
                                     {"link/", "link"},
                                     {"uploads/", "uploads"},
                                     {"deep/..", "uploads"}}) {
    config.folders["uploads"].path = (root_ / path).string();
    put(home("config.toml"), config_text(config));
    const auto home_now = load_home(home());
    ASSERT_TRUE(home_now) << home_now.error().message;
    EXPECT_EQ(home_now->folders[0].settings.path, (root_ / opened).string()) << path;
  }
  config.folders["uploads"].path = (root_ / "not/mounted/").string();
  put(home("config.toml"), config_text(config));
  EXPECT_EQ(load_home(home())->folders[0].settings.path, (root_ / "not/mounted").string());
}

TEST_F(HomeTest, AFolderThatCannotBeWrittenIsRefused) {
  if (::geteuid() == 0) GTEST_SKIP() << "skipped: needs a user other than root";
  ::chmod((root_ / "uploads").c_str(), 0500);
  refused(options(), "not writable");
  ::chmod((root_ / "uploads").c_str(), 0700);
}

// Killed at any point of the set-up: the next one takes over, whatever was there.
TEST_F(HomeTest, AnInterruptedSetupCanBeRepeated) {
  ASSERT_TRUE(init_home(options()));
  fs::rename(home("cluster"), home("cluster.new"));  // as if killed after the marker
  EXPECT_EQ(load_home(home()).error().code, Error::Code::not_found);
  const auto made = init_home(options());
  ASSERT_TRUE(made) << made.error().message;
  EXPECT_THAT(get((root_ / "uploads/.syncline/folder").string()),
              HasSubstr(to_hex(made->cluster.cluster)));

  fs::remove(home("cluster"));  // a marker that this home cannot prove to be its own stays
  fs::remove(home("cluster.new"));
  EXPECT_THAT(init_home(options()).error().message, HasSubstr("already belongs to a cluster"));
  EXPECT_TRUE(fs::exists(root_ / "uploads/.syncline/folder"));
}

TEST_F(HomeTest, ADamagedFileIsRefusedWithOneLineThatNamesIt) {
  ASSERT_TRUE(init_home(options()));
  const auto broken = [&](const char* file, const std::string& text, const char* what,
                          unsigned mode = 0600) {
    const std::string good = get(home(file));
    put(home(file), text, mode);
    const auto loaded = load_home(home());
    ASSERT_FALSE(loaded) << file << what;
    EXPECT_THAT(loaded.error().message, HasSubstr(home(file)));
    EXPECT_THAT(loaded.error().message, HasSubstr(what));
    EXPECT_THAT(loaded.error().message, Not(HasSubstr("\n")));
    put(home(file), good);
    EXPECT_TRUE(load_home(home()));
  };
  const std::string identity = get(home("identity")), cluster = get(home("cluster")),
                    config = get(home("config.toml"));
  broken("identity", identity, "chmod 600", 0644);
  broken("cluster", cluster, "chmod 600", 0604);
  broken("identity", "", "a key is missing");
  broken("identity", identity + "link zz\n", ":4: is not a valid key");
  std::string flipped = identity;
  char& digit = flipped[flipped.find("signing ") + 8];
  digit = digit == '0' ? '1' : '0';
  broken("identity", flipped, "is damaged");
  broken("cluster", cluster.substr(0, cluster.find("psk")), "a line is missing");
  broken("cluster", cluster + "folder 1 again\n", "is not understood");
  broken("cluster", cluster + "folder 2 a/b\n", "is not understood");
  broken("config.toml", config + "\n[extra]\n", "unknown key");
  broken("config.toml", "name = \"a\"\n[folders.other]\npath = \"/x\"\n", "\"path\" is missing");
  broken("members", "member 00\n", ":1: malformed member");
  broken("members", "", "come from different servers");
  broken("members", std::string(limits::members_file_bytes + 1, '#'), "longer than");

  ClusterSecrets other = *parse_cluster(cluster, "x");
  other.cluster.bytes[0] ^= 1;
  put(home("cluster"), cluster_text(other));
  EXPECT_THAT(load_home(home()).error().message,
              HasSubstr("members:3: belongs to another cluster"));
}

TEST_F(HomeTest, FoldersAreKeptAndADamagedListIsNamed) {
  ASSERT_TRUE(init_home(options()));
  auto home_now = load_home(home());
  ASSERT_TRUE(home_now);
  ASSERT_EQ(home_now->folders.size(), 1u);
  EXPECT_EQ(home_now->folders[0].settings, home_now->config.folders.at("uploads"));
  auto folders = home_now->folders;
  folders[0].paused = true;
  folders.push_back({folder_id_of("media"),
                     "media",
                     {(root_ / "m").string(), DurabilityMode::strict, FolderMode::send_only},
                     false,
                     true});
  ASSERT_TRUE(write_folder_settings(home(), "media", folders[1].settings));
  ASSERT_TRUE(save_folder_states(home(), folders));
  EXPECT_EQ(mode(home("folders.json")), 0600u);
  home_now = load_home(home());
  ASSERT_TRUE(home_now);
  EXPECT_EQ(home_now->folders, folders);
  ASSERT_TRUE(write_folder_settings(home(), "media", {}));
  EXPECT_EQ(load_home(home())->folders.size(), 1u);
  for (const char* text : {"", "{}", "[1]", R"({"paused":"media","removing":[]})"}) {
    put(home("folders.json"), text);
    const auto bad = load_home(home());
    ASSERT_FALSE(bad) << text;
    EXPECT_THAT(bad.error().message, HasSubstr("folders.json")) << text;
    EXPECT_THAT(bad.error().message, Not(HasSubstr("\n")));
  }
}

TEST_F(HomeTest, OnlyOneProcessCanHoldTheLock) {
  ASSERT_TRUE(init_home(options()));
  {
    const auto lock = HomeLock::take(home());
    ASSERT_TRUE(lock) << lock.error().message;
    const auto second = HomeLock::take(home());
    ASSERT_FALSE(second);
    EXPECT_EQ(second.error().code, Error::Code::busy);
    EXPECT_THAT(second.error().message,
                HasSubstr("another synclined (pid " + std::to_string(::getpid()) + ")"));
  }
  EXPECT_TRUE(HomeLock::take(home()));
}

TEST_F(HomeTest, AMissingStateDirectoryGivesAdviceToRunInit) {
  const auto loaded = load_home((root_ / "nothing").string());
  ASSERT_FALSE(loaded);
  EXPECT_EQ(loaded.error().code, Error::Code::not_found);
  EXPECT_THAT(loaded.error().message, HasSubstr("syncline init FOLDER"));
}

TEST_F(HomeTest, TheHttpTokenIsMadeOnceAndPrivate) {
  ASSERT_TRUE(init_home(options()));
  const auto token = http_token(home());
  ASSERT_TRUE(token);
  EXPECT_EQ(token->size(), 64u);
  EXPECT_EQ(*http_token(home()), *token);
  EXPECT_EQ(mode(home("http-token")), 0600u);
  put(home("http-token"), "short\n");
  EXPECT_FALSE(http_token(home()));
  put(home("http-token"), "chosen-by-the-administrator\n");
  EXPECT_EQ(*http_token(home()), "chosen-by-the-administrator");
}

TEST(OwnAddresses, AreTheAddressesThatPeersCanDial) {
  Config c;
  c.listen = "192.0.2.7:9000";
  EXPECT_EQ(own_addresses(c), std::vector<std::string>{"192.0.2.7:9000"});
  c.listen = "0.0.0.0:9000";
  const auto found = own_addresses(c);
  ASSERT_FALSE(found.empty());
  EXPECT_LE(found.size(), limits::addresses);
  for (const auto& address : found) {
    EXPECT_THAT(address, Not(HasSubstr("0.0.0.0")));
    EXPECT_THAT(address, HasSubstr(":9000"));
  }
  c.advertise = {"web1.example:1"};
  EXPECT_EQ(own_addresses(c), c.advertise);
}

TEST_F(HomeTest, ADamagedFileOfKeysIsNamedWithItsLine) {
  ASSERT_TRUE(init_home(options()));
  const std::vector<ClusterKey> keys{key_of(new_cluster_key("uploads"))};
  put(home("keys"), keys_text(keys));
  EXPECT_EQ(load_home(home()).value().keys, keys);
  for (const char* text : {"key 00\n", "token x\n", "key zz\n"}) {
    put(home("keys"), std::string("# comment\n") + text);
    const auto loaded = load_home(home());
    ASSERT_FALSE(loaded) << text;
    EXPECT_THAT(loaded.error().message, HasSubstr("keys:2: "));
  }
}

TEST_F(HomeTest, AKeyCreatesAnEphemeralNodeEvenBesideAMarkerOfItsCluster) {
  const Token key = new_cluster_key("media");
  for (const char* name : {"home", "second"}) {
    ASSERT_TRUE(make_keyed_home(key, options(name))) << name;
    const Home made = load_home(options(name).home).value();
    EXPECT_TRUE(made.config.ephemeral && made.members.at(0).ephemeral);
    EXPECT_EQ(made.cluster.cluster, key.cluster);
    EXPECT_EQ(made.folders.at(0).name, "media");
    EXPECT_EQ(made.members[0].admitted_by, key_of(key).admitter);
    EXPECT_TRUE(verify_admission(made.members[0], key.cluster));
  }
  const auto before = everything();
  const Status other = make_keyed_home(new_cluster_key("media"), options("third"));
  ASSERT_FALSE(other);
  EXPECT_THAT(other.error().message, HasSubstr("belongs to cluster"));
  EXPECT_EQ(everything(), before);
}

TEST_F(HomeTest, OnlyTheSameArgumentsMatchAnExistingStateDirectory) {
  EXPECT_FALSE(find_same_home(options(), std::nullopt));
  const ClusterId cluster = init_home(options()).value().cluster.cluster;
  EXPECT_TRUE(find_same_home(options(), std::nullopt));
  EXPECT_TRUE(find_same_home(options(), cluster));
  EXPECT_FALSE(find_same_home(options(), ClusterId{}));
  EXPECT_FALSE(find_same_home(options("home", "."), std::nullopt));
  for (const auto field : {&SetupOptions::listen, &SetupOptions::http, &SetupOptions::name}) {
    SetupOptions other = options();
    other.*field = field == &SetupOptions::name ? "web2" : "127.0.0.1:9";
    EXPECT_FALSE(find_same_home(other, std::nullopt));
  }
}

}  // namespace
}  // namespace syncline::home_cases
