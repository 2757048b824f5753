#include "cli/setup/import/shell.h"

#include <algorithm>
#include <cctype>
#include <optional>
#include <utility>

namespace syncline {
namespace {

constexpr const char* kVariable = "has a variable or a command's output; write its value";
constexpr const char* kWildcard = "has a wildcard that the shell would expand; put it in quotes";
constexpr const char* kBraces = "has braces, which only some shells expand; write each word out";

bool is_one_of(char c, std::string_view set) { return set.find(c) != set.npos; }

// See "Shell Command Language" in POSIX.1-2017, sections 2.2 and 2.3.
class Tokenizer {
 public:
  Tokenizer(std::string_view line, Shell shell) : line_(line), is_cmd_(shell == Shell::cmd) {}

  Result<std::vector<ShellCommand>> read() {
    while (at_ < line_.size()) {
      const char c = line_[at_++];
      if (quote_) {
        take_quoted(c);
      } else {
        take_plain(c);
      }
    }
    if (loses_backslash_)
      return fail(Error::Code::invalid,
                  "sh would drop a backslash of this line; if the line is for cmd.exe, save it in "
                  "a .bat file, and give that file to --client");
    if (quote_) return fail(Error::Code::invalid, "a quote is not closed");
    end_command();
    return std::move(commands_);
  }

 private:
  char next() const { return at_ < line_.size() ? line_[at_] : '\0'; }
  bool marks_variable(char c) const { return c == '%' || (c == '!' && is_cmd_); }
  ShellWord& word() { return word_ ? *word_ : word_.emplace(); }
  void add(char c, const char* flaw = nullptr) {
    word().text += c;
    if (flaw) word().flaw = flaw;
  }

  // Takes the character after a backslash. A continued line adds nothing.
  void add_escaped() {
    if (line_.substr(at_).starts_with("\r\n")) ++at_;
    if (next() != '\n' && next() != '\0') add(next());
    ++at_;
  }

  // Takes $NAME, $(...) or `...`, whose blanks and quotes do not end the word.
  void add_substitution(char first) {
    add(first, kVariable);
    if (first == '$' && next() != '(') return;
    for (int depth = 0; at_ < line_.size();) {
      const char c = line_[at_++];
      add(c);
      depth += (c == '(') - (c == ')');
      if (first == '`' ? c == '`' : depth == 0) return;
    }
  }

  void take_quoted(char c) {
    if (c == quote_) {
      quote_ = 0;
      return;
    }
    if (marks_variable(c)) return add(c, kVariable);  // cmd.exe and cron both ignore the quotes
    if (quote_ == '\'') return add(c);
    if (c == '\\' && is_one_of(next(), is_cmd_ ? "\"" : "\"\\$`\n")) return add_escaped();
    if (is_one_of(c, "$`") && !is_cmd_) return add_substitution(c);
    add(c);
  }

  void take_plain(char c) {
    const bool escapes = is_cmd_ ? c == '^' || (c == '\\' && is_one_of(next(), " \"'")) : c == '\\';
    loses_backslash_ |=
        escapes && !is_cmd_ && word_ && std::isalnum(static_cast<unsigned char>(next())) != 0;
    if (escapes) return add_escaped();
    if (is_one_of(c, "\"'")) return begin_quote(c);
    if (is_one_of(c, " \t\r")) return end_word();
    if (is_one_of(c, "<>")) return begin_redirection();
    if (is_one_of(c, is_cmd_ ? "&|\n" : "&|\n;()")) return end_command();
    if (c == '#' && !word_ && !is_cmd_) return skip_comment();
    if (is_one_of(c, "$`") && !is_cmd_) return add_substitution(c);
    if (marks_variable(c) || (c == '~' && !word_)) return add(c, kVariable);
    // No file's name begins with --exclude=, so the shell leaves such a word as it is.
    if (is_one_of(c, "*?[") && !word().text.starts_with('-')) return add(c, kWildcard);
    add(c, c == '{' && !word().flaw ? kBraces : nullptr);
  }

  void begin_quote(char c) {
    word();  // even an empty pair of quotes is a word
    quote_ = c;
  }

  void skip_comment() { at_ = std::min(line_.find('\n', at_), line_.size()); }

  void begin_redirection() {
    if (word_ && (word_->text == "1" || word_->text == "2")) word_.reset();
    end_word();
    while (is_one_of(next(), "<>&")) ++at_;
    is_target_ = true;
  }

  void end_word() {
    if (word_ && !std::exchange(is_target_, false)) command_.push_back(*std::move(word_));
    word_.reset();
  }

  void end_command() {
    end_word();
    if (!command_.empty()) commands_.push_back(std::exchange(command_, {}));
  }

  const std::string_view line_;
  const bool is_cmd_;
  std::size_t at_ = 0;
  char quote_ = 0;
  bool loses_backslash_ = false;
  bool is_target_ = false;  // the next word is a redirection's file
  std::optional<ShellWord> word_;
  ShellCommand command_;
  std::vector<ShellCommand> commands_;
};

}  // namespace

Result<std::vector<ShellCommand>> split_commands(std::string_view line, Shell shell) {
  return Tokenizer(line, shell).read();
}

std::vector<std::string> split_words(std::string_view line, Shell shell) {
  std::vector<std::string> words;
  for (const ShellCommand& command :
       split_commands(line, shell).value_or(std::vector<ShellCommand>{}))
    for (const ShellWord& word : command) words.push_back(word.text);
  return words;
}

}  // namespace syncline
