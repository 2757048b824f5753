#include "node/daemon/commands/settings/cluster_settings.h"

#include <spdlog/spdlog.h>

#include "node/daemon/folders/chosen_folders.h"
#include "protocol/text/plural.h"
#include "protocol/text/text.h"

namespace syncline {

void set_log_level(LogLevel level) {
  static constexpr spdlog::level::level_enum kSpdlogLevels[] = {
      spdlog::level::debug, spdlog::level::info, spdlog::level::warn, spdlog::level::err};
  spdlog::set_level(kSpdlogLevels[static_cast<int>(level)]);
}

// An archive's own values. A setting_path() follows.
constexpr const char* kOwnSettings = "archive/config/";
constexpr const char* kTypedSettings = "archive/config/typed/";
constexpr const char* kAdoptedSettings = "archive/config/adopted/";

// kClusterFolder stands for all folders. MEMBERSHIP.md has the format.
static std::string setting_path(FolderId folder, const SettingKey& key) {
  constexpr std::string_view kMassChange = "mass_change";
  std::string name = key.name;
  if (name.starts_with(kMassChange)) name.replace(0, kMassChange.size(), "brake");
  return fmt::format("settings/{:08x}/{}", folder, name);
}

// It is no key of `syncline config`, because `syncline cache` asks before it drops old versions.
static std::string caches_path(FolderId folder) { return setting_path(folder, {"caches"}); }

// A stored `health_port` may be split: the setting's own path then has the value without the URL,
// and the second path has the whole value.
constexpr const char* kHealthPortPath = "settings/00000000/health_port";
constexpr const char* kHealthUrlPath = "settings/00000000/health_port_url";
static_assert(kClusterFolder == 0);

// Returns "" for an invalid value.
static std::string health_port_without_url(const std::string& text) {
  const auto values = with_setting({}, {"health_port"}, text);
  if (!values) return "";
  return HealthPortSetting{values->health_port.is_open, values->health_port.web_port}.text();
}

// Reads only the keys of this release. Any member can write others.
ClusterSettings::Texts ClusterSettings::read() const {
  Texts texts;
  const auto read_one = [&](const std::string& path) {
    const auto entry = driver_.index().get(kClusterFolder, path);
    if (entry && entry->live && entry->live->content.kind == Kind::value)
      texts[path] = entry->live->content.target;
  };
  const std::vector<ClusterFolder> everywhere = folders_.cluster_folders();
  for (const SettingKey& key : setting_keys()) {
    read_one(setting_path(kClusterFolder, key));
    for (const auto& folder : folders_.all())
      if (key.is_per_folder) read_one(setting_path(folder->id(), key));
    for (const ClusterFolder& folder : everywhere)
      if (key.is_per_folder) read_one(setting_path(folder.id, key));
  }
  for (const auto& folder : folders_.all()) read_one(caches_path(folder->id()));
  for (const ClusterFolder& folder : everywhere) read_one(caches_path(folder.id));
  read_one(kHealthUrlPath);
  // The whole value counts only while the two agree.
  if (const auto whole = texts.extract(kHealthUrlPath); whole && texts.contains(kHealthPortPath)) {
    std::string& text = texts.at(kHealthPortPath);
    if (text == health_port_without_url(whole.mapped())) text = whole.mapped();
  }
  if (home_.config.archive) {
    for (auto& own : driver_.index().metas(kOwnSettings)) texts.insert(std::move(own));
  }
  return texts;
}

ClusterSettings::InForce ClusterSettings::in_force(const SettingValues& of_file, FolderId folder,
                                                   const Texts& texts, bool is_archive) {
  InForce result{of_file, {}};
  for (const SettingKey& key : setting_keys()) {
    const auto with_text_at = [&](const std::string& path) -> std::optional<SettingValues> {
      if (!texts.contains(path)) return std::nullopt;
      const auto values = with_setting(result.values, key, texts.at(path));
      return values ? std::optional(*values) : std::nullopt;
    };
    const bool is_own = is_archive && !is_attribute_key(key);
    for (const FolderId scope : {kClusterFolder, folder}) {
      const auto values = with_text_at((is_own ? kTypedSettings : "") + setting_path(scope, key));
      if (!values) continue;
      result.values = *values;
      if (is_own) continue;
      result.sources[key.name] = scope == kClusterFolder ? Source::cluster : Source::folder;
    }
    const auto adopted = with_text_at(kAdoptedSettings + setting_path(folder, key));
    if (!is_own || !adopted || !keeps_more(*adopted, result.values)) continue;
    result.values = *adopted;
    result.sources[key.name] = Source::cluster;
  }
  return result;
}

ClusterSettings::InForce ClusterSettings::in_force(const LocalFolder& folder,
                                                   const Texts& texts) const {
  return in_force(setting_values(home_.config, folder.home.settings), folder.id(), texts,
                  home_.config.archive);
}

// The value stays when the cluster goes back. Otherwise a member could drop what it has protected.
void ClusterSettings::adopt_what_keeps_more(const LocalFolder& folder) {
  const InForce cluster = in_force({}, folder.id(), texts_, false);
  for (const SettingKey& key : setting_keys()) {
    if (!cluster.sources.contains(key.name)) continue;
    const SettingValues own = in_force(folder, texts_).values;
    const std::string text = setting_text(cluster.values, key);
    if (!keeps_more(with_setting(own, key, text).value_or(own), own)) continue;
    const std::string name = kAdoptedSettings + setting_path(folder.id(), key);
    driver_.index().put_meta(name, text);
    texts_[name] = text;
  }
}

// Changes `texts` as a command on an archive does.
void ClusterSettings::set_own(Texts& texts, FolderId scope, const SettingKey& key,
                              const std::optional<Bytes>& value) const {
  const std::string name = kTypedSettings + setting_path(scope, key);
  texts.erase(name);
  if (value) texts[name] = *value;
  for (const auto& folder : folders_.all())
    if (scope == kClusterFolder || scope == folder->id())
      texts.erase(kAdoptedSettings + setting_path(folder->id(), key));
}

void ClusterSettings::save_own(const Texts& texts) {
  for (const auto& [name, text] : texts_)
    if (name.starts_with(kOwnSettings) && !texts.contains(name)) driver_.index().drop_meta(name);
  for (const auto& [name, text] : texts)
    if (name.starts_with(kOwnSettings)) driver_.index().put_meta(name, text);
}

void ClusterSettings::log_changes(const Texts& texts) {
  const auto log = [&](const SettingKey& key, FolderId scope, const std::string& where) {
    const std::string path = setting_path(scope, key);
    const auto was = texts_.find(path);
    const auto is = texts.find(path);
    if (is == texts.end() && was != texts_.end())
      spdlog::info("the cluster-wide setting {}{} was removed", key.name, where);
    if (is == texts.end() || (was != texts_.end() && was->second == is->second)) return;
    const std::string by = members_.writer_name(*driver_.index().get(kClusterFolder, path)->live);
    if (const auto good = with_setting({}, key, is->second); !good)
      return spdlog::warn("a setting by {} is ignored: {}", by, printable(good.error().message));
    const bool is_own = home_.config.archive && !is_attribute_key(key);
    spdlog::info("{} has set {} to {}{}{}", by, key.name, printable(is->second), where,
                 is_own ? "; for this archive's value, see: syncline config list" : "");
  };
  for (const SettingKey& key : setting_keys()) {
    log(key, kClusterFolder, "");
    for (const auto& folder : folders_.all()) log(key, folder->id(), " for " + folder->home.name);
  }
}

// An archive has only its own rules, or any member could make it drop the whole history.
void ClusterSettings::update_caches(FolderId folder) {
  const auto found =
      texts_.find((home_.config.archive ? kTypedSettings : "") + caches_path(folder));
  const std::string text = found == texts_.end() ? "" : found->second;
  if (text == driver_.replica().caches(folder).text()) return;
  const CacheRules caches(text);
  if (const std::string name = folders_.name_of(folder); !name.empty())
    spdlog::info("folder {}: {} for caches; see: syncline cache list", name,
                 counted(caches.rules().size(), "rule"));
  driver_.replica().set_caches(folder, caches, current_time());
}

Status ClusterSettings::set_caches(FolderId folder, const CacheRules& rules) {
  if (Status member = check_is_member(); !member) return member;
  const Bytes text(rules.text());
  if (home_.config.archive)
    driver_.index().put_meta(kTypedSettings + caches_path(folder), text);
  else
    driver_.replica().put_value(caches_path(folder),
                                text.empty() ? std::nullopt : std::optional(text), current_time());
  update();
  driver_.post(Tick{});
  return {};
}

void ClusterSettings::update() {
  Texts texts = read();
  if (texts != texts_) log_changes(texts);
  texts_ = std::move(texts);
  health_pages_.clear();
  for (const ClusterFolder& folder : folders_.cluster_folders()) {
    if (folders_.find(folder.id)) continue;
    const bool is_disposable = in_force({}, folder.id, texts_, false).values.history.disposable;
    driver_.replica().set_disposable(folder.id, is_disposable, current_time());
    update_caches(folder.id);
  }
  for (const auto& folder : folders_.all()) {
    if (folder->home.removing) continue;
    if (home_.config.archive) adopt_what_keeps_more(*folder);
    const SettingValues values = in_force(*folder, texts_).values;
    driver_.replica().set_history(folder->id(), values.history, current_time());
    driver_.replica().set_disposable(folder->id(), values.history.disposable, current_time());
    update_caches(folder->id());
    folder->runner->set_options(values.attributes,
                                static_cast<std::uint32_t>(values.mass_delete_percent),
                                std::chrono::seconds(values.rescan_seconds));
    links_.set_bandwidth(values.bandwidth);  // these three are the same for every folder
    set_log_level(values.log);
    health_port_ = values.health_port;
    if (!values.health_page.empty()) health_pages_[folder->home.name] = values.health_page;
  }
}

void ClusterSettings::poll() {
  if (std::exchange(dirty_, false) && read() != texts_) update();
}

// Fails if some member would drop versions. Each has its own config.toml, and may be down.
Status ClusterSettings::check_retention(const LocalFolder& folder, const Texts& next) const {
  SettingValues of_file = setting_values(home_.config, folder.home.settings);
  const auto check = [&](const std::string& who, bool is_archive) -> Status {
    const std::uint64_t days = in_force(of_file, folder.id(), next, is_archive).values.history.days;
    if (days >= in_force(of_file, folder.id(), texts_, is_archive).values.history.days) return {};
    const std::string what =
        days == 0 ? "the whole history"
                  : fmt::format("what was replaced over {} ago", counted(days, "day"));
    return fail(
        Error::Code::refused,
        fmt::format("{} would immediately delete {}; to confirm that, add --yes", who, what));
  };
  const bool spares_archives = !members_.other_archives().empty();
  Status kept = home_.config.archive ? check("this archive", true) : Status();
  if (kept) kept = check(spares_archives ? "all servers but archives" : "all servers", false);
  for (const Member& member : members_.all()) {
    const MemberTraits traits = traits_of(member);
    if (!kept || member.state != MemberState::joined || traits.archive) continue;
    if (!traits.days.contains(folder.id())) continue;
    of_file.history.days = traits.days.at(folder.id());
    kept = check(member.name, false);
  }
  return kept;
}

// An evicted archive must be able to undo an intruder's settings before it rewinds.
Status ClusterSettings::check_is_member() const {
  if (!members_.is_gone() || home_.config.archive) return {};
  return fail(Error::Code::refused,
              "this server is no longer in the cluster; run the command on another one");
}

// The request's folder must exist.
Status ClusterSettings::change(const ConfigRequest& request, const SettingKey& key) {
  if (Status member = check_is_member(); !member) return member;
  const FolderId scope = request.folder.empty() ? kClusterFolder : *folders_.id_of(request.folder);
  const std::string path = setting_path(scope, key);
  Texts next = texts_;
  next.erase(path);
  std::optional<Bytes> value;
  if (request.action == ConfigRequest::Action::set) {
    const auto values = with_setting({}, key, request.value);
    if (!values) return std::unexpected(values.error());
    if (values->history.disposable && scope == kClusterFolder)
      return fail(Error::Code::invalid,
                  "a disposable folder keeps no conflicts and is not protected against mass "
                  "deletion, so name the folder that holds the sessions: syncline config set "
                  "disposable true --folder NAME");
    value = next[path] = setting_text(*values, key);
  }
  if (home_.config.archive && !is_attribute_key(key)) set_own(next, scope, key, value);
  for (const auto& folder : folders_.all()) {
    if (const Status kept = check_retention(*folder, next); !kept && !request.yes) return kept;
  }
  save_own(next);
  if (path == kHealthPortPath)
    driver_.replica().put_value(kHealthUrlPath, std::nullopt, current_time());
  driver_.replica().put_value(path, value, current_time());
  update();
  driver_.post(Tick{});
  return {};
}

Result<ConfigReply> ClusterSettings::carry_out(const ConfigRequest& request) {
  using Action = ConfigRequest::Action;
  const auto folders = chosen_folders(folders_, request.folder);
  if (!folders) return std::unexpected(folders.error());
  std::vector<SettingKey> keys = setting_keys();
  if (request.action != Action::list) {
    const auto key = find_setting_key(request.key);
    if (!key) return std::unexpected(key.error());
    if (!key->is_per_folder && !request.folder.empty())
      return fail(Error::Code::invalid, key->name + " applies to all folders; leave out --folder");
    keys = {*key};
  }
  ConfigReply reply;
  if (request.action == Action::set || request.action == Action::unset) {
    if (const Status done = change(request, keys.front()); !done)
      return std::unexpected(done.error());
    reply.absent = absent_servers();
    if (!is_attribute_key(keys.front())) reply.archives = members_.other_archives();
  }
  const SettingValues defaults = setting_values(Config{}, FolderSettings{});
  for (const FolderId id : *folders) {
    const LocalFolder* folder = folders_.find(id);
    InForce now = in_force(*folder, texts_);
    for (const SettingKey& key : keys) {
      if (!key.is_per_folder && id != folders->back()) continue;
      SettingEntry entry{key.name, setting_text(now.values, key),
                         key.is_per_folder ? folder->home.name : "", now.sources[key.name]};
      entry.is_default =
          entry.source == Source::server && entry.value == setting_text(defaults, key);
      reply.settings.push_back(std::move(entry));
    }
  }
  return reply;
}

AsyncReply ClusterSettings::handle(ConfigRequest request) {
  poll();
  const auto reply = carry_out(request);
  if (!reply) co_return std::unexpected(reply.error());
  if (request.action < ConfigRequest::Action::set) co_return *reply;
  co_return co_await when_stored(*reply);
}

AsyncReply ClusterSettings::when_stored(ControlReply reply) {
  co_await commit();
  if (const std::string& why = driver_.problem(); !why.empty())
    co_return fail(Error::Code::full, why + "; the other servers will receive the change later");
  co_return reply;
}

}  // namespace syncline
