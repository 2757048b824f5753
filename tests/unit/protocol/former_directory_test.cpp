#include "protocol/former_directory.h"

#include <gtest/gtest.h>

#include "protocol/codec.h"
#include "protocol/limits.h"
#include "protocol/log_head.h"

namespace syncline::former_directory_cases {
namespace {

Content directory_with(std::size_t metadata_bytes) {
  return {.kind = Kind::directory, .mode = 02750, .metadata = Bytes(metadata_bytes, 'd')};
}

// Returns the record as a peer gets it, with the longest signature.
Record signed_and_sent(const Record& record) {
  std::vector<Record> batch(kRecordsPerSignature, record);
  std::vector<Record*> pointers;
  for (Record& each : batch) pointers.push_back(&each);
  LogSigner({}, {}).sign(pointers);
  Writer out;
  write(out, batch.front());
  Reader in(out.data());
  Record received = read_record(in);
  EXPECT_TRUE(in.done());
  return received;
}

TEST(FormerDirectory, IsSentBesideTheLargestMetadata) {
  for (const std::size_t own : {std::size_t{0}, std::size_t{9}, limits::metadata_bytes}) {
    Record record{.folder = 1, .path = "a", .dot = {{}, 1}};
    if (own > 0) record.content = {.kind = Kind::file, .metadata = Bytes(own, 'f')};
    const Content directory = directory_with(limits::metadata_bytes - own);
    remember_directory(record, directory);
    const Record received = signed_and_sent(record);
    EXPECT_EQ(received.content, record.content);
    EXPECT_EQ(last_directory(received), directory);
  }
}

TEST(FormerDirectory, BecomesPrivateIfItsAclDoesNotFit) {
  Record record{.content = {.kind = Kind::file, .metadata = "f"}};
  remember_directory(record, directory_with(limits::metadata_bytes));
  EXPECT_EQ(last_directory(record), (Content{.kind = Kind::directory, .mode = 0700}));
}

TEST(FormerDirectory, ReplacesAnEarlierOneAndKeepsUnknownFields) {
  Record record{.extensions = "\1\1s\7\3new"};
  remember_directory(record, directory_with(1));
  remember_directory(record, directory_with(2));
  EXPECT_EQ(last_directory(record), directory_with(2));
  EXPECT_TRUE(record.extensions.ends_with("\7\3new"));
}

TEST(FormerDirectory, MalformedExtensionsGiveNoDirectory) {
  for (const char* extensions : {"", "\3", "\3\11short", "\3\1\2", "\3\4\3\1t\2", "\1\77\3"})
    EXPECT_FALSE(last_directory({.extensions = extensions})) << extensions;
}

}  // namespace
}  // namespace syncline::former_directory_cases
