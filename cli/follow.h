#pragma once
#include "cli/output.h"
#include "cli/progress.h"

namespace syncline {

// Repeats the request of a long command until `is_final(reply, progress)`, which also shows the
// progress. Leaves the ID of the run in `request`. Blocks. Errors: as for ask().
template <class Request>
Result<typename Request::Reply> follow_run(const Context& context, Request& request,
                                           const char* activity, const auto& is_final) {
  ProgressDisplay progress(context, activity);
  for (;;) {
    auto reply = ask(context.home, request);
    if (!reply) return reply;
    request.run = reply->run;
    if (is_final(*reply, progress)) return reply;
  }
}

// Prints the reply like tell(), and then what is left. Returns kDone only if nothing is.
int tell_verdict(const Context& context, const auto& reply, std::string_view text) {
  const int status = tell(context, reply, text);
  if (reply.verdict.complete) return status;
  return failed(
      {Error::Code::refused,
       reply.verdict.left.empty()
           ? "Syncline has not said what is left; if it was upgraded while it was running, "
             "run `syncline restart`, and try again"
           : left_text(reply.verdict)});
}

}  // namespace syncline
