#include "node/replica/observer/intent_log.h"

#include <charconv>

#include "node/replica/base/tasks.h"
#include "protocol/limits.h"
#include "protocol/rule.h"

namespace syncline::core {

constexpr const char *kApplyPrefix = "apply/", *kRenamePrefix = "rename/";
// Enough slots for all changes that this run can have in progress, and for all that a crash of the
// previous run has left.
constexpr unsigned kApplySlots = 2 * Budget::kMaxTasks;

IntentLog::IntentLog(Env& env) : env_(env) {
  const auto is_ours = [&](FolderId folder) { return env.options.folders.contains(folder); };
  const auto applies = load(kApplyPrefix);
  for (unsigned slot = 0; slot < kApplySlots; ++slot) {
    if (!applies.contains(slot)) free_apply_slots_.push_back(slot);
  }
  for (const auto& [slot, saved] : applies) {
    Reader in(saved);
    const Record target = read_record(in);
    if (in.done() && is_ours(target.folder))
      interrupted_[target.folder].applies.emplace(target.path, Apply{target, slot});
    else
      end_apply(slot);
  }
  for (const auto& [slot, saved] : load(kRenamePrefix)) {
    Reader in(saved);
    const auto folder = static_cast<FolderId>(in.varint());
    Rename rename{Bytes(in.bytes(limits::path_bytes)), Bytes(in.bytes(limits::path_bytes)), slot};
    used_rename_slots_.insert(slot);
    // The node was killed while it renamed a directory. CrashRecovery needs both names, to
    // recognise the moved files instead of publishing them as new.
    if (RULE(crashed_rename_is_remembered, in.done() && is_ours(folder)))
      interrupted_[folder].renames.push_back(std::move(rename));
    else
      end_rename(slot);
  }
}

std::map<unsigned, Bytes> IntentLog::load(std::string_view prefix) const {
  std::map<unsigned, Bytes> used;
  for (auto& [name, saved] : env_.index.metas(prefix)) {
    unsigned slot = 0;
    std::from_chars(name.data() + prefix.size(), name.data() + name.size(), slot);
    if (!saved.empty()) used.emplace(slot, std::move(saved));
  }
  return used;
}

std::optional<unsigned> IntentLog::begin_apply(const Record& target) {
  if (free_apply_slots_.empty()) return std::nullopt;
  const unsigned slot = free_apply_slots_.back();
  free_apply_slots_.pop_back();
  Writer out;
  out.reserve(sizeof target + target.path.size());
  write(out, target);
  env_.save(kApplyPrefix + std::to_string(slot), out.data());
  return slot;
}

void IntentLog::end_apply(unsigned slot) {
  env_.save(kApplyPrefix + std::to_string(slot), "");
  free_apply_slots_.push_back(slot);
}

unsigned IntentLog::begin_rename(FolderId folder, const std::string& from, const std::string& to) {
  unsigned slot = 0;
  while (!used_rename_slots_.insert(slot).second) ++slot;
  Writer out;
  out.varint(folder), out.bytes(from), out.bytes(to);
  env_.save(kRenamePrefix + std::to_string(slot), out.data());
  return slot;
}

void IntentLog::end_rename(unsigned slot) {
  env_.save(kRenamePrefix + std::to_string(slot), "");
  used_rename_slots_.erase(slot);
}

void IntentLog::check_invariants(InvariantReport& report, Slots held) const {
  const InvariantCheck expect(report, "IntentLog");
  for (const auto& [folder, interrupted] : interrupted_) {
    held.applies += interrupted.applies.size();
    held.renames += interrupted.renames.size();
  }
  expect(free_apply_slots_.size() + held.applies == kApplySlots,
         "each slot for an apply is either free or held");
  expect(used_rename_slots_.size() == held.renames, "each used slot for a rename is held");
}

}  // namespace syncline::core
