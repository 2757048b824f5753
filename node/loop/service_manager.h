#pragma once
#include <functional>
#include <optional>
#include <string>

// The node's side of systemd, or of the service manager of Windows. Thread-safe.
namespace syncline {

// Says that the node is serving (Type=notify). Does nothing without a service manager.
void notify_ready();
// Says why the node ends: on standard error, or in the event log.
void notify_failure(const std::string& message);
// Calls `stop` on another thread when Windows stops the service; systemd sends SIGTERM instead.
// Null removes the handler, and waits for a running call.
void on_service_stop(std::function<void()> stop);

// Carries out `synclined service ...` on Windows, and returns the exit status. `run_node` runs the
// node of a home until it stops. Returns nullopt for any other command line.
std::optional<int> run_service_command(int argc, char** argv, int (*run_node)(const char* home));

}  // namespace syncline
