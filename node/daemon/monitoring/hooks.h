#pragma once
#include <list>

#include "node/daemon/monitoring/hook.h"
#include "protocol/control/hook_test.h"

namespace syncline {

// Runs all hooks of config.toml, and carries out `syncline hook test`. Each hook has its own place
// in the events, so that a mail server that is down holds up no thumbnail. Loop thread.
class Hooks {
 public:
  using Tested = std::function<void(Result<HookTestReply>)>;

  Hooks(const Home& home, Loop& loop, ReplicaDriver& driver, const Folders& folders,
        const EventLog& events);

  void open();                                // call after EventLog::open()
  void poll();                                // call every turn
  std::vector<std::string> problems() const;  // for `status`
  // The test's calls run beside those for real events, and are not repeated.
  void test(const HookTestRequest& request, Tested done);

 private:
  // One section of config.toml, and its call for a test.
  struct Section {
    std::string name;
    const HookConfig& config;
    std::list<Hook> lanes{};
    Loop::Alarm* test_timeout = nullptr;
    std::unique_ptr<ChildProcess> test_call{};
    bool has_timed_out = false;
  };
  void add(const std::string& name, const HookConfig& config, const EventLog& events);
  void start_test(Section& section, HookOutcome& outcome);
  void answer_if_tested();

  const Home& home_;
  Loop& loop_;
  ReplicaDriver& driver_;
  const Folders& folders_;
  std::list<Section> sections_;  // those that have a command
  Tested tested_;                // set while a test runs
  HookTestReply test_reply_;
};

}  // namespace syncline
