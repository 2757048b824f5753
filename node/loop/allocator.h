#pragma once

namespace syncline {

// Makes malloc keep up to about 64 MiB of freed buffers, which saves page faults during transfers.
// Call once, before starting threads.
void tune_allocator();

// Gives new threads stacks of 8 MiB, whatever `ulimit -s` says. The JSON library copies values by
// recursion, and one deeply nested request overflows 2 MiB. Call once, before starting threads.
void set_thread_stack_size();

// Returns most cached free memory to the kernel. Thread-safe but slow: call it rarely.
void release_memory();

}  // namespace syncline
