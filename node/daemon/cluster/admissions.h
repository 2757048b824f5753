#pragma once
#include "node/daemon/drivers/member_driver.h"
#include "protocol/preview.h"

namespace syncline {

// Carries out `cluster invite` and `key`, and answers join requests. node/membership/admission.h
// has the decisions.
class Admissions {
 public:
  struct Caller {  // as authenticated by the handshake
    Key32 key;
    TokenId token_id;
    std::string address;
  };
  struct Answer {
    Bytes reply;         // send it after the next commit
    NodeId requester{};  // as in Admission
    bool reads_proof = false;
  };
  // `first_folder` returns the folder that a new member gets, and `more_folders` those that its
  // administrator must add.
  Admissions(const Home& home, ReplicaDriver& driver, MemberDriver& members,
             std::function<HomeFolder()> first_folder,
             std::function<std::vector<FolderPlace>()> more_folders)
      : home_(home),
        driver_(driver),
        members_(members),
        first_folder_(std::move(first_folder)),
        more_folders_(std::move(more_folders)) {}

  void invite(const InviteRequest& request, ControlAnswer answer);
  void issue(ControlAnswer answer);
  void revoke(const KeyRevokeRequest& request, ControlAnswer answer);
  KeysReply list() const { return members_.list_keys(context().now); }

  // Returns what this node knows now. Valid until the members change.
  AdmitContext context() const;
  // Returns nullopt if the key is unknown. A closed key opens a link, so that its holder learns why
  // it is refused, and so that the members which it has admitted can send join requests.
  std::optional<Key32> token_secret(const TokenId& token_id) const;
  bool is_open(const TokenId& token_id) const;  // the key may admit a new member
  // Admits or refuses the caller, or answers its dry run.
  Answer answer(const Caller& caller, BytesView message);

 private:
  void answer_when_stored(ControlReply reply, ControlAnswer answer);
  Bytes answer_dry_run(const Caller& caller, const PreviewQuery& query) const;

  const Home& home_;
  ReplicaDriver& driver_;
  MemberDriver& members_;
  const std::function<HomeFolder()> first_folder_;
  const std::function<std::vector<FolderPlace>()> more_folders_;
  std::string last_refusal_;  // a refused node asks again every second
};

}  // namespace syncline
