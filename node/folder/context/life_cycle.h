#pragma once
#include <cstdint>

// The life cycle of a synced folder. ChangeDetector::transition() is the only code that moves a
// folder through it.
//
//              scanned                     fault
//   opening  ----------->  watched  ------------------>  stopped
//      ^                    ^   ^                         | ^ |
//      |                    |   +------- scanned ---------+ | |
//      +--------------------|-------- tree_forgotten -------|-+
//                           | scanned                       | fault
//   paused  ----------->  resuming  ------------------------+
//             resume
//
// `pause` leads from every state to `paused`, and `fault` from every other state to `stopped`.
namespace syncline {

enum class LifeState : std::uint8_t {
  // In service, but no full scan has ended since the folder was opened. Files that are missing may
  // have disappeared while nobody was watching, so too many of them stop the folder.
  opening,
  // In service, and watched ever since a full scan. The site itself has deleted what is missing.
  watched,
  stopped,   // out of service because of a fault; it is opened and scanned again periodically
  paused,    // out of service by an administrator's command; closed once its jobs have ended
  resuming,  // open again, but out of service until a scan has found what changed in the pause
};

enum class LifeEvent : std::uint8_t {
  pause,           // `syncline folder pause`
  resume,          // `syncline folder resume`
  fault,           // the folder cannot be opened, or what it shows cannot be believed
  scanned,         // a full scan has found nothing wrong
  tree_forgotten,  // the index expects no missing file now, because the directory was replaced
};

// True if a folder in this state is replicated.
constexpr bool is_in_service(LifeState state) {
  return state == LifeState::opening || state == LifeState::watched;
}

constexpr LifeState state_after(LifeState state, LifeEvent event) {
  // Nothing but an administrator ends a pause.
  if (state == LifeState::paused && event != LifeEvent::resume) return state;
  switch (event) {
    case LifeEvent::pause:
      return LifeState::paused;
    case LifeEvent::resume:
      return state == LifeState::paused ? LifeState::resuming : state;
    case LifeEvent::fault:
      return LifeState::stopped;
    case LifeEvent::scanned:
      return LifeState::watched;
    case LifeEvent::tree_forgotten:
      return LifeState::opening;
  }
  return state;
}

}  // namespace syncline
