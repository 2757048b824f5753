#pragma once
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/control/control.h"

// Formats replies for people, without IO. Every text ends with a newline. Control characters in
// file names and in what other nodes sent are escaped.
namespace syncline {

std::string render(const StatusReply& status, bool verbose = false);
std::string render_folders(const StatusReply& status);
std::string render(const MembersReply& members);
std::string render(const PreviewReply& preview);
std::string render(const InviteReply& invite);
std::string render(const KeysReply& keys);
std::string render(const ConflictsReply& conflicts);
std::string render(const ConflictShowReply& conflict);
std::string render(const HistoryReply& history);
std::string render(const RewindReply& rewind, bool lists_all = false);
std::string render(const DeletedReply& deleted, bool names_folders = false);
std::string render(const OrderReply& order);
std::string render(const ConfigReply& reply, ConfigRequest::Action action);
std::string render_history_line(const FolderStatus& folder, bool is_alone);
std::string render(const WaitReply& wait);
std::string render(const ReadyReply& ready);
std::string render(const DrainReply& drain);
std::string render(const VerifyReply& verify);

std::string human_size(std::uint64_t bytes);        // "0 B", "1.5 KiB", "12 MiB"
std::string human_count(std::uint64_t n);           // "12,345"
std::string human_duration(std::uint64_t seconds);  // "5s", "3m 12s", "2h 5m", "4d 3h"
std::string human_rtt(std::uint32_t us);            // "0.4 ms"

// A text table. Each column is as wide as its widest cell; two spaces separate the columns.
class Table {
 public:
  enum class Align : std::uint8_t { left, right };
  struct Column {
    std::string head;
    Align align = Align::left;
  };
  explicit Table(std::vector<Column> columns);
  void row(std::vector<std::string> cells);  // one cell per column; escapes them
  std::string text(std::string_view indent = "") const;

 private:
  std::vector<Column> columns_;
  std::vector<std::vector<std::string>> rows_;
};

inline constexpr auto kLeft = Table::Align::left, kRight = Table::Align::right;

}  // namespace syncline
