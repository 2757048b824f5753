#pragma once

namespace syncline {

// ENet asks for a block of some hundred bytes for each datagram sent and each acknowledgement,
// thousands at once, and frees them in another order. From now on each thread keeps those that it
// frees for the next ones: malloc took a tenth of a large transfer's time. Before the first call of
// ENet; may be called again.
void use_enet_pools();

}  // namespace syncline
