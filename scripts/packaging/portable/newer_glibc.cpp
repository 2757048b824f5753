// The two functions that Debian 12's C++ runtime wants from a glibc newer than 2.34. The linker's
// --wrap sends its calls here.
#include <dlfcn.h>
#include <link.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>
#include <span>

namespace {

struct Search {
  std::uintptr_t address;
  void* unwind_table = nullptr;
};

// Returns 1, which ends the search, if `object` holds the address.
int search_object(dl_phdr_info* object, std::size_t, void* data) {
  Search& search = *static_cast<Search*>(data);
  bool holds_address = false;
  void* unwind_table = nullptr;
  for (const auto& segment : std::span(object->dlpi_phdr, object->dlpi_phnum)) {
    const std::uintptr_t start = object->dlpi_addr + segment.p_vaddr;
    if (segment.p_type == PT_GNU_EH_FRAME) unwind_table = reinterpret_cast<void*>(start);
    if (segment.p_type == PT_LOAD && search.address - start < segment.p_memsz) holds_address = true;
  }
  if (!holds_address) return 0;
  search.unwind_table = unwind_table;
  return 1;
}

}  // namespace

// New in glibc 2.35. libgcc calls it for each frame that an exception passes, and reads only
// `dlfo_eh_frame`.
extern "C" int __wrap__dl_find_object(void* address, dl_find_object* found) {
  Search search{reinterpret_cast<std::uintptr_t>(address)};
  if (dl_iterate_phdr(search_object, &search) == 0) return -1;
  *found = {};
  found->dlfo_eh_frame = search.unwind_table;
  return 0;
}

// New in glibc 2.36. std::random_device calls it. Like glibc's, it cannot report a failure.
extern "C" std::uint32_t __wrap_arc4random() {
  std::uint32_t value = 0;
  if (getentropy(&value, sizeof value) != 0) std::abort();
  return value;
}
