#include "node/folder/ignore_follower.h"

#include <fmt/format.h>

#include "node/replica/api/cluster_rules_text.h"
#include "protocol/rule.h"
#include "protocol/text/decode.h"
#include "storage/folder/ignore_file.h"

namespace syncline {

namespace {
constexpr std::chrono::seconds kShortenedRulesWait{10};

Result<IgnoreRules> read_rules(FileSystem& fs, const std::string& folder_path,
                               const std::string& of_cluster) {
  return read_ignore_file(fs).transform([&](const std::string& own) {
    const std::string text = of_cluster.empty() ? own : decode_text(own) + of_cluster;
    IgnoreRules rules = IgnoreRules::parse(text, folder_path);
    if (rules.warnings().empty()) return rules;
    return IgnoreRules::parse(text, folder_path_for_rules(fs, folder_path));
  });
}

// Returns the rules that a send-only folder obeys after its own; see core::ClusterRules.
std::string stored_cluster_rules(const FolderContext& context) {
  return context.index.meta(cluster_rules_key(context.options.id)).value_or("");
}
}  // namespace

IgnoreFollower::IgnoreFollower(const FolderContext& context, Exclusions& exclusions,
                               std::function<void()> changed)
    : context_(context),
      exclusions_(exclusions),
      changed_(std::move(changed)),
      timer_(context.scheduler.add_timer([this] { read(true); })) {}

std::string IgnoreFollower::stored_name() const { return rules_in_force_key(context_.options.id); }

Status IgnoreFollower::open(FileSystem& fs) {
  const std::optional<std::string> last = context_.index.meta(stored_name());
  auto found = read_rules(fs, context_.options.path, stored_cluster_rules(context_));
  const bool is_unreadable = !found && found.error().code != Error::Code::busy &&
                             found.error().code != Error::Code::unsupported;
  if (is_unreadable && !last)
    return fail(found.error().code, fmt::format("{}: {}", kIgnoreFile, found.error().message));
  const bool is_current =
      accepts(found, last.value_or(""), false) || (found && found->text() == last);
  set_rules(is_current ? *std::move(found) : IgnoreRules::parse(last.value_or("")));
  return {};
}

void IgnoreFollower::read(bool has_waited) {
  const auto folder = context_.options.slot->get();
  if (!folder) return shortened_.reset();
  context_.scheduler.run(
      std::string(kIgnoreFile), Priority::ordinary,
      [folder, path = context_.options.path, of_cluster = stored_cluster_rules(context_)] {
        return read_rules(*folder->fs, path, of_cluster);
      },
      [this, has_waited](Result<IgnoreRules> found) {
        const std::string& last = exclusions_.file_rules().text();
        // FirstContact awaits new rules after the cluster's file has replaced a shorter one.
        const bool is_whole_again = is_waiting() && found && found->text() == last;
        const bool is_new = accepts(found, last, has_waited);
        if (is_new || is_whole_again) set_rules(*std::move(found));
        if (is_new) changed_();
      });
}

void IgnoreFollower::adopt(IgnoreRules rules) {
  shortened_.reset();
  problem_.clear();
  if (rules.text() == exclusions_.file_rules().text()) return;
  set_rules(std::move(rules));
  changed_();
}

bool IgnoreFollower::accepts(Result<IgnoreRules>& found, const std::string& last, bool has_waited) {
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
    found = IgnoreRules::parse(stored_cluster_rules(context_));
  }
  if (!found) {
    if (found.error().code != Error::Code::busy)
      problem_ = found.error().message + "; the previous rules stay in effect until it can be read";
    return wait();
  }
  if (!RulesText(found->text()).is_beginning_of(RulesText(last))) return true;
  if (found->text() == last) return false;
  // A send-only folder's own file has turned out to be the cluster's, so no rule goes.
  if (found->text() + cluster_rules_text(*found) == last) return true;
  // The file was cut short or removed, and has stayed so for the whole wait. So that was intended,
  // and not a program in the middle of rewriting it.
  if (RULE(shortened_rules_apply_after_wait, has_waited && waited_on == found->text())) return true;
  shortened_ = found->text();
  return waited_on == shortened_ ? false : wait();
}

void IgnoreFollower::set_rules(IgnoreRules rules) {
  if (context_.index.meta(stored_name()).value_or("") != rules.text())
    context_.index.put_meta(stored_name(), rules.text());
  exclusions_.set_file_rules(std::move(rules));
}

}  // namespace syncline
