#include <algorithm>

#include "cli/commands.h"
#include "cli/output.h"
#include "cli/process.h"
#include "cli/status/doctor/bug_report.h"
#include "cli/status/doctor/doctor.h"
#include "cli/system.h"
#include "protocol/folder_argument.h"

namespace syncline {
namespace {

// A report is written on bad days, so its exit status says only that it was written.
int run_doctor(const Context& context, RunDoctor doctor) {
  if (!doctor.folder.empty()) {
    if (const Status good = check_folder_argument(doctor.folder, user_is_privileged()); !good)
      return failed(good.error());
    doctor.folder = absolute_path(doctor.folder);
  }
  const auto diagnostics = examine(context, doctor);
  if (!diagnostics) return failed(diagnostics.error());
  if (doctor.report) return print(bug_report(context.home, *diagnostics)) ? kDone : kFailed;
  print(context.json ? diagnostics_json(*diagnostics) : render(*diagnostics));
  if (std::ranges::count(*diagnostics, Diagnostic::Grade::bad, &Diagnostic::grade) == 0)
    return kDone;
  return failed({Error::Code::refused, "some checks have failed; see the lines marked bad"});
}

}  // namespace

void add_doctor_command(Command above) {
  Command command =
      above.add("doctor", "check this server for common problems, and suggest how to fix them")
          .with_json();
  auto& options = command.values<RunDoctor>();
  command.option("FOLDER", options.folder, "check only this directory; works without the service");
  command.option("--user", options.user,
                 "the user that the site runs as (default: detected automatically)");
  command
      .flag("--report", options.report, "print the information for a bug report, without secrets")
      .excludes("--json");
  command.runs([&options](const Context& context) { return run_doctor(context, options); });
}

}  // namespace syncline
