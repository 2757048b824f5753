#pragma once
#include <string>

#include "protocol/control/control.h"

namespace syncline {

// Returns the text of `syncline config`.
std::string render_config(const ConfigReply& reply, ConfigRequest::Action action);

}  // namespace syncline
