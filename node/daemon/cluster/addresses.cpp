#include "node/daemon/cluster/addresses.h"

#include <fmt/ranges.h>
#include <spdlog/spdlog.h>

#include "protocol/address.h"

namespace syncline {

// The new member record is also the datagram from which the peers learn the new address. So this
// must be shorter than the 4 s after which they give up a link.
constexpr std::chrono::seconds kAddressCheck{2};

Addresses::Addresses(const Home& home, WorkScheduler& scheduler, MemberDriver& members,
                     Links& links)
    : home_(home),
      scheduler_(scheduler),
      members_(members),
      links_(links),
      timer_(scheduler.add_timer([this] { check(); })) {}

void Addresses::start(std::string http) {
  http_ = std::move(http);
  config_ = home_.config;
  // Without IPv6 in the kernel, [::] has become 0.0.0.0.
  if (parse_address(config_.listen)->is_wildcard())
    config_.listen = links_.transport().local_address();
  members_.handle(Listening{own_addresses(config_, peer_addresses()), http_});
  scheduler_.set_timer(timer_, scheduler_.now() + kAddressCheck);
}

// A new link shows which network the members share, and `syncline lb` may follow a join at once.
void Addresses::poll() {
  if (std::exchange(link_changes_, links_.changes()) != links_.changes())
    scheduler_.set_timer(timer_, scheduler_.now());
}

// Returns the likeliest address of each peer.
std::vector<std::string> Addresses::peer_addresses() const {
  std::vector<std::string> all;
  for (const Member& m : members_.all().empty() ? home_.members : members_.all()) {
    if (m.node == home_.identity.node || m.state != MemberState::joined) continue;
    if (auto known = links_.addresses_of(m); !known.empty()) all.push_back(std::move(known[0]));
  }
  return all;
}

// Lists the interfaces on a worker: Windows can take a long time for that.
void Addresses::check() {
  links_.remember_addresses();
  const auto list = [config = config_, peers = peer_addresses()] {
    return own_addresses(config, peers);
  };
  scheduler_.run("", Priority::ordinary, list, [this](std::vector<std::string> present) {
    scheduler_.set_timer(timer_, scheduler_.now() + kAddressCheck);
    const Member* self = members_.find(home_.identity.node);
    if (!self || members_.is_gone() || self->addresses == present) return;
    spdlog::info("this server's addresses are now {}", fmt::join(present, ", "));
    members_.handle(Listening{std::move(present), http_});
  });
}

// Takes HOST:PORT, or a host alone. That gets the port which the member has published.
static Result<Address> address_for(const Member& member, const std::string& text) {
  const auto published =
      parse_address(member.addresses.empty() ? Config::kDefaultListen : member.addresses.front());
  auto address = parse_address(text);
  for (const std::string& host : {text, "[" + text + "]"}) {
    if (address || !published) break;
    if (auto whole = parse_address(fmt::format("{}:{}", host, published->port))) address = whole;
  }
  if (address && (address->is_wildcard() || address->port == 0))
    return fail(Error::Code::invalid,
                fmt::format("cannot connect to {}; give an address of {}", text, member.name));
  return address;
}

Result<ControlReply> Addresses::tell(const AddressRequest& request) {
  const auto member =
      members_.find_peer(request.node, "give its address on one of the other servers");
  if (!member) return std::unexpected(member.error());
  const auto address = address_for(**member, request.address);
  if (!address) return std::unexpected(address.error());
  const std::string linked_at = links_.transport().stats((*member)->node).address;
  if (!linked_at.empty()) return AddressReply{(*member)->name, linked_at, true};
  links_.remember_address((*member)->node, address->text());
  return AddressReply{(*member)->name, address->text(), false};
}

}  // namespace syncline
