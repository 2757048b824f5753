#pragma once

namespace syncline {

// Gives ENet per-thread free lists. It allocates a small block per datagram, and malloc took a
// tenth of a large transfer's time. Call before any ENet function; repeated calls are harmless.
void use_enet_pools();

}  // namespace syncline
