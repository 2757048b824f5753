#include "node/folder/ignore_follower.h"

#include <fmt/format.h>

#include "protocol/rule.h"
#include "storage/folder/ignore_file.h"

namespace syncline {

constexpr std::chrono::seconds kShortenedRulesWait{10};

IgnoreFollower::IgnoreFollower(const FolderContext& context, Exclusions& exclusions,
                               std::function<void()> changed)
    : context_(context),
      exclusions_(exclusions),
      changed_(std::move(changed)),
      timer_(context.scheduler.add_timer([this] { read(true); })) {}

// No rule goes if the folder's own file has turned out to be the cluster's.
bool IgnoreFollower::Texts::is_beginning_of(const Texts& earlier) const {
  if (cluster.empty() && !own.empty() && own == earlier.cluster) return false;
  return *this != earlier && earlier.own.starts_with(own) && earlier.cluster.starts_with(cluster);
}

IgnoreFollower::Loaded IgnoreFollower::compose(std::string own, const StoredClusterRules& cluster,
                                               const HashKey& key, const std::string& folder_path) {
  IgnoreSources sources = cluster.sources;
  if (!own.empty()) sources.own = key.hash(own);
  if (sources.own == sources.superseded) own.clear();
  IgnoreRules rules = IgnoreRules::parse(own, folder_path)
                          .followed_by(IgnoreRules::parse(cluster.text), folder_path);
  rules.sources = sources;
  return {{std::move(own), cluster.text}, std::move(rules)};
}

Result<IgnoreFollower::Loaded> IgnoreFollower::load(FileSystem& fs,
                                                    const StoredClusterRules& cluster,
                                                    const HashKey& key,
                                                    const std::string& folder_path) {
  return read_ignore_file(fs).transform([&](const std::string& own) {
    Loaded loaded = compose(own, cluster, key, folder_path);
    if (loaded.rules.warnings().empty()) return loaded;
    return compose(own, cluster, key, folder_path_for_rules(fs, folder_path));
  });
}

IgnoreFollower::Loaded IgnoreFollower::with_cluster_rules(std::string own) const {
  const FolderOptions& options = context_.options;
  return compose(std::move(own), StoredClusterRules::load(context_.index, options.id), *options.key,
                 "");
}

Status IgnoreFollower::open(FileSystem& fs) {
  const FolderOptions& options = context_.options;
  const std::optional<std::string> last = context_.index.meta(rules_in_force_key(options.id));
  auto found =
      load(fs, StoredClusterRules::load(context_.index, options.id), *options.key, options.path);
  const bool is_unreadable = !found && found.error().code != Error::Code::busy &&
                             found.error().code != Error::Code::unsupported;
  if (is_unreadable && !last)
    return fail(found.error().code, fmt::format("{}: {}", kIgnoreFile, found.error().message));
  Loaded earlier = with_cluster_rules(last.value_or(""));
  in_force_ = earlier.texts;
  set_rules(accepts(found, false) ? *std::move(found) : std::move(earlier));
  return {};
}

void IgnoreFollower::read(bool has_waited) {
  const FolderOptions& options = context_.options;
  const auto folder = options.slot->get();
  if (!folder) return shortened_.reset();
  context_.scheduler.run(
      std::string(kIgnoreFile), Priority::ordinary,
      [folder, path = options.path, key = options.key,
       cluster = StoredClusterRules::load(context_.index, options.id)] {
        return load(*folder->fs, cluster, *key, path);
      },
      [this, has_waited](Result<Loaded> found) {
        if (!accepts(found, has_waited)) return;
        const bool is_same =
            found->texts == in_force_ && found->rules.sources == exclusions_.file_rules().sources;
        if (!is_same && set_rules(*std::move(found))) changed_();
      });
}

void IgnoreFollower::adopt(const IgnoreRules& rules) {
  shortened_.reset();
  problem_.clear();
  if (rules.text() == in_force_.own) return;
  Loaded loaded = with_cluster_rules(rules.text());
  const IgnoreSources sources = loaded.rules.sources;
  // The command knows the folder's path, which its warnings depend on.
  if (loaded.texts == Texts{rules.text(), ""}) loaded.rules = rules;
  loaded.rules.sources = sources;
  if (set_rules(std::move(loaded))) changed_();
}

bool IgnoreFollower::accepts(Result<Loaded>& found, bool has_waited) {
  const auto wait = [this] {
    context_.scheduler.set_timer(timer_, context_.scheduler.now() + kShortenedRulesWait);
    return false;
  };
  const auto waited_on = std::exchange(shortened_, std::nullopt);
  problem_.clear();
  if (!found && found.error().code == Error::Code::unsupported) {
    // The ignore file is not a regular file, which may be permanent. Keeping the previous rules is
    // no option then, because each server may have had different ones.
    problem_ = found.error().message + "; without it no file is ignored";
    found = with_cluster_rules("");
  }
  if (!found) {
    if (found.error().code != Error::Code::busy)
      problem_ = found.error().message + "; the previous rules stay in effect until it can be read";
    return wait();
  }
  if (!found->texts.is_beginning_of(in_force_)) return true;
  // The file was cut short or removed, and has stayed so for the whole wait. So that was intended,
  // and not a program in the middle of rewriting it.
  if (RULE(shortened_rules_apply_after_wait, has_waited && waited_on == found->texts)) return true;
  shortened_ = found->texts;
  return waited_on == shortened_ ? false : wait();
}

bool IgnoreFollower::set_rules(Loaded loaded) {
  const std::string key = rules_in_force_key(context_.options.id);
  if (context_.index.meta(key).value_or("") != loaded.texts.own)
    context_.index.put_meta(key, loaded.texts.own);
  const bool is_new = loaded.rules.text() != exclusions_.file_rules().text();
  in_force_ = std::move(loaded.texts);
  exclusions_.set_file_rules(std::move(loaded.rules));
  return is_new;
}

}  // namespace syncline
