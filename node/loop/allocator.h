#pragma once

namespace syncline {

// Tells the allocator that pieces of contents come and go all the time: it then keeps their memory
// for the next ones, up to some 64 MiB, instead of getting each from the kernel, page by page, and
// giving it back. To be called once, before there are threads. tcmalloc, with which the node is
// built where there is one, does so by itself.
void tune_allocator();

// Gives the kernel what the allocator keeps, but for what the next burst will want. Thread-safe; to
// be called now and then, not often.
void release_memory();

}  // namespace syncline
