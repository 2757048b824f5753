// What applications do with protected directories.
#include "tests/sim/application.h"
#include "tests/sim/protection.h"

namespace syncline::sim {

void Application::run_on_directory(const Step& step) {
  const bool makes = step.verb == Verb::protect || step.verb == Verb::enclose;
  if (makes == at(step.path).has_value() || !make_parents(step.path)) return;
  if (makes) {
    disk_.app_make_directory(step.path, step.verb == Verb::enclose ? 0700 : 0755);
    wrote(step.path, std::nullopt, at(step.path));
    note(Change::created, step.path, true);
    note(Change::arrived, step.path, true);
    write(step.path + '/' + step.to, "Require all denied\n");
  } else if (step.verb == Verb::erode) {
    for (const DirectoryItem& item : disk_.app_list(step.path)) {
      if (is_rule_name(item.name)) remove(step.path + '/' + item.name);
    }
  } else {
    remove(step.path);
    notices_ = {{Change::vanished, step.path, {}, true, true, {}}};
  }
}

}  // namespace syncline::sim
