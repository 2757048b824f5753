#include "cli/commands.h"
#include "cli/options.h"
#include "storage/win32/process.h"

int main(int argc, char** argv) {
  syncline::prepare_process(argc, argv);
  auto parsed = syncline::parse_command_line(argc, argv);
  if (const int* status = std::get_if<int>(&parsed)) return *status;
  return syncline::run_command(std::get<syncline::Command>(parsed));
}
