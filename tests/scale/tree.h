#pragma once
#include <memory>

#include "storage/disk/disk_state.h"
#include "tests/scale/shared_kv.h"

// A synthetic tree. Its records are computed from names and numbers, without a disk.
namespace syncline::scale {

inline constexpr std::uint64_t kEpochMs =
    1'700'000'000'000;  // of the simulation; the tree is older
inline constexpr std::uint64_t kFileBytes = 4096;
inline constexpr std::size_t kFilesPerDirectory = 1000;

NodeId node_id(std::size_t node);
Key32 actor_secret(std::size_t node, std::size_t start);  // `start` counts from 0
std::string file_path(std::size_t number);

DiskState file_on_disk(const std::string& path, std::uint64_t version,
                       std::uint64_t size = kFileBytes);
DiskState directory_on_disk();
// Returns incompressible bytes derived from `hash`. They do not match the hash; nothing checks
// that.
Bytes content_of(const Hash128& hash, std::uint64_t offset, std::size_t size);

// The index of a node that has `records` files and directories, written in turn by all actors that
// `nodes` nodes took at `starts` starts each.
std::shared_ptr<const Image> make_image(std::size_t records, std::size_t nodes, std::size_t starts);

}  // namespace syncline::scale
