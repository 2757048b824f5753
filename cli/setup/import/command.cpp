#include <algorithm>
#include <utility>

#include "cli/commands.h"
#include "cli/output.h"
#include "cli/setup/import/client_files.h"
#include "cli/setup/import/import.h"

namespace syncline {
namespace {

struct ImportRsync {
  std::string file;  // - is standard input; empty for none
  std::vector<std::string> clients;
};

int run_import(const Context& context, ImportRsync import) {
  if (import.file.empty() && import.clients.empty())
    return usage_error("FILE or --client is required");
  if (std::ranges::count(import.clients, "-") + (import.file == "-") > 1)
    return usage_error("standard input can be read only once, so give - only once");
  if (is_in_cron_directory(import.file)) import.clients.push_back(std::exchange(import.file, ""));
  const auto text = import.file.empty() ? Result<std::string>("") : read_import_file(import.file);
  if (!text) return failed(text.error());
  const auto clients = client_lines(import.clients);
  if (!clients) return failed(clients.error());
  const ImportResult result = import_rsync(*text, import_file_name(import.file), *clients);
  print(context.json ? import_json(result) + "\n" : render(result));
  if (result.ambiguities.empty()) return kDone;
  return failed({Error::Code::unsupported,
                 "no commands were generated, because they might sync different files than the job "
                 "does; see the section \"Not understood\""});
}

}  // namespace

void add_import_command(Command above) {
  Command command =
      above.add("import", "translate an rsyncd.conf and rsync jobs into Syncline commands");
  auto& options = command.values<ImportRsync>();
  command.option("FILE", options.file, "your rsyncd.conf, if you have one; - reads standard input");
  command.repeated(
      "--client", options.clients,
      "a quoted rsync command, a crontab or -, or a .bat or .cmd file; may be repeated");
  command.with_json();
  command.runs([&options](const Context& context) { return run_import(context, options); });
}

}  // namespace syncline
