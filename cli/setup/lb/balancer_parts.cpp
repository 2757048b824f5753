#include "cli/setup/lb/parts.h"
#include "protocol/address.h"
#include "protocol/check.h"

namespace syncline {
namespace {

LbValues balancer_values(const LbPlan& plan, bool explain) {
  const LbOptions& o = plan.options;
  LbValues values = common_values(o, explain);
  values.update({{"listen", o.listen},
                 {"listen_is_80", o.listen == 80},
                 {"agent_port", o.agent_port},
                 {"affinity", !o.no_affinity},
                 {"one_site", !o.site.empty() && !o.is_whole()}});
  for (const LbServer& server : plan.servers) {
    const Address node = parse_address(server.node_outside).value_or(Address{});
    const std::size_t number = values["servers"].size() + 1;
    values["servers"].push_back({{"name", server.name},
                                 {"number", number},
                                 {"address", server.address()},
                                 {"host", server.host},
                                 {"port", server.port},
                                 {"node_host", node.host},
                                 {"node_port", node.port}});
  }
  if (o.checks == LbChecks::node)
    values.update({{"ready_path", "/readyz"},
                   {"healthy_path", "/healthz"},
                   {"check_port", values["servers"][0]["node_port"]}});
  return values;
}

}  // namespace

std::vector<LbPart> balancer_parts(const LbPlan& plan, bool explain) {
  const LbOptions& o = plan.options;
  LbValues values = balancer_values(plan, explain);
  const auto parts_named = [&](std::initializer_list<std::string_view> names) {
    std::vector<LbPart> parts;
    for (const std::string_view name : names)
      if (auto part = make_part(program_name(o.balancer), name, "the balancer", values))
        parts.push_back(*std::move(part));
    return parts;
  };
  auto additions = parts_named({"balancer", "route"});
  if (!o.is_whole()) return additions;
  for (const LbPart& part : additions)
    values[part.name] = part.text.substr(0, part.text.size() - 1);  // the frame ends the last line
  auto whole = parts_named({"static", "whole"});
  CHECK(!whole.empty());
  whole.back().name = "balancer";
  whole.front().notes.push_back("For a new balancer only. To add to yours, leave out --listen.");
  whole.front().notes.push_back("This is plain HTTP: add the lines for your certificate.");
  return whole;
}

}  // namespace syncline
