#pragma once
#include <string>

#include "node/server/http_message.h"
#include "protocol/error.h"

namespace syncline {

// Error replies over HTTP. The body is the control socket's one-line error, as JSON.
int http_status_of(Error::Code code);
void http_reply_error(http::Response& response, int status, Error::Code code, std::string message);
inline void http_reply_silent(http::Response& response) {
  http_reply_error(response, 503, Error::Code::busy, "Syncline does not answer");
}

}  // namespace syncline
