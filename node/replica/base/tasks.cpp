#include "node/replica/base/tasks.h"

namespace syncline::core {

void Budget::check_invariants(InvariantReport& report, const Budget& held) const {
  const InvariantCheck expect(report, "Budget");
  expect(tasks == held.tasks, "tasks counts the tasks of all folders");
  expect(payload_bytes == held.payload_bytes,
         "payload_bytes is the sum over the tasks and the parked payloads");
  expect(writing_bytes == held.writing_bytes, "writing_bytes is the sum over the tasks");
}

}  // namespace syncline::core
