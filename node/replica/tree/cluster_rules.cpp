#include "node/replica/tree/cluster_rules.h"

#include "node/replica/api/cluster_rules_text.h"
#include "node/replica/base/missing_rules.h"

namespace syncline::core {

constexpr std::uint64_t kClusterRulesRetryMs = 1'000;
// A member also denies having a file that it has just overwritten, so one round proves nothing.
constexpr unsigned kClusterRulesFailures = 7;

ClusterRules::ClusterRules(FolderScope& folder, Fetcher& fetcher)
    : folder_(folder), fetcher_(fetcher), text_(folder.env.load(cluster_rules_key(folder.id))) {
  const Bytes hash = folder.env.load(stored_rules_hash_key(folder.id));
  if (hash.size() == Hash128::size) stored_ = Hash128::from(hash);
}

void ClusterRules::tick() {
  if (!folder_.policy.send_only() && text_.empty()) return;
  const std::string path(kIgnoreFile);
  const PathEntry entry = folder_.get(path);
  // After a change of the folder's mode, the stored rules apply until the file has arrived.
  const bool is_coming = entry.pending() || (!folder_.policy.send_only() && entry.behind());
  if (is_coming || folder_.stopped()) return;
  const Hash128 hash = hash_of_missing_rules(entry);
  if (std::exchange(wanted_, hash) != hash) attempts_ = {};
  if (hash.is_zero() && stored_ != hash) store(hash, "");
  const bool is_stored = stored_ == hash;
  if (is_stored && (folder_.obeyed_rules == stored_ || is_in_effect())) {
    folder_.obeyed_rules = stored_;
    return;
  }
  folder_.obeyed_rules = attempts_.is_denied ? std::optional(hash) : std::nullopt;
  if (folder_.now_ms() < attempts_.retry_ms) return;
  attempts_.retry_ms = folder_.now_ms() + (attempts_.problem ? kMaxRetryMs : kClusterRulesRetryMs);
  if (!is_stored) return fetch(*entry.live);
  // Each read of the ignore file makes IgnoreFollower load the rules, as does opening the folder.
  if (folder_.policy.rules) folder_.table.mark(path);
}

void ClusterRules::fetch(const Record& version) {
  const Content& file = version.content;
  FetchRequest request{.path = version.path,
                       .hash = file.hash,
                       .size = file.size,
                       .version = version.dot,
                       .priority = Priority::ordinary};
  request.done = [this, file](const FetchResult& result) { on_fetched(file, result); };
  fetcher_.start(std::move(request));
}

void ClusterRules::on_fetched(const Content& file, const FetchResult& result) {
  fetcher_.forget_denials(file.hash);
  if (file.hash != wanted_) return fetcher_.drop_staged(file.hash);
  if (result.disk_error)
    return on_failure(result.disk_error->message, problem_kind_of(*result.disk_error));
  if (!result.ok) {
    on_failure("no reachable server has this file's content; waiting for one that does",
               ProblemKind::missing_content);
    // A server that is down may still send the file.
    attempts_.is_denied = attempts_.problem && (attempts_.is_denied || result.denied_by_all);
    return;
  }
  if (!result.bytes) return read_staged(file);
  // The job verifies the hash, for which the core has no key.
  const auto on_staged = [this, hash = file.hash,
                          bytes = *result.bytes](const Result<Staged>& staged) {
    fetcher_.drop_staged(hash);
    if (!staged) return on_failure(staged.error().message, problem_kind_of(staged.error()));
    store(hash, cluster_rules_text(IgnoreRules::parse(bytes)));
  };
  folder_.jobs.start<Result<Staged>>(content_strand(file.hash), Priority::ordinary,
                                     StageBytesJob{file.hash, file.size, *result.bytes}, on_staged);
}

// Takes as much of a long file as read_ignore_file() does.
void ClusterRules::read_staged(const Content& file) {
  const auto on_read = [this, hash = file.hash](const Result<SharedBytes>& bytes) {
    fetcher_.drop_staged(hash);
    if (!bytes) return on_failure(bytes.error().message, problem_kind_of(bytes.error()));
    store(hash, cluster_rules_text(IgnoreRules::parse(*bytes)));
  };
  const ReadJob job{
      .version = file.hash, .size = limits::ignore_file_bytes + 1, .from_staging = true};
  folder_.jobs.start<Result<SharedBytes>>(content_strand(file.hash), Priority::ordinary, job,
                                          on_read);
}

void ClusterRules::on_failure(std::string why, ProblemKind kind) {
  if (++attempts_.failures < kClusterRulesFailures) return;
  why = "the cluster's rules are not in effect in this send-only folder: " + why;
  if (attempts_.problem && attempts_.problem->text == why) return;
  const std::string path(kIgnoreFile);
  folder_.env.warn(path + ": " + why);
  attempts_.problem = ProblemView{folder_.id, path, std::move(why), folder_.env.now.wall_ms, kind};
}

void ClusterRules::store(const Hash128& hash, std::string text) {
  if (hash != wanted_) return;
  if (stored_.value_or(Hash128{}) != hash)
    folder_.env.save(stored_rules_hash_key(folder_.id), hash.is_zero() ? "" : hash.view());
  stored_ = hash;
  attempts_ = {};
  if (text == text_) return;
  text_ = std::move(text);
  folder_.obeyed_rules.reset();
  folder_.env.save(cluster_rules_key(folder_.id), text_);
}

void ClusterRules::append_to(std::vector<ProblemView>& views) const {
  const std::string path(kIgnoreFile);
  const PathEntry entry = folder_.get(path);
  if (!folder_.policy.lacks_cluster_rules(entry)) return;
  if (attempts_.problem) views.push_back(*attempts_.problem);
  if (entry.live->content.size <= limits::ignore_file_bytes) return;
  const std::string text = "the cluster's file is longer than " +
                           std::to_string(limits::ignore_file_bytes) +
                           " bytes: the rest is left out";
  views.push_back({folder_.id, path, text, folder_.env.now.wall_ms, ProblemKind::ignore_rules});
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
