#pragma once
#include <string>
#include <vector>

// The other ways to write a path that somebody has pasted. Thread-safe.
namespace syncline {

// Returns what the text may stand for if it comes from a browser, an access log, an e-mail or a
// Windows program. The text itself comes first. A prefix, such as that of a URL, is not removed.
std::vector<std::string> readings_of_pasted(const std::string& text);

// Returns the name, and its other Unicode forms: with each accent as a part of its letter (NFC),
// and as a character of its own (NFD), as macOS writes it. Knows Latin, Greek, Cyrillic and kana.
std::vector<std::string> unicode_forms_of(const std::string& name);

}  // namespace syncline
