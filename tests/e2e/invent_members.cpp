// invent-members HOME COUNT signed|unsigned: writes member records into the index of a stopped
// node, as an attacker on that server could. The node spreads them at its next start.
#include <sodium.h>

#include "node/daemon/drivers/replica_driver.h"

int main(int argc, char** argv) {
  using namespace syncline;
  if (argc != 4 || sodium_init() < 0) return 2;
  const Home home = load_home(argv[1]).value();
  KvOptions options;
  options.directory = home.path + "/index";
  ReplicaDriver driver;  // signs the log, as the attacker can
  if (!driver.open(home, options)) return 1;
  const Token token{home.cluster.cluster, {}, home.identity.link.secret, WallTime{1}};
  ClusterKey key = key_of(token);  // an invitation: only an inviter heeds its end
  sign(key, home.cluster.cluster, home.identity.signing);
  driver.replica().put_value(key_path(key.admitter), encode_key(key), current_time());
  for (int number = 1; number <= std::stoi(argv[2]); ++number) {
    Member ghost = make_member(make_identity(), home.cluster.cluster,
                               "ghost" + std::to_string(number), {}, key.admitter);
    ghost.extensions.assign(600, 'x');  // a full list is then larger than any other file of a home
    if (std::string_view(argv[3]) == "signed") ghost = with_admission(ghost, token);
    driver.replica().put_value(member_path(ghost.node), encode_member(ghost), current_time());
  }
  driver.post(Tick{});
  driver.step();
  if (!driver.commit()) return 1;
  driver.kv().flush_wait();
}
