#include "cli/command.h"

#include <fmt/format.h>

#include "cli/parse_time.h"
#include "cli/parser/parser.h"

namespace syncline {

Option Option::required() {
  option_->required();
  return *this;
}

Option Option::hidden() {
  option_->group("");
  return *this;
}

Option Option::secret() {
  parser_->secrets.push_back(option_);
  return *this;
}

Option Option::shows_default() {
  option_->capture_default_str();
  return *this;
}

Option Option::value_name(const char* name) {
  option_->type_name(name);
  return *this;
}

Option Option::check(Check check, const char* value_name) {
  option_->check(std::move(check), value_name);
  return *this;
}

Option Option::one_of(std::vector<std::string> choices) {
  option_->check(CLI::IsMember(std::move(choices)));
  return *this;
}

Option Option::between(std::uint32_t least, std::uint32_t most) {
  option_->check(CLI::Range(least, most).description(""));  // or it would become the value's name
  return *this;
}

Option Option::excludes(Option other) {
  option_->excludes(other.option_);
  return *this;
}

Option Option::excludes(const char* name) {
  option_->excludes(name);
  return *this;
}

Option Option::needs(Option other) {
  option_->needs(other.option_);
  return *this;
}

bool Option::was_given() const { return option_->count() > 0; }

// With fallthrough, --home may come before or after the command.
Command Command::add(const std::string& name, const std::string& help) {
  return {*parser_, *app_->add_subcommand(name, help)->fallthrough()};
}

Command Command::add_group(const char* name, const char* help) {
  const Command group = add(name, help);
  group.app_->require_subcommand(1);
  return group;
}

Command Command::with_json() {
  flag("--json", parser_->context.json, "print the result as JSON");
  return *this;
}

Command Command::hidden() {
  app_->group("");
  return *this;
}

Command Command::without_home() {
  parser_->without_home.insert(app_);
  return *this;
}

Option Command::flag(const char* name, bool& value, const char* help) {
  return {*parser_, *app_->add_flag(name, value, help)};
}

Option Command::option(const char* name, std::string& value, const char* help) {
  return {*parser_, *app_->add_option(name, value, help)};
}

Option Command::option(const char* name, std::uint16_t& value, const char* help) {
  return {*parser_, *app_->add_option(name, value, help)->type_name("PORT")};
}

Option Command::option(const char* name, std::uint32_t& value, const char* help) {
  return {*parser_, *app_->add_option(name, value, help)};
}

Option Command::repeated(const char* name, std::vector<std::string>& values, const char* help) {
  return {*parser_, *app_->add_option(name, values, help)->expected(1)->take_all()};
}

Option Command::arguments(const char* name, std::vector<std::string>& values, const char* help) {
  // If CLI11 allows "extra" words, it splits one like [a,b] as a list, and drops the brackets of
  // the pattern [Tt]emp[0-9]. So the option is told to expect more words than it can ever get.
  constexpr int kEndless = 1 << 24;
  CLI::Option* option = app_->add_option(name, values, help)->take_all();
  return {*parser_, *option->expected(kEndless, 2 * kEndless)->allow_extra_args(false)};
}

Option Command::time(const char* name, WallTime& value, TimeUse use) {
  const auto take = [name, &value, use](const std::string& text) {
    if (is_period(text))
      throw CLI::ValidationError(
          name, text + " looks like a period; give one time, and write a zone as UTC or -0500");
    const auto parsed = parse_time(text, use);
    if (!parsed) throw CLI::ValidationError(name, text + " is not a time like " + kTimeForms);
    value = *parsed;
  };
  const std::string help = fmt::format("a local time, such as {}", kTimeForms);
  return {*parser_, *app_->add_option_function<std::string>(name, take, help)->type_name("TIME")};
}

Option Command::duration(const char* name, std::uint64_t& ms, const char* usual,
                         std::uint64_t most_ms, const char* help) {
  ms = parse_duration_ms(usual).value_or(0);
  const auto take = [&ms](const std::string& text) { ms = parse_duration_ms(text).value_or(0); };
  const auto check = [most_ms](const std::string& text) -> std::string {
    const auto given = parse_duration_ms(text);
    if (given && *given > 0 && *given <= most_ms) return "";
    return fmt::format("{} is too long, or not a duration like 500ms, 5s, 1h30m or \"5 minutes\"",
                       printable(text));
  };
  CLI::Option* option = app_->add_option_function<std::string>(name, take, help);
  return Option(*parser_, *option->default_str(usual)).check(check, "TIME");
}

void Command::runs(Run run) { parser_->runs[app_] = std::move(run); }

void Command::keep(std::shared_ptr<void> values) { parser_->values.push_back(std::move(values)); }

}  // namespace syncline
