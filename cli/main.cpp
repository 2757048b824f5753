#include "cli/parser/command_line.h"
#include "storage/win32/process.h"

int main(int argc, char** argv) {
  syncline::prepare_process(argc, argv);
  return syncline::run_command_line(argc, argv);
}
