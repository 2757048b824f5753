#include "node/server/metrics.h"

#include <prometheus/text_serializer.h>

#include <algorithm>
#include <cmath>

#include "protocol/text/text.h"

namespace syncline {
namespace {

using Families = std::vector<prometheus::MetricFamily>;
using Labels = std::vector<prometheus::ClientMetric::Label>;
constexpr auto kGauge = prometheus::MetricType::Gauge, kCounter = prometheus::MetricType::Counter;

prometheus::ClientMetric sample(Labels labels, auto value) {
  prometheus::ClientMetric metric;
  metric.label = std::move(labels);
  metric.counter.value = metric.gauge.value = static_cast<double>(value);
  return metric;
}

// Members may have the same name. The id keeps their series apart.
Labels labels_of(const PeerStatus& peer) {
  return {{"peer", as_utf8(peer.name)}, {"id", to_hex(peer.id).substr(0, 16)}};
}
Labels labels_of(const FolderStatus& folder) { return {{"folder", as_utf8(folder.name)}}; }
Labels labels_of(const FileRequests& requests) { return {{"result", requests.result}}; }
Labels labels_of(const ProblemTraits& traits) { return {{"kind", std::string(traits.name)}}; }

// Only paths can be too many for the list.
std::uint64_t count_problems(const StatusReply& s, ProblemKind kind) {
  const auto listed =
      static_cast<std::uint64_t>(std::ranges::count(s.problems, kind, &ProblemStatus::kind));
  const std::uint64_t unlisted =
      s.totals.problems - std::min<std::uint64_t>(s.totals.problems, s.problems.size());
  return listed + (kind == ProblemKind::stuck_path ? unlisted : 0);
}

// Adds a family with one sample for each item.
void each(Families& out, const auto& items, const char* name, prometheus::MetricType type,
          const char* help, auto value) {
  out.push_back({name, help, type, {}});
  for (const auto& item : items) out.back().metric.push_back(sample(labels_of(item), value(item)));
}

void add_node_metrics(Families& out, const StatusReply& s) {
  const auto add = [&](const char* name, prometheus::MetricType type, const char* help, auto value,
                       Labels labels = {}) {
    out.push_back({name, help, type, {sample(std::move(labels), value)}});
  };
  add("syncline_info", kGauge, "Always 1; the labels identify this server and its version.", 1,
      {{"node", as_utf8(s.node)}, {"version", as_utf8(s.version)}});
  add("syncline_ready", kGauge, "1 when /readyz answers 200.", s.ready);
  add("syncline_healthy", kGauge, "1 when /healthz answers 200.", s.healthy);
  add("syncline_state", kGauge, "Always 1; the label says in which state the server is.", 1,
      {{"state", std::string(state_name(s.state))}});
  add("syncline_fully_synced_copies", kGauge,
      "Connected servers, including this one, that are fully synced; the least of all folders.",
      s.fully_synced_copies);
  add("syncline_persistent_copies", kGauge, "Fully synced servers that are not ephemeral.",
      s.persistent_copies);
  add("syncline_absent_members", kGauge, "Ephemeral servers that vanished within the last day.",
      s.absent.size());
  add("syncline_uptime_seconds", kGauge, "Seconds since this process started.", s.uptime_seconds);
  add("syncline_transfers", kGauge, "Large files that are being transferred to this server.",
      s.transfers.size());
  each(out, problem_kinds(), "syncline_problems", kGauge,
       "Problems that an administrator should look at.",
       [&](const ProblemTraits& traits) { return count_problems(s, traits.kind); });
  add("syncline_sent_bytes_total", kCounter, "UDP payload sent to all peers.", s.totals.sent_bytes);
  add("syncline_received_bytes_total", kCounter, "UDP payload received from all peers.",
      s.totals.received_bytes);
}

void add_histogram(Families& out, const char* name, const char* help, const LatencyHistogram& h) {
  prometheus::ClientMetric metric;
  auto& histogram = metric.histogram;
  histogram.sample_sum = static_cast<double>(h.sum_us) / 1e6;
  for (std::size_t i = 0; i < h.counts.size(); ++i) {
    histogram.sample_count += h.counts[i];
    if (i < h.kBoundsUs.size())  // the library adds +Inf
      histogram.bucket.push_back(
          {histogram.sample_count, static_cast<double>(h.kBoundsUs[i]) / 1e6});
  }
  out.push_back({name, help, prometheus::MetricType::Histogram, {metric}});
}

void add_upload_metrics(Families& out, const UploadTotals& uploads) {
  out.push_back({"syncline_uploads_total",
                 "Files written on this server.",
                 kCounter,
                 {sample({}, uploads.written)}});
  add_histogram(out, "syncline_upload_everywhere_seconds",
                "From closing a file here until every server in service shows it; a sample.",
                uploads.everywhere);
  add_histogram(out, "syncline_upload_arrival_seconds",
                "From a write on another server until this one shows it, by the two clocks.",
                uploads.arrival);
}

void add_barrier_metrics(Families& out, const BarrierStatus& b) {
  out.push_back(
      {"syncline_barriers_total",
       "Requests that have asked /v1/barrier, by result.",
       kCounter,
       {sample({{"result", "current"}}, b.current), sample({{"result", "stale"}}, b.stale),
        sample({{"result", "refused"}}, b.refused)}});
  add_histogram(out, "syncline_barrier_wait_seconds", "Time that requests have spent in barriers.",
                b.waits);
}

void add_peer_metrics(Families& out, const StatusReply& s) {
  using P = const PeerStatus&;
  each(out, s.peers, "syncline_peer_linked", kGauge, "1 while the other server is connected.",
       [](P p) { return p.linked ? 1 : 0; });
  each(out, s.peers, "syncline_peer_ready", kGauge,
       "1 when the other server says it has caught up.", [](P p) { return p.ready ? 1 : 0; });
  each(out, s.peers, "syncline_peer_behind_entries", kGauge,
       "Log entries that the other server has not confirmed; NaN if unknown.",
       [](P p) { return p.behind ? static_cast<double>(*p.behind) : std::nan(""); });
  each(out, s.peers, "syncline_peer_pending", kGauge,
       "Versions that the other server knows of but has not yet written to its folder.",
       [](P p) { return p.pending; });
  each(out, s.peers, "syncline_peer_rtt_seconds", kGauge, "Round-trip time of the connection.",
       [](P p) { return p.rtt_us / 1e6; });
  each(out, s.peers, "syncline_peer_sent_bytes_total", kCounter, "UDP payload sent.",
       [](P p) { return p.sent_bytes; });
  each(out, s.peers, "syncline_peer_received_bytes_total", kCounter, "UDP payload received.",
       [](P p) { return p.received_bytes; });
}

void add_folder_metrics(Families& out, const StatusReply& s) {
  using F = const FolderStatus&;
  each(out, s.folders, "syncline_folder_ok", kGauge, "0 while scanning, catching up or stopped.",
       [](F f) { return f.state == FolderState::ok ? 1 : 0; });
  each(out, s.folders, "syncline_folder_mass_changes", kGauge,
       "Alarms that wait for approve or reject.", [](F f) { return f.alarms.size(); });
  each(out, s.folders, "syncline_folder_history_bytes", kGauge,
       "Size of the old versions that this server keeps.", [](F f) { return f.history.bytes; });
  each(out, s.folders, "syncline_folder_history_start_seconds", kGauge,
       "Unix time back to which this server's history reaches; 0 if it is off.",
       [](F f) { return f.history.since.ms / 1000; });
  each(out, s.folders, "syncline_folder_stopped", kGauge,
       "1 when the server refuses to sync this folder.",
       [](F f) { return f.state == FolderState::stopped ? 1 : 0; });
  each(out, s.folders, "syncline_folder_files", kGauge, "Files in the folder.",
       [](F f) { return f.files; });
  each(out, s.folders, "syncline_folder_bytes", kGauge, "Total size of the files in the folder.",
       [](F f) { return f.bytes; });
  each(out, s.folders, "syncline_folder_directories", kGauge, "Directories in the folder.",
       [](F f) { return f.directories; });
  each(out, s.folders, "syncline_folder_pending", kGauge, "Versions known but not yet visible.",
       [](F f) { return f.pending; });
  each(out, s.folders, "syncline_folder_behind_seconds", kGauge,
       "Age of the oldest pending version, not counting large transfers.",
       [](F f) { return f.behind_seconds; });
  each(out, s.folders, "syncline_folder_missed_changes_total", kCounter,
       "Changed files that the watcher has missed, and a periodic scan has found.",
       [](F f) { return f.missed_changes; });
  each(out, s.folders, "syncline_folder_conflicts", kGauge, "Open conflicts.",
       [](F f) { return f.conflicts; });
  each(out, s.folders, "syncline_folder_recent_conflicts", kGauge,
       "Open conflicts that arose within the last week.",
       [](F f) { return f.conflicts - f.old_conflicts; });
}

}  // namespace

std::string metrics_text(const StatusReply& status, const std::vector<FileRequests>& requests) {
  Families out;
  add_node_metrics(out, status);
  if (status.uploads) add_upload_metrics(out, *status.uploads);
  add_barrier_metrics(out, status.barriers);
  add_peer_metrics(out, status);
  add_folder_metrics(out, status);
  each(out, requests, "syncline_file_requests_total", kCounter, "Requests of /v1/fetch, by result.",
       [](const FileRequests& r) { return r.count; });
  return prometheus::TextSerializer().Serialize(out);
}

}  // namespace syncline
