#pragma once

namespace syncline {

// Tells whoever started this process and wants to know that it serves from now on (systemd:
// Type=notify, by sd_notify(3)'s protocol).
void notify_ready();

}  // namespace syncline
