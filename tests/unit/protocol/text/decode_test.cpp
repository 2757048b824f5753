#include "protocol/text/decode.h"

#include <gtest/gtest.h>

namespace syncline {
namespace {

using namespace std::string_literals;

TEST(DecodeText, AByteOrderMarkDecides) {
  EXPECT_EQ(decode_text("\xef\xbb\xbfM\xc3\xbc"), "M\xc3\xbc");
  EXPECT_EQ(decode_text("\xff\xfeM\0\xfc\0\r\0\n\0"s), "M\xc3\xbc\r\n");
  EXPECT_EQ(decode_text("\xfe\xff\0M\0\xfc"s), "M\xc3\xbc");
  EXPECT_EQ(decode_text("\xff\xfe\x3d\xd8\x00\xde"s), "\xf0\x9f\x98\x80");
  EXPECT_EQ(decode_text("\xff\xfe"), "");
}

TEST(DecodeText, NothingElseIsGuessed) {
  for (const std::string& bytes : {""s, "M\xfcller"s, "a\0b\0"s, "\xff\xfeM\0x"s,
                                   "\xff\xfeM\0\x3d\xd8"s, "\xff\xfe\x00\xdeM\0"s})
    EXPECT_EQ(decode_text(bytes), bytes);
}

}  // namespace
}  // namespace syncline
