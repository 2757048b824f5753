#pragma once
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

// A class whose fields must agree with each other, such as a counter with the map that it counts,
// has a method check_invariants(). The simulator calls these methods between two steps. The daemon
// never does, because they visit all of a class's state. They change nothing, and they add what
// they find to a report instead of aborting, so that the simulator can shrink the schedule.
namespace syncline {

struct BrokenInvariant {
  const char* class_name = "";
  const char* statement = "";  // what should have been true
  std::string subject;         // usually a path; may be empty
};

struct InvariantReport {
  std::vector<BrokenInvariant> broken;
  std::size_t checked = 0;  // how many conditions were evaluated, as a measure of the cost
};

// Adds the broken invariants of one class to a report, which must outlive this object. The name and
// the statements must be string literals.
class InvariantCheck {
 public:
  InvariantCheck(InvariantReport& report, const char* class_name)
      : report_(report), class_name_(class_name) {}

  // Returns `holds`, so that the caller can skip the checks that depend on this one.
  bool operator()(bool holds, const char* statement, std::string_view subject = {}) const {
    ++report_.checked;
    if (!holds) add(statement, subject);
    return holds;
  }

 private:
  void add(const char* statement, std::string_view subject) const;

  InvariantReport& report_;
  const char* class_name_;
};

}  // namespace syncline
