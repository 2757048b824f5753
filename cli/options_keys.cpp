#include "cli/options_keys.h"

#include <CLI/CLI.hpp>

#include "protocol/member.h"

namespace syncline {

void add_key_commands(CLI::App& app, std::optional<decltype(Command::what)>& chosen, bool& json) {
  auto* key =
      app.add_subcommand("key", "keys with which servers join alone: new, issue, list, revoke");
  key->fallthrough()->require_subcommand(1);
  const auto add = [&](const char* name, const char* help) {
    auto* command = key->add_subcommand(name, help);
    command->fallthrough()->add_flag("--json", json, "print JSON");
    return command;
  };
  const auto make = std::make_shared<NewKey>();
  add("new", "print the key of a new cluster, for SYNCLINE_KEY_FILE; needs no node")
      ->callback([&chosen, make] { chosen = *make; })
      ->add_option("--name", make->folder, "the name of the cluster's folder")
      ->check([](const std::string& name) {
        return std::string(valid_folder_name(name) ? "" : "is not a valid folder name");
      })
      ->capture_default_str();
  add("issue", "print a further key of this cluster")->callback([&chosen] {
    chosen = Ask(KeyIssueRequest{});
  });
  add("list", "list the keys and the open invitations")->callback([&chosen] {
    chosen = Ask(KeysRequest{});
  });
  const auto revoke = std::make_shared<KeyRevokeRequest>();
  add("revoke", "let a key or an invitation admit nobody any more; its members stay")
      ->callback([&chosen, revoke] { chosen = Ask(*revoke); })
      ->add_option("ID", revoke->id, "as listed; a unique prefix is enough")
      ->required();
}

}  // namespace syncline
