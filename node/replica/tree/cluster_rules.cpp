#include "node/replica/tree/cluster_rules.h"

#include "node/replica/api/cluster_rules_text.h"
#include "node/replica/base/missing_rules.h"

namespace syncline::core {

constexpr std::uint64_t kClusterRulesRetryMs = 1'000;
// A member also denies having a file that it has just overwritten, so one round proves nothing.
constexpr unsigned kClusterRulesDenials = 10;

ClusterRules::ClusterRules(FolderScope& folder, Fetcher& fetcher)
    : folder_(folder), fetcher_(fetcher), text_(folder.env.load(cluster_rules_key(folder.id))) {}

void ClusterRules::tick() {
  if (!folder_.policy.send_only() && text_.empty()) return;
  const std::string path(kIgnoreFile);
  const PathEntry entry = folder_.get(path);
  // After a change of the folder's mode, the stored rules apply until the file has arrived.
  const bool is_coming = entry.pending() || (!folder_.policy.send_only() && entry.behind());
  if (is_coming || folder_.stopped()) return;
  const Hash128 hash = hash_of_missing_rules(entry);
  if (std::exchange(wanted_, hash) != hash) retry_ms_ = 0;
  if (hash.is_zero() && stored_ != hash) store(hash, "");
  const bool is_stored = stored_ == hash;
  if (is_stored && (folder_.obeyed_rules == stored_ || is_in_effect())) {
    folder_.obeyed_rules = stored_;
    return;
  }
  folder_.obeyed_rules.reset();
  if (folder_.now_ms() < retry_ms_) return;
  retry_ms_ = folder_.now_ms() + kClusterRulesRetryMs;
  if (!is_stored) return fetch(*entry.live);
  // Each read of the ignore file makes IgnoreFollower load the rules, as does opening the folder.
  if (folder_.policy.rules) folder_.table.mark(path);
}

void ClusterRules::fetch(const Record& version) {
  const Content& file = version.content;
  if (file.size > limits::range_bytes) {
    folder_.env.warn("the cluster's .synclineignore is too long for a send-only folder to obey it");
    return store(file.hash, text_);
  }
  FetchRequest request{.path = version.path,
                       .hash = file.hash,
                       .size = file.size,
                       .version = version.dot,
                       .priority = Priority::ordinary,
                       .purpose = FetchPurpose::history};
  request.done = [this, file](const FetchResult& result) { on_fetched(file, result); };
  fetcher_.start(std::move(request));
}

void ClusterRules::on_fetched(const Content& file, const FetchResult& result) {
  if (!result.bytes) {
    if (fetcher_.denials(file.hash) < kClusterRulesDenials) return;
    fetcher_.forget_denials(file.hash);
    folder_.env.warn("no server has the cluster's .synclineignore any more");
    return store(file.hash, text_);
  }
  // The job verifies the hash, for which the core has no key.
  const auto on_staged = [this, hash = file.hash,
                          bytes = *result.bytes](const Result<Staged>& staged) {
    fetcher_.drop_staged(hash);
    if (staged) store(hash, cluster_rules_text(IgnoreRules::parse(bytes)));
  };
  folder_.jobs.start<Result<Staged>>(content_strand(file.hash), Priority::ordinary,
                                     StageBytesJob{file.hash, file.size, *result.bytes}, on_staged);
}

void ClusterRules::store(const Hash128& hash, std::string text) {
  if (hash != wanted_) return;
  stored_ = hash;
  retry_ms_ = 0;
  if (text == text_) return;
  text_ = std::move(text);
  folder_.env.save(cluster_rules_key(folder_.id), text_);
}

// Also true if nothing can be expected any more, because the folder's own file is at fault.
bool ClusterRules::is_in_effect() const {
  const auto& rules = folder_.policy.rules;
  if (!rules) return false;
  if (folder_.problems.has_problem(std::string(kIgnoreFile))) return true;
  const std::size_t bytes = rules->file_bytes();
  return bytes > limits::ignore_file_bytes ||
         RulesText(std::string_view(rules->text()).substr(0, bytes)).of_cluster == text_;
}

}  // namespace syncline::core
