// invent-members HOME COUNT signed|unsigned: writes member records into the index of a stopped
// node, as an attacker on that server could. The node spreads them at its next start.
#include <sodium.h>

#include "node/home/home.h"
#include "storage/index/index.h"

int main(int argc, char** argv) {
  using namespace syncline;
  if (argc != 4 || sodium_init() < 0) return 2;
  const Home home = load_home(argv[1]).value();
  KvOptions options;
  options.directory = home.path + "/index";
  const auto kv = open_lmdb_kv(options).value();
  const auto index = Index::open(*kv).value();
  Dot dot;
  randombytes_buf(dot.actor.bytes.data(), ActorId::size);
  while (dot.seq < std::stoull(argv[2])) {
    Member ghost = make_member(make_identity(), home.cluster.cluster,
                               "ghost" + std::to_string(++dot.seq), {}, home.identity.node);
    ghost.extensions.assign(600, 'x');  // a full list is then larger than any other file of a home
    if (std::string_view(argv[3]) == "signed")
      sign_admission(ghost, home.cluster.cluster, home.identity.signing);
    const Record record{.path = member_path(ghost.node),
                        .content = {.kind = Kind::value, .target = encode_member(ghost)},
                        .dot = dot};
    index->put(kClusterFolder, record.path, {record});
  }
  index->advance(dot.actor, dot.seq);
  if (!index->commit()) return 1;
  kv->flush_wait();
}
