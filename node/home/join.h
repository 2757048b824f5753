#pragma once
#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "node/home/home_setup.h"
#include "node/link/transport.h"
#include "protocol/control/control.h"
#include "protocol/member.h"

namespace syncline {

// The newcomer's I/O in `cluster join`. node/membership/admission.h has the decisions.

using TransportFactory =
    std::function<Result<std::unique_ptr<Transport>>(const Transport::Options&, TransportHandler&)>;

struct JoinTimes {
  std::chrono::milliseconds total{10'000};  // how long to wait for the reply
};

// Asks a member for admission, and creates the home and a missing folder. Blocks. Fails if the
// token is malformed, the member refuses, or nobody answers. No home is left behind then. The
// member that has answered comes first in Home::members. `more_folders`, if given, gets the
// cluster's folders that the new home lacks.
Result<Home> join_cluster(const std::string& token, const SetupOptions& options,
                          const TransportFactory& transport, const JoinTimes& times = {},
                          std::vector<FolderPlace>* more_folders = nullptr);

// Tells what join_cluster() would do with the folder's files, and fails where that would fail.
// Leaves nothing behind, and does not use up the token. Blocks. Set `adopts_times` if the join will
// follow; see FolderPreview::adopt_times().
Result<PreviewReply> preview_join(const std::string& token, const SetupOptions& options,
                                  const TransportFactory& transport, const JoinTimes& times = {},
                                  bool adopts_times = false);

}  // namespace syncline
