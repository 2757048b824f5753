#include "node/daemon/folders/unset_owners.h"

#include <fmt/format.h>

#include "protocol/codec.h"
#include "protocol/limits.h"
#include "protocol/text/text.h"

namespace syncline {

constexpr std::size_t kMaxOwnerships = 4096;    // of one folder
constexpr std::chrono::seconds kOwnerCheck{1};  // nothing announces a new user
constexpr int kSurveyPauseFactor = 20;          // surveys take at most 5 % of one core
constexpr std::string_view kUnsetPrefix = "unset owner/";

// The value repeats the key's parts, so that open() need not parse a name.
static std::pair<std::string, Bytes> stored_form(FolderId folder, const Ownership& ownership) {
  Writer w;
  w.u32(folder), w.u32(ownership.uid), w.bytes(ownership.user);
  return {fmt::format("{}{}/{}/{}", kUnsetPrefix, folder, ownership.uid, ownership.user), w.take()};
}

UnsetOwners::UnsetOwners(WorkScheduler& scheduler, ReplicaDriver& driver, const Folders& folders)
    : scheduler_(scheduler),
      driver_(driver),
      folders_(folders),
      timer_(scheduler.add_timer([this] { check(); })) {}

void UnsetOwners::open() {
  for (const auto& [key, value] : driver_.index().metas(kUnsetPrefix)) {
    Reader r(value);
    const FolderId folder = r.u32();
    const std::uint32_t uid = r.u32();
    const Ownership ownership{std::string(r.bytes(limits::name_bytes)), uid};
    if (r.ok()) states_[folder].unset[ownership] = {};
  }
  driver_.index().add_listener(*this);
  schedule();
}

static bool same_rights(const PathEntry& a, const PathEntry& b) {
  if (!a.disk || !b.disk) return !a.disk && !b.disk;
  return a.disk->state.local == b.disk->state.local &&
         a.disk->state.content.metadata == b.disk->state.content.metadata &&
         (a.disk->dot.seq == 0) == (b.disk->dot.seq == 0);
}

void UnsetOwners::on_entry(FolderId folder, std::string_view, const PathEntry& was,
                           const PathEntry& is) {
  if (folder == kClusterFolder || same_rights(was, is)) return;
  State& state = states_[folder];
  const auto may_be_unset_directory = [&](const PathEntry& entry) {
    if (!entry.disk || entry.disk->state.content.kind != Kind::directory) return false;
    const auto ownership = ownership_of(entry);
    // A running check may find that the pair is unset, and its survey may have missed this entry.
    return ownership && (running_ > 0 || state.unset.contains(*ownership));
  };
  if (running_ > 0 || !state.unset.empty())
    state.stale |= may_be_unset_directory(was) || may_be_unset_directory(is);
  const auto ownership = ownership_of(is);
  if (!ownership || state.seen.size() >= kMaxOwnerships || !state.seen.insert(*ownership).second)
    return;
  state.fresh.insert(*ownership);
  schedule();
}

// A fresh pair is judged at once. Pairs that stay unset are judged again after a pause.
void UnsetOwners::schedule() {
  if (running_ > 0) return;
  auto due = WorkScheduler::kNever;
  for (const auto& [id, state] : states_) {
    if (!state.fresh.empty() && folders_.slots()->get(id))
      due = scheduler_.now();
    else if (!state.fresh.empty() || !state.unset.empty())
      due = std::min(due, std::max(earliest_, scheduler_.now() + kOwnerCheck));
  }
  scheduler_.set_timer(timer_, due);
}

void UnsetOwners::check() {
  for (auto& [id, state] : states_) {
    if (!folders_.find(id)) {
      state.fresh.clear();
      store(id, {});
    }
    if (state.fresh.empty() && state.unset.empty()) continue;
    if (const auto open = folders_.slots()->get(id)) check(id, state, open->folder->traits());
  }
  schedule();
}

// Returns what is still unset. An entry that this node could have given its owner has the other one
// for another reason, such as an earlier setting. So such a fresh pair does not count.
static Remedies judge_owners(const Remedies& unset, const std::set<Ownership>& fresh,
                             const DiskTraits& traits) {
  Remedies out;
  std::set<Ownership> all = fresh;
  for (const auto& [ownership, remedy] : unset) all.insert(ownership);
  for (const Ownership& ownership : all) {
    const auto remedy = find_remedy(ownership, traits);
    const bool known = unset.contains(ownership);
    if (!remedy && known) out[ownership] = {Remedy::Kind::needs_user};
    if (remedy && *remedy && (known || (*remedy)->kind != Remedy::Kind::possible))
      out[ownership] = **remedy;
  }
  return out;
}

void UnsetOwners::check(FolderId folder, State& state, const DiskTraits& traits) {
  const auto work = [&kv = driver_.kv(), folder, traits, unset = state.unset, cursor = state.cursor,
                     fresh = std::exchange(state.fresh, {}),
                     stale = std::exchange(state.stale, false)] {
    Outcome out{judge_owners(unset, fresh, traits), std::nullopt};
    if (out.unset.empty())
      out.survey.emplace();
    else if (stale || out.unset != unset)
      out.survey = survey_owners(IndexReader(kv), folder, out.unset, cursor);
    return out;
  };
  ++running_;
  const auto done = [this, folder, began = scheduler_.now()](Outcome outcome) {
    --running_;
    earliest_ = scheduler_.now() + kSurveyPauseFactor * (scheduler_.now() - began);
    take(folder, std::move(outcome));
    schedule();
  };
  scheduler_.run("", Priority::bulk, work, done);
}

void UnsetOwners::take(FolderId folder, Outcome outcome) {
  State& state = states_[folder];
  if (outcome.survey) {
    OwnerSurvey& survey = *outcome.survey;
    std::size_t begun = 0;
    for (const std::string& path : survey.fixable)
      begun += driver_.replica().reapply_owner(folder, path, current_time());
    if (begun > 0) driver_.post(Tick{});
    const bool ended_early = survey.fixable.size() == OwnerSurvey::kMaxFixable;
    const bool was_whole = state.cursor.empty() && !ended_early;
    state.cursor = ended_early ? survey.fixable.back() : "";
    state.stale |= !was_whole || !survey.fixable.empty();
    if (was_whole) {
      // A pair without entries is forgotten, and is fresh again with its next entry.
      if (!state.stale) outcome.unset = survey.in_use;
      state.survey = std::move(survey);
    }
  }
  store(folder, std::move(outcome.unset));
}

void UnsetOwners::store(FolderId folder, Remedies unset) {
  State& state = states_[folder];
  if (unset == state.unset) return;
  for (const auto& [ownership, remedy] : state.unset) {
    if (unset.contains(ownership)) continue;
    driver_.index().drop_meta(stored_form(folder, ownership).first);
    state.seen.erase(ownership);
  }
  for (const auto& [ownership, remedy] : unset) {
    const auto [key, value] = stored_form(folder, ownership);
    driver_.index().put_meta(key, value);
  }
  state.unset = std::move(unset);
  driver_.post(Tick{});
}

std::optional<std::string> UnsetOwners::unset_user(FolderId folder, const PathEntry& entry) const {
  const auto state = states_.find(folder);
  const auto ownership = ownership_of(entry);
  if (state == states_.end() || !ownership || !state->second.unset.contains(*ownership))
    return std::nullopt;
  return ownership->user;
}

std::optional<UnsetOwners::Problem> UnsetOwners::closed_directories(FolderId folder) const {
  const auto state = states_.find(folder);
  if (state == states_.end() || state->second.survey.closed == 0) return std::nullopt;
  const OwnerSurvey& survey = state->second.survey;
  const std::string user = printable(survey.first_ownership.user);
  const std::string reason =
      survey.in_use.at(survey.first_ownership).kind == Remedy::Kind::needs_root
          ? fmt::format("Syncline cannot set owners here; run it as root, or as {}", user)
          : "that user does not exist on this server; create it";
  const std::string more = survey.closed > 1 ? fmt::format(" and {} more", survey.closed - 1) : "";
  return Problem{survey.first_closed,
                 fmt::format("{} cannot write to this directory{}: {}", user, more, reason)};
}

}  // namespace syncline
