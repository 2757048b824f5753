#include "node/daemon/first_start.h"

#include <spdlog/spdlog.h>

#include "node/home/home_setup.h"
#include "node/loop/loop.h"

namespace syncline {

constexpr std::chrono::seconds kRetrySetup{1};

static Result<Config> config_of_variables() {
  Config defaults;
  defaults.folders["first"];
  return with_environment(defaults, "first");
}

bool is_first_try(const Home& home) {
  const auto config = config_of_variables();
  return config && !config->key_file.empty() && !config->folders.at("first").path.empty() &&
         home.members.size() == 1 && home.folders.size() == 1 && !home.founder;
}

Result<bool> await_home(const std::string& path) {
  if (has_home(path)) return true;
  const auto config = config_of_variables();
  if (!config) return std::unexpected(config.error());
  if (config->key_file.empty()) return true;  // load_home() says what to do
  const SetupOptions options{path, config->folders.at("first").path, "", "", ""};
  if (options.folder.empty())
    return fail(Error::Code::invalid, "SYNCLINE_FOLDER is not set: name the folder to sync");

  Loop loop;
  std::string said;
  Loop::Alarm* attempt = &loop.alarm([&] {
    const Status made = read_key_file(config->key_file).and_then([&](const Token& key) {
      return make_keyed_home(key, options);
    });
    if (made)
      spdlog::info("created the state directory {} from the key in {}", path, config->key_file);
    if (has_home(path)) return loop.stop();
    if (!made && std::exchange(said, made.error().message) != made.error().message)
      spdlog::error("{}; trying again", said);
    attempt->set(Clock::now() + kRetrySetup);
  });
  bool told_to_stop = false;
  loop.on_stop_signal([&](Loop::StopSignal) {
    told_to_stop = true;
    loop.stop();
  });
  attempt->set(Clock::now());
  loop.run();
  return !told_to_stop;
}

}  // namespace syncline
