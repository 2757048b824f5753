// The part of Members that deals with evicted nodes which have evicted this one, too.
#include <fmt/format.h>

#include "node/membership/members.h"

namespace syncline {

static std::string dismissal_key(const NodeId& rival) { return "dismissed/" + to_hex(rival); }

void Members::note_rival(const NodeId& node) {
  if (is_gone() || index_->meta(dismissal_key(node)) || !rivals_.insert(node).second) return;
  effects_.emplace_back(LogLine{true, rivalry()});
}

std::string Members::rivalry() const {
  if (rivals_.empty() || is_gone()) return {};
  return fmt::format(
      "this server and {} have evicted each other, so there are now two clusters; run `syncline "
      "bootstrap` on the side that you keep, and reset the servers of the other side",
      name_of(*rivals_.begin()));
}

// A rival may be an evicted intruder, so its claim must not take a node out of service that still
// has peers. A lone node gives way to several rivals. Between two lone nodes the IDs decide, so
// that exactly one of them goes on serving users.
bool Members::gives_way() const {
  if (rivals_.empty() || is_gone() || !peers().empty()) return false;
  return rivals_.size() > 1 || *rivals_.begin() < options_.self;
}

void Members::on(const Bootstrap&, Now now) {
  for (const NodeId& rival : std::exchange(rivals_, {}))
    index_->put_meta(dismissal_key(rival), "1");
  replica_->bootstrap(now);
  effects_.emplace_back(Tick{});
}

}  // namespace syncline
