#include "node/loop/log.h"

#include <spdlog/pattern_formatter.h>
#include <spdlog/spdlog.h>

#include <cstdlib>
#include <exception>

#include "node/loop/log_queue.h"
#include "protocol/check.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

class EscapedMessage final : public spdlog::custom_flag_formatter {
 public:
  void format(const spdlog::details::log_msg& message, const std::tm&,
              spdlog::memory_buf_t& line) override {
    const std::string text = printable({message.payload.data(), message.payload.size()});
    line.append(text.data(), text.data() + text.size());
  }
  std::unique_ptr<custom_flag_formatter> clone() const override {
    return std::make_unique<EscapedMessage>();
  }
};

LogQueue* log_queue = nullptr;  // never destroyed: its thread may be blocked at the exit
std::terminate_handler usual_terminate = nullptr;

void log_failed_check(std::string_view line) {
  spdlog::critical("{}", line);
  drain_log();
}

// The usual handler names the exception on stderr, which may be blocked as well.
void terminate_after_log() {
  if (drain_log() && usual_terminate) usual_terminate();
  std::abort();
}

}  // namespace

void start_log() {
  auto& sinks = spdlog::default_logger()->sinks();
  log_queue = new LogQueue(sinks.front(), {});
  sinks = {spdlog::sink_ptr(log_queue, [](const LogQueue*) {})};
  set_check_log(log_failed_check);
  usual_terminate = std::set_terminate(terminate_after_log);
  auto formatter = std::make_unique<spdlog::pattern_formatter>();
  formatter->add_flag<EscapedMessage>('*').set_pattern("%Y-%m-%dT%H:%M:%S.%e %^%l%$ %*");
  spdlog::set_formatter(std::move(formatter));
}

void append_to_log(std::function<void()> write) {
  if (log_queue) return log_queue->append(std::move(write));
  write();
}

bool drain_log() { return !log_queue || log_queue->drain(); }

}  // namespace syncline
