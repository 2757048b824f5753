#pragma once
#include <cstdint>
#include <string>
#include <vector>

// What the commands share that bring files back or give them up. A dry run returns a *plan*. The
// client shows it, and *confirms* it by repeating the request with the plan's token. The reply to
// that is a *verdict*. The node makes every decision, and the clients only display.
namespace syncline {

// Something that the user should know before a confirmation. `code` is for programs, and is listed
// in CONTROL.md. `text` is one line for people.
struct PlanWarning {
  std::string code, text;
  bool operator==(const PlanWarning&) const = default;
};

// The code of the warning in a reply that has changed nothing, although the request had a token,
// because the plan is no longer the one that was shown. That reply is a dry run with the new plan.
inline constexpr const char* kPlanChanged = "plan_changed";
inline constexpr const char *kNoSpaceWarning = "no_space", *kRulesChangeWarning = "rules_change";
// About the protection of files: it is lost, an access rule comes back for it, or a rule stays.
inline constexpr const char *kLessProtectionWarning = "less_protection",
                            *kRuleReturnsWarning = "rule_returns",
                            *kRuleStaysWarning = "rule_stays";

// The value of `what` in a line of RewindReply::changes that counts as `restored`. Programs go by
// this value, so it is part of the control protocol, and not a message that may be reworded.
inline constexpr const char* kChangeRestored = "back";

struct Plan {
  static constexpr std::size_t kMaxTokenBytes = 128, kMaxWarnings = 64;
  static constexpr std::size_t kFewLines = 10;  // how many paths of a list a question shows
  // Opaque to clients. It stands for exactly the changes that were shown, and the node stores
  // nothing about it.
  std::string token{};
  bool asks = false;  // the user must confirm this plan, unless they have said --yes
  std::vector<PlanWarning> warnings{};
  bool operator==(const Plan&) const = default;
};

// A server that does not have the result, or would not get it now.
struct ServerState {
  std::string name;
  std::string state;   // for programs: one of the words in CONTROL.md, such as "down" or "paused"
  std::string reason;  // one line for people
  bool operator==(const ServerState&) const = default;
};

// Something that keeps a command from being complete.
struct Leftover {
  std::string server{};   // "" if it is about no single server
  std::string cause{};    // a whole clause, which names the server
  std::string remedy{};   // what to do; if there is a `command`, the words that lead up to it
  std::string command{};  // for a shell; "" if no command helps, as for a server that is down
  bool repeats = false;   // after the remedy, the user must run or check the first command again
  bool operator==(const Leftover&) const = default;
};

// A plan has one too, with what is certain to be left, but is never `complete`.
struct RecoveryVerdict {
  static constexpr std::size_t kMaxLines = 64;  // of `advice`, and of `left`
  bool complete = false;                        // `left` is empty
  std::vector<ServerState> servers{};
  std::vector<std::string> advice{};  // what else is worth doing, one line each
  std::vector<Leftover> left{};
  bool operator==(const RecoveryVerdict&) const = default;
};

// Returns each different remedy of the verdict as a line, with its command.
std::vector<std::string> remedies_of(const RecoveryVerdict& verdict);
// Returns one line with all causes, and then the remedies.
std::string left_text(const RecoveryVerdict& verdict);

}  // namespace syncline
