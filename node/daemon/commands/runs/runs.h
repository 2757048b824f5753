#pragma once
#include "node/daemon/commands/runs/command_context.h"

namespace syncline {

// A long command. Its client repeats the request with the run's ID, and gets the progress until
// there is a result. The run goes on when its client has gone, unless it awaits that client.
class CommandRun : protected CommandContext {
 public:
  virtual ~CommandRun() = default;

  // A command may hide these three. If it is exclusive, a new request joins the run that is going
  // on. take() sees each further request of the run, and may refuse it.
  static constexpr bool kIsExclusive = false;
  Status take(const auto& /*request*/) { return {}; }
  static std::optional<Clock::duration> timeout_of(const auto& request) {
    return std::chrono::milliseconds(request.timeout_ms);
  }

 protected:
  explicit CommandRun(const CommandContext& context) : CommandContext(context) {}

  virtual AsyncReply carry_out() = 0;
  // For a client that asks about a result which was sent before. It must change no file.
  virtual AsyncReply check_again(Result<ControlReply> result) { co_return result; }
  virtual ControlReply progress() = 0;
  // True if a client should get the progress at once.
  virtual bool has_news() const { return false; }

  // True if a client is waiting, or has got a reply within that time.
  bool is_watched(Clock::duration within) const;
  // Waits for something that only a client brings about. False if the run has expired meanwhile.
  Async<bool> await_client(std::function<bool()> is_met);

  std::uint64_t id_ = 0;

 private:
  friend class Runs;

  Result<ControlReply> result_ = unknown_run();
  bool is_running_ = true, was_result_sent_ = false;
  bool awaits_client_ = false, has_expired_ = false;
  std::size_t clients_ = 0;  // that wait for a reply
  Clock::time_point replied_ = Clock::now();
};

// The table of all runs. One that awaits a client, as each does once it has a result, expires after
// an hour, or when its place is needed. Loop thread.
class Runs : CommandContext {
 public:
  explicit Runs(const CommandContext& context) : CommandContext(context) {}

  // Starts a `Run` with the request and the `parts`, or finds the one that the request names.
  // Returns its result, or its progress at the request's timeout.
  template <class Run, class Request, class... Parts>
  AsyncReply ask(const Request& request, Parts&... parts) {
    for (const auto& [id, each] : runs_) {
      const auto run = std::dynamic_pointer_cast<Run>(each);
      if (!run || each->has_expired_) continue;
      const bool is_rival = request.run == 0 && Run::kIsExclusive && each->is_running_;
      if (request.run == id || (is_rival && !each->awaits_client_))
        return follow(each, run->take(request), Run::timeout_of(request));
      each->has_expired_ = is_rival && each->clients_ == 0;
    }
    bool may_start = request.run == 0;
    if constexpr (requires { request.check; }) may_start |= request.check;
    const CommandContext& context = *this;
    const auto run = std::make_shared<Run>(context, request, parts...);
    return follow(run, may_start ? start(run) : unknown_run(), Run::timeout_of(request));
  }

 private:
  Status start(const std::shared_ptr<CommandRun>& run);
  Async<bool> drive(std::shared_ptr<CommandRun> run);
  AsyncReply follow(std::shared_ptr<CommandRun> run, Status admitted,
                    std::optional<Clock::duration> timeout);

  std::map<std::uint64_t, std::shared_ptr<CommandRun>> runs_;
  std::uint64_t last_id_ = 0;
};

}  // namespace syncline
