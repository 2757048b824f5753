#include "node/replica/tree/cluster_rules.h"

#include "protocol/rule.h"

namespace syncline::core {

constexpr std::uint64_t kClusterRulesRetryMs = 1'000;
// A member also denies having a file that it has just overwritten, so one round proves nothing.
constexpr unsigned kClusterRulesFailures = 7;

ClusterRules::ClusterRules(FolderScope& folder, Fetcher& fetcher)
    : folder_(folder),
      fetcher_(fetcher),
      stored_(StoredClusterRules::load(folder.index, folder.id).sources) {}

// A superseded file stays so if a deploy removes it and writes it again. The deletion of the
// cluster's file replaces nothing, because it may be a slip, and the own rules may guard secrets.
IgnoreSources ClusterRules::sources_for(const PathEntry& entry) const {
  if (!entry.behind() && is_on_disk(entry)) return {};
  IgnoreSources sources{.cluster = hash_of_missing_rules(entry)};
  if (!folder_.policy.send_only() || RULE(deletion_replaces_no_rules, has_tombstone(entry)))
    return sources;
  const Hash128 own = source_of_rules(disk_state(entry).content);
  const bool is_replaced = shows_version(entry) && entry.live->context.covers(entry.disk->dot) &&
                           own != source_of_rules(entry.live->content);
  sources.superseded = RULE(replaced_rules_do_not_count, is_replaced) ? own : stored_.superseded;
  if (sources.superseded == source_of_rules(entry.live.value_or(Record{}).content))
    sources.superseded = {};
  return sources;
}

void ClusterRules::tick() {
  const std::string path(kIgnoreFile);
  folder_.awaits_cluster_rules = true;
  if (folder_.stopped() ||
      (!folder_.policy.send_only() && stored_ == IgnoreSources{} && folder_.obeys_own_rules()))
    return;
  const PathEntry entry = folder_.get(path);
  // After a change of the folder's mode, the stored rules apply until the file has arrived.
  if (entry.pending() || (!folder_.policy.send_only() && entry.behind())) return;
  const IgnoreSources sources = sources_for(entry);
  if (std::exchange(wanted_, sources) != sources) attempts_ = {};
  if (wanted_.cluster.is_zero() && stored_ != wanted_) store({}, "");
  const bool is_stored = stored_ == wanted_;
  const bool is_obeyed = is_stored && is_in_effect();
  folder_.awaits_cluster_rules = !(is_obeyed && folder_.policy.rules) && !attempts_.is_denied;
  if (is_obeyed || folder_.now_ms() < attempts_.retry_ms) return;
  attempts_.retry_ms = folder_.now_ms() + (attempts_.problem ? kMaxRetryMs : kClusterRulesRetryMs);
  if (!is_stored) return fetch(*entry.live);
  // Each read of the ignore file makes IgnoreFollower load the rules, as does opening the folder.
  // The read also finds out if the file has bit rot.
  folder_.table.mark(path);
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
  if (file.hash != wanted_.cluster) return fetcher_.drop_staged(file.hash);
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
    store(hash, BytesView(bytes).substr(0, limits::ignore_file_bytes + 1));
  };
  folder_.jobs.start<Result<Staged>>(content_strand(file.hash), Priority::ordinary,
                                     StageBytesJob{file.hash, file.size, *result.bytes}, on_staged);
}

// Takes as much of a long file as read_ignore_file() does.
void ClusterRules::read_staged(const Content& file) {
  const auto on_read = [this, hash = file.hash](const Result<SharedBytes>& bytes) {
    fetcher_.drop_staged(hash);
    if (!bytes) return on_failure(bytes.error().message, problem_kind_of(bytes.error()));
    store(hash, *bytes);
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

void ClusterRules::store(const Hash128& hash, BytesView text) {
  if (hash != wanted_.cluster) return;
  stored_ = wanted_;
  attempts_ = {};
  folder_.env.save(StoredClusterRules::text_key(folder_.id), Bytes(text));
  folder_.env.save(StoredClusterRules::hashes_key(folder_.id),
                   Bytes(stored_.cluster.view()).append(stored_.superseded.view()));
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

bool ClusterRules::is_in_effect() const {
  const auto& rules = folder_.policy.rules;
  if (!rules || folder_.problems.has_problem(std::string(kIgnoreFile))) return true;
  return folder_.obeys_own_rules() && rules->sources.cluster == stored_.cluster &&
         rules->sources.superseded == stored_.superseded;
}

}  // namespace syncline::core
