#include "security/users/scram_client.h"

#include <gtest/gtest.h>

namespace cairn::security {
namespace {

TEST(ScramClientTest, FollowsTheExampleOfRfc7677) {
  ScramClient client(ScramHash::kSha256, "user", "pencil", "rOprNGfwEbeRWgbNEkqO");
  EXPECT_EQ(client.FirstMessage(), "n,,n=user,r=rOprNGfwEbeRWgbNEkqO");
  EXPECT_FALSE(client.CheckServer("v=").ok()) << "before the challenge";
  const std::string nonce = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
  EXPECT_EQ(client.FinalMessage(nonce + ",s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096").value(),
            "c=biws," + nonce + ",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=");
  EXPECT_TRUE(client.CheckServer("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=").ok());
  EXPECT_FALSE(client.CheckServer("v=7rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=").ok());
}

TEST(ScramClientTest, EscapesTheUserAndRejectsWeakOrForeignChallenges) {
  ScramClient client(ScramHash::kSha512, "a=b,c", "pencil", "ours");
  EXPECT_EQ(client.FirstMessage(), "n,,n=a=3Db=2Cc,r=ours");
  for (const char* challenge : {"", "r=theirs,s=AAAA,i=4096", "r=ours1,s=AAAA,i=1",
                                "r=ours1,s=AAAA,i=2000000000", "r=ours1,s=*,i=4096"}) {
    EXPECT_TRUE(absl::IsInvalidArgument(client.FinalMessage(challenge).status())) << challenge;
  }
}

}  // namespace
}  // namespace cairn::security
