#pragma once
#include "tests/scale/cluster.h"
#include "tests/scale/tree.h"

namespace syncline::scale {

// What some work has cost all nodes together.
struct Work {
  std::uint64_t messages = 0, bytes = 0, lookups = 0;  // see vector_lookups()
  double cpu_ms = 0;                                   // the only figure that differs between runs
};

// A farm with one persistent node, whose other servers are replaced again and again. The folder
// keeps its size, so all growth of a cost comes from the farm's age.
class OldFarm {
 public:
  static constexpr std::size_t kFiles = 100;

  OldFarm();

  // Lets servers come and go until there have been `total`. Each writes its member record and
  // overwrites a file; then the persistent node forgets it. Only their signed logs are simulated,
  // as the persistent node receives them: a full join of each would take a square of the time.
  Work replace_up_to(std::size_t total);
  // Starts two empty nodes at once, and runs until they are ready and have everything.
  Work join_two();

 private:
  Entries log_of_server(std::size_t number);
  Work work_so_far() const;

  Cluster cluster_{make_image(0, 1, 1), 3, 1};
  std::size_t replaced_ = 0, joined_ = 0;
  std::vector<Dot> versions_{kFiles};  // the latest one of each file
};

}  // namespace syncline::scale
