#include "node/daemon/folders/unset_owners.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/codec.h"
#include "protocol/limits.h"
#include "protocol/text/text.h"

namespace syncline {

constexpr std::size_t kMaxOwnerships = 4096;    // of one folder
constexpr std::chrono::seconds kOwnerCheck{1};  // nothing announces a new user
constexpr int kSurveyPauseFactor = 20;          // surveys take at most 5 % of one core
// The second is for the other roles than the owner.
constexpr std::string_view kUnsetPrefix = "unset owner/", kUnsetAccessPrefix = "unset access/";

// The value repeats the key's parts, so that open() need not parse a name.
static std::pair<std::string, Bytes> stored_form(FolderId folder, const Ownership& ownership) {
  Writer w;
  w.u32(folder), w.u32(ownership.id), w.bytes(ownership.name);
  if (ownership.role == Ownership::Role::owner)
    return {fmt::format("{}{}/{}/{}", kUnsetPrefix, folder, ownership.id, ownership.name),
            w.take()};
  const auto role = static_cast<std::uint8_t>(ownership.role);
  w.u8(role), w.u8(ownership.is_narrowed), w.u64(ownership.acls);
  return {fmt::format("{}{}/{}/{}/{:d}/{}/{}", kUnsetAccessPrefix, folder, ownership.id, role,
                      ownership.is_narrowed, ownership.acls, ownership.name),
          w.take()};
}

UnsetOwners::UnsetOwners(WorkScheduler& scheduler, ReplicaDriver& driver, const Folders& folders)
    : scheduler_(scheduler),
      driver_(driver),
      folders_(folders),
      timer_(scheduler.add_timer([this] { check(); })) {}

void UnsetOwners::open() {
  for (const std::string_view prefix : {kUnsetPrefix, kUnsetAccessPrefix}) {
    for (const auto& [key, value] : driver_.index().metas(prefix)) {
      Reader r(value);
      const FolderId folder = r.u32();
      const std::uint32_t id = r.u32();
      Ownership ownership{std::string(r.bytes(limits::name_bytes)), id};
      if (prefix == kUnsetAccessPrefix) {
        ownership.role = static_cast<Ownership::Role>(r.u8());
        ownership.is_narrowed = r.u8() != 0;
        ownership.acls = r.u64();
      }
      if (r.ok()) states_[folder].unset[ownership] = {};
    }
  }
  driver_.index().add_listener(*this);
  schedule();
}

static bool same_rights(const PathEntry& a, const PathEntry& b) {
  if (!a.disk || !b.disk) return !a.disk && !b.disk;
  return a.held == b.held && a.disk->state.local == b.disk->state.local &&
         a.disk->state.content.metadata == b.disk->state.content.metadata &&
         (a.disk->dot.seq == 0) == (b.disk->dot.seq == 0);
}

void UnsetOwners::on_entry(FolderId folder, std::string_view, const PathEntry& was,
                           const PathEntry& is) {
  if (folder == kClusterFolder || same_rights(was, is)) return;
  State& state = states_[folder];
  const auto may_be_reported = [&](const PathEntry& entry) {
    return std::ranges::any_of(ownerships_of(entry), [&](const Ownership& ownership) {
      // A running check may find that the pair is unset, and its survey may have missed this entry.
      return (running_ > 0 || state.unset.contains(ownership)) && may_shut_out(ownership, entry);
    });
  };
  if (!state.stale && (running_ > 0 || !state.unset.empty()))
    state.stale = may_be_reported(was) || may_be_reported(is);
  for (const Ownership& ownership : ownerships_of(is)) {
    if (state.seen.size() >= kMaxOwnerships || !state.seen.insert(ownership).second) continue;
    state.fresh.insert(ownership);
    schedule();
  }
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
// for another reason, such as an earlier setting. So such a fresh pair does not count. But only an
// unknown group narrows a mode, so that group has just become known.
static Remedies judge_owners(const Remedies& unset, const std::set<Ownership>& fresh,
                             const DiskTraits& traits) {
  Remedies out;
  std::set<Ownership> all = fresh;
  for (const auto& [ownership, remedy] : unset) all.insert(ownership);
  for (const Ownership& ownership : all) {
    const auto remedy = find_remedy(ownership, traits);
    const bool known = unset.contains(ownership) || ownership.is_narrowed;
    if (!remedy && (known || ownership.role != Ownership::Role::owner))
      out[ownership] = {Remedy::Kind::needs_account};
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
      out.survey = survey_owners(IndexReader(kv), folder, out.unset, traits, cursor);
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
  const std::vector<Ownership> all = ownerships_of(entry);
  if (state == states_.end() || all.empty() || !state->second.unset.contains(all.front()))
    return std::nullopt;
  return all.front().name;
}

static std::string and_more(const OwnerSurvey::Entries& entries) {
  return entries.count > 1 ? fmt::format(" and {} more", entries.count - 1) : "";
}

static std::string closed_directories_text(const OwnerSurvey& survey) {
  const std::string user = printable(survey.closed.first_ownership.name);
  const std::string reason =
      survey.in_use.at(survey.closed.first_ownership).kind == Remedy::Kind::needs_root
          ? fmt::format("Syncline cannot set owners here; run it as root, or as {}", user)
          : "that user does not exist on this server; create it";
  return fmt::format("{} cannot write to this directory{}: {}", user, and_more(survey.closed),
                     reason);
}

static std::string withheld_access_text(const OwnerSurvey& survey) {
  const Ownership& unknown = survey.withheld.first_ownership;
  return fmt::format(
      "the {0} {1} lacks its rights to this path{2}, because that {0} is unknown on this server; "
      "create it or check your directory service, and Syncline then repairs the permissions",
      unknown.is_group() ? "group" : "user", printable(unknown.name), and_more(survey.withheld));
}

std::vector<UnsetOwners::Problem> UnsetOwners::problems(FolderId folder) const {
  const auto state = states_.find(folder);
  if (state == states_.end()) return {};
  const OwnerSurvey& survey = state->second.survey;
  std::vector<Problem> all;
  if (survey.closed.count > 0)
    all.push_back({survey.closed.first_path, closed_directories_text(survey)});
  if (survey.withheld.count > 0)
    all.push_back({survey.withheld.first_path, withheld_access_text(survey)});
  return all;
}

}  // namespace syncline
