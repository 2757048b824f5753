#pragma once
#include <cstdint>

namespace syncline {

// The directions in which this node syncs a folder. The peers need not know.
enum class FolderMode : std::uint8_t {
  send_receive,
  receive_only,  // local changes are held and listed, until they are reverted
  send_only,     // the peers' changes are held and listed
};

}  // namespace syncline
