#pragma once
#include <CLI/CLI.hpp>
#include <map>
#include <set>

#include "cli/command.h"

namespace syncline {

// What the commands have declared. Private to this folder.
class Parser {
 public:
  CLI::App app{"Syncline keeps the upload folders of a web farm in sync.", "syncline"};
  Context context;
  std::map<const CLI::App*, Command::Run> runs;
  std::set<const CLI::App*> without_home;
  std::vector<const CLI::Option*> secrets;
  std::vector<std::shared_ptr<void>> values;
};

}  // namespace syncline
