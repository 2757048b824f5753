#include "node/daemon/cluster_settings.h"

#include <spdlog/spdlog.h>

#include "node/home/old_names.h"
#include "protocol/control/plural.h"
#include "protocol/control/text.h"

namespace syncline {

void set_log_level(LogLevel level) {
  static constexpr spdlog::level::level_enum kSpdlogLevels[] = {
      spdlog::level::debug, spdlog::level::info, spdlog::level::warn, spdlog::level::err};
  spdlog::set_level(kSpdlogLevels[static_cast<int>(level)]);
}

// kClusterFolder stands for all folders. The path has the old name, which 1.0 nodes look for.
static std::string setting_path(FolderId folder, const SettingKey& key) {
  return fmt::format("settings/{:08x}/{}", folder, old_name(key.name));
}

// Reads only the keys of this release, for the folders of this node. Any member can write others.
ClusterSettings::Texts ClusterSettings::read() const {
  Texts texts;
  const auto read_one = [&](const std::string& path) {
    const auto entry = driver_.index().get(kClusterFolder, path);
    if (entry && entry->live && entry->live->content.kind == Kind::value)
      texts[path] = entry->live->content.target;
  };
  for (const SettingKey& key : setting_keys()) {
    read_one(setting_path(kClusterFolder, key));
    for (const auto& folder : folders_.all())
      if (key.is_per_folder) read_one(setting_path(folder->id(), key));
  }
  return texts;
}

ClusterSettings::InForce ClusterSettings::in_force(const LocalFolder& folder,
                                                   const Texts& texts) const {
  InForce result{setting_values(home_.config, folder.home.settings), {}};
  for (const SettingKey& key : setting_keys()) {
    for (const FolderId scope : {kClusterFolder, folder.id()}) {
      const auto text = texts.find(setting_path(scope, key));
      if (text == texts.end()) continue;
      const auto values = with_setting(result.values, key, text->second);
      if (!values) continue;
      result.values = *values;
      result.sources[key.name] = scope == kClusterFolder ? Source::cluster : Source::folder;
    }
  }
  return result;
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
    spdlog::info("{} has set {} to {}{}", by, key.name, printable(is->second), where);
  };
  for (const SettingKey& key : setting_keys()) {
    log(key, kClusterFolder, "");
    for (const auto& folder : folders_.all()) log(key, folder->id(), " for " + folder->home.name);
  }
}

void ClusterSettings::update() {
  Texts texts = read();
  if (texts != texts_) log_changes(texts);
  texts_ = std::move(texts);
  for (const auto& folder : folders_.all()) {
    if (folder->home.removing) continue;
    const SettingValues values = in_force(*folder, texts_).values;
    driver_.replica().set_history(folder->id(), values.history, current_time());
    const auto missing_percent = values.history.disposable ? 100 : values.mass_delete_percent;
    folder->runner->set_options(values.attributes, static_cast<std::uint32_t>(missing_percent),
                                std::chrono::seconds(values.rescan_seconds));
    links_.set_bandwidth(values.bandwidth);  // these two are the same for every folder
    set_log_level(values.log);
  }
}

void ClusterSettings::poll() {
  if (std::exchange(dirty_, false) && read() != texts_) update();
}

Result<std::vector<const LocalFolder*>> ClusterSettings::folders_of(
    const ConfigRequest& request) const {
  using List = std::vector<const LocalFolder*>;
  if (!request.folder.empty())
    return folders_.named(request.folder).map([](const LocalFolder* f) { return List{f}; });
  List all;
  for (const auto& folder : folders_.all())
    if (!folder->home.removing) all.push_back(folder.get());
  return all;
}

// The request's folder must exist.
Status ClusterSettings::change(const ConfigRequest& request, const SettingKey& key) {
  if (members_.is_gone())
    return fail(Error::Code::refused,
                "this server is no longer in the cluster; run the command on another one");
  const FolderId scope = request.folder.empty() ? kClusterFolder : *folders_.id_of(request.folder);
  const std::string path = setting_path(scope, key);
  Texts next = texts_;
  next.erase(path);
  std::optional<Bytes> value;
  if (request.action == ConfigRequest::Action::set) {
    const auto values = with_setting({}, key, request.value);
    if (!values) return tl::unexpected(values.error());
    value = next[path] = setting_text(*values, key);
  }
  for (const auto& folder : folders_.all()) {
    const std::uint64_t days = in_force(*folder, next).values.history.days;
    if (days < in_force(*folder, texts_).values.history.days && !request.yes)
      return fail(Error::Code::refused,
                  fmt::format("all servers would drop {} at once; to do that, add --yes",
                              days == 0 ? "their whole history"
                                        : fmt::format("what was replaced over {} ago",
                                                      counted(days, "day"))));
  }
  driver_.replica().put_value(path, value, current_time());
  update();
  driver_.post(Tick{});
  return {};
}

Result<ConfigReply> ClusterSettings::carry_out(const ConfigRequest& request) {
  using Action = ConfigRequest::Action;
  const auto folders = folders_of(request);
  if (!folders) return tl::unexpected(folders.error());
  std::vector<SettingKey> keys = setting_keys();
  if (request.action != Action::list) {
    const auto key = find_setting_key(request.key);
    if (!key) return tl::unexpected(key.error());
    if (!key->is_per_folder && !request.folder.empty())
      return fail(Error::Code::invalid, key->name + " counts for all folders; leave out --folder");
    keys = {*key};
  }
  ConfigReply reply;
  if (request.action == Action::set || request.action == Action::unset) {
    if (const Status done = change(request, keys.front()); !done)
      return tl::unexpected(done.error());
    std::vector<NodeId> absent = members_.peers();
    for (const PeerView& peer : driver_.replica().peers())
      if (peer.linked) std::erase(absent, peer.node);
    reply.absent = members_.names_of(absent);
  }
  for (const LocalFolder* folder : *folders) {
    InForce now = in_force(*folder, texts_);
    for (const SettingKey& key : keys) {
      if (!key.is_per_folder && folder != folders->back()) continue;
      reply.settings.push_back({key.name, setting_text(now.values, key),
                                key.is_per_folder ? folder->home.name : "", now.sources[key.name]});
    }
  }
  return reply;
}

void ClusterSettings::handle(const ConfigRequest& request, ControlAnswer answer) {
  poll();
  const auto reply = carry_out(request);
  if (!reply) return answer(tl::unexpected(reply.error()));
  const bool is_change = request.action >= ConfigRequest::Action::set;
  driver_.defer([this, answer, is_change, reply = *reply] {
    if (const std::string& why = driver_.problem(); is_change && !why.empty())
      return answer(fail(Error::Code::full, why + "; the other servers hear of the change later"));
    answer(reply);
  });
}

}  // namespace syncline
