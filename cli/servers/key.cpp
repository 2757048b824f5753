#include <fmt/format.h>
#include <sodium.h>

#include "cli/ask.h"
#include "cli/output.h"
#include "cli/system.h"
#include "cli/table.h"
#include "protocol/key.h"
#include "protocol/member.h"
#include "protocol/text/local_time.h"

namespace syncline {
namespace {

std::string render_keys(const KeysReply& reply) {
  if (reply.keys.empty()) return "no keys, and no open invitations\n";
  Table table({{"id", kLeft},
               {"kind", kLeft},
               {"state", kLeft},
               {"members", kRight},
               {"ends", kLeft},
               {"issued by", kLeft}});
  for (const KeyStatus& key : reply.keys)
    table.row({key.id, key.kind, key.state, human_count(key.admitted),
               key.expires.ms == 0 ? "never" : local_time(key.expires), key.issuer});
  return table.text();
}

// The key alone goes to standard output, so that it can be piped.
int tell_key(const Context& context, const KeyReply& reply) {
  // The mode is left alone: a container's user may need to read the file.
  if (writes_to_public_file())
    fmt::print(stderr,
               "! Other users can read this key file, and could join the cluster with it. Run: "
               "chmod o= FILE\n");
  return print((context.json ? json_text(reply) : printable(reply.key)) + "\n") ? kDone : kFailed;
}

int make_key(const Context& context, const std::string& folder) {
  if (sodium_init() < 0)
    return failed({Error::Code::io, "the system's random number generator is not available"});
  const Token key = new_cluster_key(folder);
  return tell_key(context, KeyReply{key_name(key_of(key).admitter), token_text(key)});
}

int issue_key(const Context& context) {
  const auto reply = ask(context.home, KeyIssueRequest{});
  return reply ? tell_key(context, *reply) : failed(reply.error());
}

std::string check_folder_name(const std::string& name) {
  return valid_folder_name(name) ? "" : "is not a valid folder name";
}

}  // namespace

void add_key_command(Command above) {
  Command key = above.add_group(
      "key", "manage the keys that let servers join automatically: new, issue, list, revoke");

  Command make = key.add(
      "new", "generate the key of a new cluster, for SYNCLINE_KEY_FILE; works without the service");
  make.with_json().without_home();
  auto& folder = make.values<std::string>();
  folder = "uploads";
  make.option("--name", folder, "the name of the cluster's folder")
      .check(check_folder_name)
      .shows_default();
  make.runs([&folder](const Context& context) { return make_key(context, folder); });

  key.add("issue", "generate an additional key for this cluster").with_json().runs(issue_key);

  Command list = key.add("list", "list the keys and the open invitations").with_json();
  list.runs(
      [](const Context& context) { return ask_and_tell(context, KeysRequest{}, render_keys); });

  Command revoke =
      key.add("revoke",
              "revoke a key or an invitation; servers that have already joined with it stay")
          .with_json();
  auto& request = revoke.values<KeyRevokeRequest>();
  revoke.option("ID", request.id, "the ID from `syncline key list`, or its first digits")
      .required();
  revoke.runs(
      [&request](const Context& context) { return ask_and_tell(context, request, render_keys); });
}

}  // namespace syncline
