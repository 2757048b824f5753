#include "node/home/setting_table.h"

#include <algorithm>

namespace syncline {
namespace {

constexpr std::array<std::string_view, 4> kLevels{"debug", "info", "warning", "error"};
constexpr std::array<std::string_view, 3> kOwners{"name", "number", "off"};
constexpr std::array<std::string_view, 3> kMassChangeModes{"off", "alarm", "hold"};

constexpr std::int64_t kSecondsOfADay = 24 * 3600;
constexpr std::int64_t kMaxRetentionDays = 3650, kMaxSettingCount = 100'000'000;

}  // namespace

Settings top_settings(Config& c) {
  return {
      {"name", node_name_field(c.name), Setting::variable},
      {"listen", address_field(c.listen, PortZero::refused), Setting::variable,
       "\nThe UDP address for the other servers. [::] means all interfaces, and 0.0.0.0 only their "
       "IPv4."},
      {"advertise", reachable_addresses_field(c.advertise), Setting::variable,
       "\nThe addresses that other servers connect to. Set them behind NAT or in a container.",
       c.advertise.empty() ? "# advertise = [\"192.0.2.7:7440\"]\n" : nullptr},
      {"discover", hosts_field(c.discover), Setting::variable,
       "\nNames or addresses at which other servers are found, such as [\"web.internal\"], and the "
       "file with\nthe cluster's key."},
      {"key_file", or_empty(path_field(c.key_file)), Setting::variable},
      {"ephemeral", flag_field(c.ephemeral), Setting::variable,
       "Whether this server's disk is deleted when it stops. It then hands its files over at "
       "SIGTERM, and\nno longer counts once it is unreachable. Stopping any server takes at most "
       "grace_s seconds."},
      {"grace_s", seconds_field(c.grace_s, 0, kSecondsOfADay), Setting::variable},
      {"archive", flag_field(c.archive), Setting::variable,
       "Whether this server is an archive: it keeps the old versions of all servers, and no other "
       "server\ncan delete them. An archive is never ephemeral."},
      {"bootstrap", flag_field(c.bootstrap), Setting::variable,
       "Whether this server starts from its own folder if it finds no fully synced server."},
      {"http", address_field(c.http, PortZero::allowed), Setting::variable,
       "\nThe address for health checks, metrics and waits. 127.0.0.1 always answers at its port, "
       "too. Other\nmachines need \"Authorization: Bearer TOKEN\", from the file http-token, but "
       "not for health checks."},
      {"health_port", health_port_field(c.health_port), Setting::variable | Setting::cluster,
       "\n\"open\" lets a balancer ask /readyz and /healthz, and nothing else, over TCP at the "
       "address of\n`listen`. With \"open+web:80\", both checks also fail while no web server "
       "answers on port 80.\nWith \"open+web:http://www.example.com/\", they fail while that page "
       "gets 502 to 504 on this server.",
       c.health_port.is_open ? nullptr : "# health_port = \"closed\"\n"},
      {"log", word_field(c.log, kLevels), Setting::variable | Setting::cluster,
       "\ndebug, info, warning, error"},
      {"ready_without_majority", flag_field(c.ready_without_majority), Setting::variable,
       "\nWhether to stay ready while cut off from more than half of the servers."},
  };
}

Settings limits_settings(Config& c) {
  return {
      {"rescan_seconds", seconds_field(c.rescan_seconds, 10, 30 * kSecondsOfADay), Setting::cluster,
       "The time between full scans, which find changes that the system did not report."},
      {"mass_delete_percent", number_field(c.mass_delete_percent, 1, 100), Setting::cluster,
       "If more than this share of the files has gone while Syncline was not watching, the folder "
       "stops and\nnothing is deleted. 100 turns that off. To go on: syncline folder resume NAME "
       "--accept-deletions"},
      {"upload", rate_field(c.bandwidth.upload), Setting::cluster,
       "The sending rate to all other servers together: \"unlimited\", \"20 MiB/s\", "
       "\"100 Mbit/s\"."},
      {"schedule", rate_periods_field(c.bandwidth.schedule), Setting::cluster,
       "Other rates by local time, such as [\"08:00-18:00 5 MiB/s\"]. The first match counts."},
  };
}

Settings hook_settings(HookConfig& hook) {
  return {
      {"command", command_field(hook.command), Setting::variable,
       "A program to call for each event, such as [\"/usr/local/bin/purge-cdn\"], and the user to "
       "run it as."},
      {"user", text_field(hook.user), Setting::variable},
      {"events", event_types_field(hook.events), Setting::variable,
       "The types of events, such as [\"arrived\", \"conflict\", \"unhealthy\"]. Empty means all."},
      {"timeout_seconds", seconds_field(hook.timeout_seconds, 1, kSecondsOfADay),
       Setting::variable},
  };
}

Settings balancer_settings(BalancerConfig& balancer) {
  return {
      {"seconds_behind", seconds_field(balancer.seconds_behind, 1, kSecondsOfADay),
       Setting::variable,
       "A server that is this far behind reports that it is not ready, as long as other servers "
       "keep up."},
  };
}

Settings folder_settings(FolderSettings& folder) {
  constexpr unsigned kAttribute = Setting::cluster | Setting::attribute;
  AttributeOptions& a = folder.attributes;
  HistoryPolicy& h = folder.history;
  return {
      {"path", path_field(folder.path), Setting::variable, "", folder.path.empty() ? "" : nullptr},
      {"durability", word_field(folder.durability, kDurabilities), Setting::variable,
       "group: a received file is visible at once, and is synced to disk together with others.\n"
       "strict: each file is synced to disk before it becomes visible."},
      {"mode", word_field(folder.mode, kModes), Setting::variable,
       "send-receive, receive-only (local changes are not published), or send-only (remote changes "
       "are\nnot applied). `syncline folder list` shows what is held back."},
      {"health_page", health_page_field(folder.health_page), Setting::cluster,
       "A page of this folder's site. On the health port, /readyz?folder=NAME fails while that "
       "page gets\n502 to 504 on this server.",
       folder.health_page.empty() ? "# health_page = \"http://www.example.com/up.php\"\n"
                                  : nullptr},

      {"owners", word_field(a.owners, kOwners), kAttribute,
       "\nThe attributes that are synced besides modes and times. owners is \"name\", \"number\" "
       "or \"off\".\nsafe_links skips symlinks that point outside the folder."},
      {"acls", flag_field(a.acls), kAttribute},
      {"xattrs", flag_field(a.xattrs), kAttribute},
      {"holes", flag_field(a.holes), kAttribute},
      {"safe_links", flag_field(a.safe_links), kAttribute},

      {"days", days_field(h.days, 0, kMaxRetentionDays), Setting::cluster,
       "\nThe retention: for how many days the history keeps replaced and deleted files. 0 keeps "
       "none."},
      {"protect_after_seconds", seconds_field(h.protect_after_seconds, 0, kMaxSettingCount),
       Setting::cluster,
       "A version that was current for this long is protected: it is kept for the whole "
       "retention."},
      {"max_disk_percent", number_field(h.max_disk_percent, 0, 100), Setting::cluster,
       "Unprotected versions are deleted sooner if the history exceeds one of these three limits."},
      {"min_free_percent", number_field(h.min_free_percent, 0, 100), Setting::cluster},
      {"max_versions", number_field(h.max_versions, 1, kMaxSettingCount), Setting::cluster},
      {"mass_change", word_field(h.mass_change, kMassChangeModes), Setting::cluster,
       "What to do if another server destroys so many files, and this share of the folder's bytes, "
       "within\nten minutes: off, alarm, or hold (also apply no more of it until `syncline "
       "approve` or `reject`)."},
      {"mass_change_files", number_field(h.mass_change_files, 1, kMaxSettingCount),
       Setting::cluster},
      {"mass_change_percent", number_field(h.mass_change_percent, 0, 100), Setting::cluster},
      {"disposable", flag_field(h.disposable), Setting::cluster,
       "For sessions: drops the loser of a conflict, and accepts that most files vanish at once."},
  };
}

Settings server_settings(Config& config) {
  Settings all;
  for (const Settings& section : {top_settings(config), limits_settings(config),
                                  hook_settings(config.hook), balancer_settings(config.balancer)})
    all.insert(all.end(), section.begin(), section.end());
  return all;
}

const Setting* find_setting(const Settings& settings, std::string_view name) {
  const auto found = std::ranges::find(settings, name, &Setting::name);
  return found == settings.end() ? nullptr : &*found;
}

}  // namespace syncline
