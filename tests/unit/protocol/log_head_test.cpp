#include "protocol/log_head.h"

#include <gtest/gtest.h>

namespace syncline::log_head_cases {
namespace {

TEST(RecordSignature, HoldsForEachRecordOfABatchAndForNoOther) {
  LogSigner signer({{1}}, {{2}}), stranger({{1}}, {{3}});
  RecordVerifier verifier(100);
  for (std::size_t count = 1; count <= kRecordsPerSignature; ++count) {
    std::vector<Record> records(count, {.folder = 1, .path = "a"});
    std::vector<Record*> batch;
    for (Record& record : records) {
      batch.push_back(&record);
      record.dot = {signer.actor(), batch.size()};
    }
    signer.sign(batch);
    for (Record& record : records) {
      EXPECT_TRUE(verifier.is_authentic(record, signer.head_at(1)));
      EXPECT_FALSE(verifier.is_authentic(record, stranger.head_at(1)));
      ++record.dot.seq;
      EXPECT_FALSE(verifier.is_authentic(record, signer.head_at(1)));
    }
  }
}

TEST(LogHead, ProvesItsOwnPositionAndNoLaterOne) {
  LogSigner signer({{1}}, {{2}});
  LogHead before = signer.head_at(1);
  for (const std::uint64_t seq : {2u, 9u, 255u, 256u, 257u, 100'000u}) {
    const LogHead head = signer.head_at(seq);
    for (const LogHead* earlier : {&before, static_cast<LogHead*>(nullptr)}) {
      EXPECT_TRUE(verify(head, signer.actor(), earlier)) << seq;
      for (const auto spoil :
           {+[](LogHead& h) { ++h.seq; }, +[](LogHead& h) { h.seq += kChainLength; },
            +[](LogHead& h) { ++h.node.bytes[0]; }, +[](LogHead& h) { ++h.link.bytes[0]; },
            +[](LogHead& h) { ++h.signature.bytes[0]; }}) {
        LogHead forged = head;
        spoil(forged);
        EXPECT_FALSE(verify(forged, signer.actor(), earlier)) << seq;
      }
    }
    before = head;
  }
  EXPECT_FALSE(verify(LogSigner({{1}}, {{3}}).head_at(1), signer.actor()));
}

}  // namespace
}  // namespace syncline::log_head_cases
