#pragma once
#include <cstddef>

#include "protocol/limits.h"

namespace syncline {

// The limits of the queues between a folder's watcher and its index. The product uses these values.
// The simulator shrinks them, so that a few files reach what otherwise takes thousands. Replication
// must be correct with any values of at least 1.
struct QueueLimits {
  // If more paths wait for a read, one scan of the folder replaces them.
  std::size_t waiting_paths = limits::debounce_queue_paths;
  // How many of those reads are dropped in one step.
  std::size_t collapsed_at_once = 8192;
  // If this many reads wait in a group (see PathTable::enqueue()), further ones are a *burst*, such
  // as an archive that is being unpacked, and get bulk priority.
  std::size_t burst_reads = 32;
  // If this many deletions wait in one directory, a scan of it takes the place of further ones.
  std::size_t waiting_deletions = 16'384;
  // A pass of PathTable::next_read() over the queue gives up after skipping this many blocked
  // reads. The next pass follows when a job ends.
  std::size_t passed_over = 256;
  // How many reads of small files a bulk priority may have running.
  std::size_t running_reads = 64;
  // Small files come by the hundred, so one worker reads several in one go.
  std::size_t reads_per_batch = 16;

  // More scans than these in the Debouncer, or in the ScanQueue, become one scan of the folder.
  std::size_t debounced_scans = 1024, queued_scans = 16'384;
  // A newly watched directory with so many known paths is scanned, and not checked path by path.
  std::size_t rechecked_paths = 512;
  // A scan pauses while so many of its reads have not ended.
  std::size_t scan_backlog = 8192;
  // How many entries a scan compares in one task.
  std::size_t slice_entries = 2000;
  // How many events the loop takes from the watcher in one turn.
  std::size_t events_at_once = 512;
  // How many paths below a removed directory are published as deleted in one step.
  std::size_t removed_at_once = 256;
};

}  // namespace syncline
