#include "node/daemon/monitoring/hooks.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>

#include "node/daemon/monitoring/hook_call.h"

namespace syncline {

Hooks::Hooks(const Home& home, Loop& loop, ReplicaDriver& driver, const Folders& folders,
             const EventLog& events)
    : home_(home), loop_(loop), driver_(driver), folders_(folders) {
  add(std::string(kUnnamedHook), home.config.hook, events);
  for (const auto& [name, config] : home.config.hooks) add(name, config, events);
}

void Hooks::add(const std::string& name, const HookConfig& config, const EventLog& events) {
  if (config.command.empty()) return;
  sections_.push_back({name, config});
  Section& section = sections_.back();
  for (const Hook::Lane lane : {Hook::Lane::alarms, Hook::Lane::files})
    section.lanes.emplace_back(lane, config, loop_, driver_, folders_, events, name,
                               home_.config.name);
  section.test_timeout = &loop_.alarm([&section] {
    section.has_timed_out = true;
    if (section.test_call) section.test_call->kill();
  });
}

// A hook that is removed and added again must begin with the present, so its cursors are dropped.
void Hooks::open() {
  std::set<std::string> used;
  for (Section& section : sections_) {
    for (Hook& lane : section.lanes) {
      lane.open();
      used.insert(lane.cursor_key());
    }
  }
  for (const char* prefix : {kFileCursorKey, kAlarmCursorKey}) {
    for (const auto& saved : driver_.index().metas(prefix))
      if (!used.contains(saved.first)) driver_.index().drop_meta(saved.first);
  }
}

void Hooks::poll() {
  for (Section& section : sections_)
    for (Hook& lane : section.lanes) lane.poll();
}

std::vector<std::string> Hooks::problems() const {
  std::vector<std::string> all;
  for (const Section& section : sections_) {
    for (const Hook& lane : section.lanes)
      if (!lane.problem().empty()) all.push_back(lane.problem());
  }
  return all;
}

void Hooks::test(const HookTestRequest& request, Tested done) {
  if (tested_) return done(fail(Error::Code::busy, "another test is still running; try again"));
  std::vector<Section*> chosen;
  std::vector<std::string> names;
  for (Section& section : sections_) {
    names.push_back(section.name);
    if (request.name.empty() || request.name == section.name) chosen.push_back(&section);
  }
  if (chosen.empty()) {
    const std::string has = names.empty()
                                ? std::string("no hook")
                                : fmt::format("no hook named {}, only: {}", printable(request.name),
                                              fmt::join(names, ", "));
    return done(fail(Error::Code::not_found,
                     "the running service has " + has +
                         "; after you have added one to config.toml, run: syncline restart"));
  }
  test_reply_.hooks.assign(chosen.size(), {});
  for (std::size_t i = 0; i < chosen.size(); ++i) start_test(*chosen[i], test_reply_.hooks[i]);
  tested_ = std::move(done);
  answer_if_tested();
}

void Hooks::start_test(Section& section, HookOutcome& outcome) {
  const HookConfig& config = section.config;
  outcome = {section.name, config.command.front(), config.user};
  for (const Hook& lane : section.lanes)
    if (outcome.problem.empty()) outcome.problem = lane.problem();
  const std::uint64_t seconds = std::min(config.timeout_seconds, limits::hook_test_seconds);
  const auto ended = [this, &section, &outcome, seconds](const Status& status, std::string errors) {
    if (!status)
      outcome.failure = section.has_timed_out ? fmt::format("it did not end within {} s", seconds)
                                              : status.error().message;
    outcome.errors = std::move(errors);
    section.test_call.reset();
    answer_if_tested();
  };
  const NodeEvent event{.time = {current_time().wall_ms},
                        .type = "test",
                        .server = home_.config.name,
                        .text = "this is a test, sent by `syncline hook test`"};
  auto call =
      ChildProcess::start(loop_, hook_call(config, event, home_.config.name, folders_), ended);
  if (!call) {
    outcome.failure = call.error().message;
    return;
  }
  section.test_call = std::move(*call);
  section.has_timed_out = false;
  section.test_timeout->set(Clock::now() + std::chrono::seconds(seconds));
}

void Hooks::answer_if_tested() {
  const auto is_running = [](const Section& section) { return section.test_call != nullptr; };
  if (std::ranges::none_of(sections_, is_running)) std::exchange(tested_, {})(test_reply_);
}

}  // namespace syncline
