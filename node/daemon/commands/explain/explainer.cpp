#include "node/daemon/commands/explain/explainer.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/arrival.h"

namespace syncline {

constexpr std::size_t kMaxOpenExplanations = 64;
constexpr std::chrono::seconds kExplainTimeout{2};

Explainer::Explainer(const CommandContext& context, PathInspector& inspector)
    : CommandContext(context), inspector_(inspector) {
  links_.on_explain_message = std::bind_front(&Explainer::on_message, this);
}

void Explainer::handle(const ExplainRequest& request, ControlAnswer answer) {
  const auto place = paths().locate_entry(request.folder, request.path);
  if (!place) return answer(std::unexpected(place.error()));
  const std::string hint = paths().is_known(*place) ? "" : paths().suggestion_for(request.path);
  explain(place->folder->id(), place->path, kExplainTimeout, [answer, hint](ExplainReply reply) {
    if (!hint.empty()) reply.notes.push_back(hint);
    if (reply.servers.empty())
      return answer(fail(Error::Code::busy, "too many requests; try again"));
    answer(std::move(reply));
  });
}

void Explainer::explain(FolderId folder, const std::string& path, Clock::duration timeout,
                        Done done) {
  if (questions_.size() >= kMaxOpenExplanations) return done({});
  const Open question = questions_.insert(questions_.end(), {folder, path, std::move(done)});
  for (const NodeId& peer : members_.peers()) {
    // While the index cannot be written, no answer is read, and the replica's time stands still.
    if (!driver_.problem().empty()) {
      question->diagnostics[peer].reset();
      continue;
    }
    core::Request request = expect(question, peer, timeout);
    if (links_.send_explain_message(peer, ExplainQuery{request.id(), folder, path}))
      question->requests.push_back(std::move(request));
    else
      question->diagnostics[peer] =
          PathDiagnostic{PathReason::server_down, links_.failure(peer), links_.changed_on(peer)};
  }
  question->requests.push_back(expect(question, home_.identity.node, timeout));
  inspector_.inspect(folder, path,
                     [this, id = question->requests.back().id()](PathDiagnostic diagnostic) {
                       on_message(home_.identity.node, ExplainAnswer{id, std::move(diagnostic)});
                     });
}

// An answer arrives inside the transport or the replica, which the caller must not reenter.
core::Request Explainer::expect(Open question, const NodeId& server, Clock::duration timeout) {
  const auto take = [this, question, server](const Result<ExplainAnswer>& answer) {
    question->diagnostics[server] = answer ? std::optional(answer->diagnostic) : std::nullopt;
    if (std::ranges::any_of(question->requests, &core::Request::is_open)) return;
    driver_.defer([this, question] {
      question->done(reply_to(*question));
      questions_.erase(question);
    });
  };
  const auto timeout_ms = static_cast<std::uint64_t>(timeout / std::chrono::milliseconds(1));
  return driver_.replica().requests(current_time()).expect<ExplainAnswer>(server, timeout_ms, take);
}

void Explainer::on_message(const NodeId& peer, const ExplainMessage& message) {
  if (const auto* answer = std::get_if<ExplainAnswer>(&message))
    return driver_.replica().requests(current_time()).on_answer(peer, *answer);
  const auto& query = std::get<ExplainQuery>(message);
  inspector_.inspect(
      query.folder, query.path, [this, peer, id = query.id](PathDiagnostic diagnostic) {
        (void)links_.send_explain_message(peer, ExplainAnswer{id, std::move(diagnostic)});
      });
}

ShownVersion Explainer::deletion_of(FolderId folder, const std::string& path) const {
  const auto live = driver_.index().get(folder, path).value_or(PathEntry{}).live;
  if (!live || live->content.kind != Kind::deleted || live->cause == Cause::repeat) return {};
  return {.writer = members_.writer_name(*live),
          .time = {arrival_ms(*live, current_time().wall_ms)}};
}

std::vector<std::string> Explainer::notes_on(FolderId folder, const std::string& path) const {
  constexpr std::size_t kMaxNotes = 10;
  std::vector<std::string> notes;
  const auto conflicts = driver_.index().open_conflicts_of(folder, path);
  for (const Conflict& conflict : conflicts) {
    if (notes.size() == kMaxNotes) {
      notes.push_back(
          fmt::format("and {} more; see: syncline conflicts", conflicts.size() - kMaxNotes));
      break;
    }
    notes.push_back(
        fmt::format("a version from {} has lost a conflict; see: syncline conflicts show {}",
                    members_.writer_name(conflict.loser), conflict_id(conflict.loser)));
  }
  return notes;
}

// A server cannot know of a version that it has not heard of. Only the comparison shows that.
ExplainReply Explainer::reply_to(const Question& question) const {
  Hlc latest;
  for (const auto& [server, diagnostic] : question.diagnostics) {
    if (diagnostic) latest = std::max(latest, diagnostic->latest);
  }
  ExplainReply reply{folders_.name_of(question.folder),
                     question.path,
                     {},
                     notes_on(question.folder, question.path),
                     deletion_of(question.folder, question.path)};
  for (const auto& [server, answer] : question.diagnostics) {
    PathDiagnostic diagnostic = answer.value_or(PathDiagnostic{PathReason::no_answer});
    const Report* report = links_.report_of(server);
    if (!answer && report && report->version != SYNCLINE_VERSION)
      diagnostic.detail = "it runs Syncline " + report->version;
    if (is_settled(diagnostic.reason) && diagnostic.latest < latest) {
      diagnostic.reason =
          diagnostic.detail.empty() ? PathReason::not_received : PathReason::wrong_clock;
      diagnostic.since = {};
    } else if (is_settled(diagnostic.reason)) {
      diagnostic.detail.clear();
    }
    reply.servers.push_back(
        in_words(members_.name_of(server), diagnostic, reply.folder, reply.path));
  }
  std::ranges::stable_sort(reply.servers, {}, &ServerExplanation::server);
  return reply;
}

}  // namespace syncline
