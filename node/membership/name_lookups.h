#pragma once
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace syncline {

// The results of the DNS lookups of the names in `discover`. Each name is looked up by itself, so
// that a slow one delays no other. "No such name" is an answer without addresses. A failed lookup
// says nothing. Times are monotonic milliseconds. Does no I/O. Not thread-safe.
class NameLookups {
 public:
  using Addresses = std::set<std::string>;  // IP:PORT each
  static constexpr std::uint64_t kSearchMs = 10'000;

  explicit NameLookups(std::span<const std::string> names);

  // Begins a lookup of each name that has none under way.
  void begin_round(std::uint64_t now_ms);
  std::vector<std::string> under_way() const;
  void on_answer(const std::string& name, Addresses addresses, std::uint64_t now_ms);
  void on_failure(const std::string& name);

  // Returns the addresses of the latest answers.
  Addresses addresses() const;
  // Returns them only if every name has been answered since they were last returned here.
  std::optional<Addresses> take_whole_list();
  // True if each name has been answered for kSearchMs since its last failure. The time that a
  // lookup is under way does not count. Only then may a node believe that there is nobody to find.
  bool has_searched() const;

 private:
  struct Name {
    bool is_under_way = false;
    bool is_news = false;                        // for take_whole_list()
    std::optional<std::uint64_t> answered_ms{};  // unset after a failure
    std::uint64_t searched_ms = 0;
    Addresses addresses{};
  };
  std::map<std::string, Name> names_;
};

}  // namespace syncline
