#pragma once
#include "cli/options.h"

namespace CLI {
class App;
}

// Private to cli/options*.cpp: history, restore, undelete, rewind, approve and reject.
namespace syncline {

class HistoryOptions {
 public:
  // Declares the commands. This object and `json` must outlive the parsing.
  void add_to(CLI::App& app, bool& json);
  // Call after parsing. Returns whether one of these commands was given, and then sets `out.what`.
  bool take(Command& out) const;

 private:
  CLI::App *list_{}, *purge_{}, *restore_{}, *deleted_{}, *undelete_{}, *rewind_{}, *approve_{},
      *reject_{};
  RewindRequest request_;
  bool yes_ = false;
};

}  // namespace syncline
