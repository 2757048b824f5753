// The rest of ENet's platform layer. On Windows the library is built without its own, because
// enet_socket.cpp could not replace only a part of it there.
#include <enet/enet.h>
#include <sodium.h>

extern "C" {

int enet_initialize(void) { return 0; }
enet_uint32 enet_host_random_seed(void) { return randombytes_random(); }
// ENet calls these only for a host with an address, and ours have none.
int enet_socket_bind(ENetSocket, const ENetAddress*) { return -1; }
int enet_socket_get_address(ENetSocket, ENetAddress*) { return -1; }

}  // extern "C"
