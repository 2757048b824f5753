#pragma once
#include <array>
#include <map>

#include "protocol/ignore_pattern.h"
#include "protocol/limits.h"

namespace syncline {

// Finds the first of many patterns that matches a path. Applications choose both, so the cost of a
// match has a low bound: literals are looked up, and all other patterns form one automaton of
// limited size, which reads each byte of the path once (the shift-and algorithm).
class PatternSet {
 public:
  static constexpr std::size_t kNone = SIZE_MAX;

  // Adds a pattern, whose number is the size() before the call. Returns false and adds nothing if
  // the automaton would have more than limits::ignore_states states.
  bool add(const IgnorePattern& pattern);
  std::size_t size() const { return size_; }

  // Reads a canonical path name by name. The set and the path must outlive it.
  class Walk {
   public:
    Walk(const PatternSet& set, std::string_view path, bool is_directory);
    bool ended() const { return next_ > path_.size(); }
    // Reads one more name. Returns the number of the first pattern that matches prefix(), or kNone.
    std::size_t next();
    std::string_view prefix() const { return path_.substr(0, next_ - 1); }

   private:
    const PatternSet& set_;
    const std::string_view path_;
    const bool is_directory_;
    std::size_t next_ = 0;  // where the next name begins
    std::array<std::uint64_t, limits::ignore_states / 64> active_;
  };

 private:
  static constexpr std::size_t kWordStates = 64;
  // When a pattern's last state counts as a match.
  enum Ending : std::uint8_t { at_file, at_directory, after_slash, kEndings };
  struct Word {  // 64 states, one bit each
    std::uint64_t initial = 0;
    std::uint64_t any_name = 0;  // entered after each '/'
    std::array<std::uint64_t, kEndings> accepting{};
  };
  struct Moves {  // of 64 states, for one byte
    std::uint64_t advance = 0, loop = 0;
  };
  struct Literal {  // the first pattern with this text
    std::size_t for_file = kNone, for_directory = kNone;
  };
  using Literals = std::map<std::string, Literal, std::less<>>;

  void add_states(const IgnorePattern& pattern);
  void step(std::uint64_t* active, char byte) const;
  std::size_t first_accepted(const std::uint64_t* active, Ending ending) const;
  static std::size_t look_up(const Literals& literals, std::string_view text, bool is_directory);

  std::size_t size_ = 0;
  Literals paths_, names_;
  std::vector<Word> words_;
  std::array<std::vector<Moves>, 256> moves_;  // by byte, then by word
  std::vector<std::size_t> owners_;            // by state: the number of its pattern
};

}  // namespace syncline
