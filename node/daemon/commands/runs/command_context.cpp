#include "node/daemon/commands/runs/command_context.h"

namespace syncline {

std::unexpected<Error> unknown_run() {
  return fail(Error::Code::io, "Syncline no longer knows this request; run the command again");
}

bool CommandContext::has_history(FolderId folder) const {
  return driver_.replica().history_summary(folder).since_ms.has_value();
}

std::string CommandContext::name_of(const ActorId& actor) const {
  return members_.name_of(driver_.replica().node_of(actor));
}

bool CommandContext::is_linked(const NodeId& peer) const {
  return std::ranges::any_of(driver_.replica().peers(), [&](const PeerView& view) {
    return view.node == peer && view.linked;
  });
}

std::vector<std::string> CommandContext::absent_servers() const {
  std::vector<NodeId> absent = members_.peers();
  std::erase_if(absent, [this](const NodeId& peer) { return is_linked(peer); });
  return members_.names_of(absent);
}

WaitGroup CommandContext::new_waits() const {
  return {driver_.replica(), [&driver = driver_] { driver.post(Tick{}); }};
}

Async<bool> CommandContext::commit() const {
  driver_.post(Tick{});
  co_return co_await called_back<bool>(
      [this](auto done) { driver_.defer([done] { done(true); }); });
}

Async<Result<HistoryView>> CommandContext::run_history(HistoryOrder order,
                                                       WatchHistory watch) const {
  const auto run = driver_.replica().start_history(std::move(order), current_time());
  if (!run) co_return std::unexpected(run.error());
  driver_.post(Tick{});
  const HistoryView* view = nullptr;
  co_await work_.until([&] {
    view = driver_.replica().history_state(*run);
    if (view && watch) watch(*run, *view);
    return !view || view->over;
  });
  if (!view) co_return unknown_run();
  if (view->error) co_return std::unexpected(*view->error);
  co_return *view;
}

}  // namespace syncline
