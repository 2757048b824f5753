#include "protocol/pattern_set.h"

#include <algorithm>
#include <bit>

namespace syncline {

bool PatternSet::add(const IgnorePattern& pattern) {
  if (owners_.size() + pattern.states.size() > limits::ignore_states) return false;
  if (pattern.states.empty()) {
    Literal& first =
        (pattern.start == IgnorePattern::Start::root ? paths_ : names_)[pattern.literal];
    first.for_directory = std::min(first.for_directory, size_);
    if (!pattern.directory_only) first.for_file = std::min(first.for_file, size_);
  } else if (pattern.start != IgnorePattern::Start::nowhere) {
    add_states(pattern);
  }
  ++size_;
  return true;
}

// No byte advances from a pattern's last state, so nothing spills into the next pattern.
void PatternSet::add_states(const IgnorePattern& pattern) {
  using Start = IgnorePattern::Start;
  const auto& states = pattern.states;
  // The '/' in front of the path stays in the leading "**", or is the character that follows it.
  const bool skips_slash = pattern.start == Start::before_root && states.front().advance['/'];
  for (std::size_t i = 0; i < states.size(); ++i) {
    const std::uint64_t bit = std::uint64_t{1} << owners_.size() % kWordStates;
    owners_.push_back(size_);
    if (bit == 1) words_.emplace_back();
    for (std::size_t byte = 0; byte < moves_.size(); ++byte) {
      if (bit == 1) moves_[byte].emplace_back();
      if (states[i].advance[byte]) moves_[byte].back().advance |= bit;
      if (states[i].loop[byte]) moves_[byte].back().loop |= bit;
    }
    Word& word = words_.back();
    if (i == 0 || (i == 1 && skips_slash)) word.initial |= bit;
    if (i == 0 && pattern.start == Start::any_name) word.any_name |= bit;
    if (i + 1 < states.size()) continue;
    if (!pattern.directory_only) word.accepting[at_file] |= bit;
    word.accepting[pattern.below_too ? after_slash : at_directory] |= bit;
  }
}

void PatternSet::step(std::uint64_t* active, char byte) const {
  std::uint64_t carry = 0;
  for (const Moves& moves : moves_[static_cast<unsigned char>(byte)]) {
    const std::uint64_t advancing = *active & moves.advance;
    *active = advancing << 1 | carry | (*active & moves.loop);
    carry = advancing >> (kWordStates - 1);
    ++active;
  }
}

std::size_t PatternSet::first_accepted(const std::uint64_t* active, Ending ending) const {
  std::size_t first_state = 0;
  for (const Word& word : words_) {
    if (const std::uint64_t accepted = *active++ & word.accepting[ending])
      return owners_[first_state + static_cast<std::size_t>(std::countr_zero(accepted))];
    first_state += kWordStates;
  }
  return kNone;
}

std::size_t PatternSet::look_up(const Literals& literals, std::string_view text,
                                bool is_directory) {
  const auto found = literals.find(text);
  if (found == literals.end()) return kNone;
  return is_directory ? found->second.for_directory : found->second.for_file;
}

PatternSet::Walk::Walk(const PatternSet& set, std::string_view path, bool is_directory)
    : set_(set), path_(path), is_directory_(is_directory) {
  std::ranges::transform(set.words_, active_.begin(), &Word::initial);
}

std::size_t PatternSet::Walk::next() {
  const std::string_view name = path_.substr(next_, path_.find('/', next_) - next_);
  next_ += name.size() + 1;
  const bool directory = is_directory_ || !ended();
  std::uint64_t* active = active_.data();
  for (const char byte : name) set_.step(active, byte);
  const std::size_t first =
      std::min({look_up(set_.paths_, prefix(), directory), look_up(set_.names_, name, directory),
                set_.first_accepted(active, directory ? at_directory : at_file)});
  if (!directory) return first;
  set_.step(active, '/');
  for (const Word& word : set_.words_) *active++ |= word.any_name;
  return std::min(first, set_.first_accepted(active_.data(), after_slash));
}

}  // namespace syncline
