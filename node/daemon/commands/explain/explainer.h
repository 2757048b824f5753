#pragma once
#include <list>
#include <map>

#include "node/daemon/commands/explain/path_inspector.h"
#include "node/replica/peers/requests.h"

namespace syncline {

// Answers "why is this file not there?" for every server, and gives this server's part to the peers
// that ask. Keeps state only while a question is open.
class Explainer : CommandContext {
 public:
  using Done = std::function<void(ExplainReply)>;

  Explainer(const CommandContext& context, PathInspector& inspector);

  void handle(const ExplainRequest& request, ControlAnswer answer);
  // Calls `done` exactly once, within `timeout`. While too many questions are open, the reply comes
  // at once and names no server.
  void explain(FolderId folder, const std::string& path, Clock::duration timeout, Done done);

 private:
  struct Question {
    FolderId folder = 0;
    std::string path;
    Done done;
    std::map<NodeId, std::optional<PathDiagnostic>> diagnostics{};  // nullopt: no answer in time
    std::vector<core::Request> requests{};
  };

  void on_message(const NodeId& peer, const ExplainMessage& message);
  using Open = std::list<Question>::iterator;
  core::Request expect(Open question, const NodeId& server, Clock::duration timeout);
  ShownVersion deletion_of(FolderId folder, const std::string& path) const;
  std::vector<std::string> notes_on(FolderId folder, const std::string& path) const;
  ExplainReply reply_to(const Question& question) const;

  PathInspector& inspector_;
  std::list<Question> questions_;
};

}  // namespace syncline
