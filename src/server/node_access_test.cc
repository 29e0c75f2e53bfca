// Every call between nodes, asked by a node that no cluster has let in, as access_table.txt says.
#include <algorithm>
#include <future>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "cluster/node/metadata_end.h"
#include "cluster/peers/commit_call.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/peers/relayed_call.h"
#include "cluster/replicas/verify_call.h"
#include "cluster/rollback/mark_call.h"
#include "consensus/peer/peer_transport.h"
#include "groups/group_calls.h"
#include "groups/pending_transactions.h"
#include "server/access_table_testing.h"
#include "server/secure_dialer.h"
#include "server/secure_testing.h"
#include "transactions/transaction_calls.h"

namespace cairn::server {
namespace {

constexpr std::pair<const char*, uint16_t> kPeerMethods[] = {
    {"Join", cluster::calls::Join::kMethod},
    {"Greeting", cluster::calls::Greeting::kMethod},
    {"Form", cluster::calls::Form::kMethod},
    {"Command", cluster::calls::RunCommand::kMethod},
    {"Commit", cluster::calls::Commit::kMethod},
    {"Produce", cluster::calls::Produce::kMethod},
    {"Leads", cluster::calls::Leads::kMethod},
    {"Members", cluster::calls::Members::kMethod},
    {"Report", cluster::calls::Report::kMethod},
    {"Explain", cluster::calls::Explain::kMethod},
    {"Transfer", cluster::calls::Transfer::kMethod},
    {"Entries", cluster::calls::Entries::kMethod},
    {"Damage", cluster::calls::Damage::kMethod},
    {"Inquiry", cluster::calls::Inquire::kMethod},
    {"Farewell", cluster::calls::Farewell::kMethod},
    {"Shortage", cluster::calls::Shortage::kMethod},
    {"Groups", groups::kGroupsMethod},
    {"Clock", cluster::calls::Clock::kMethod},
    {"ConfirmClock", cluster::calls::ConfirmClock::kMethod},
    {"Room", cluster::calls::Room::kMethod},
    {"Read", cluster::calls::Read::kMethod},
    {"Probe", cluster::calls::Probe::kMethod},
    {"Reach", cluster::calls::Reach::kMethod},
    {"Kafka", cluster::calls::Kafka::kMethod},
    {"Clean", cluster::calls::Clean::kMethod},
    {"Lagging", cluster::calls::Lagging::kMethod},
    {"LoadEntries", cluster::calls::LoadEntries::kMethod},
    {"Balance", cluster::calls::Balance::kMethod},
    {"ProduceTransactional", cluster::calls::ProduceTransactional::kMethod},
    {"ProduceInChain", cluster::calls::ProduceInChain::kMethod},
    {"ProduceWithSender", cluster::calls::ProduceWithSender::kMethod},
    {"ReadWithEnds", cluster::calls::ReadWithEnds::kMethod},
    {"Transaction", transactions::RequestCall::kMethod},
    {"ListTransactions", transactions::ListCall::kMethod},
    {"MonotonicClock", transactions::ClockCall::kMethod},
    {"OffsetsArrival", transactions::OffsetsArrivalCall::kMethod},
    {"QuotaUsage", cluster::calls::QuotaUsage::kMethod},
    {"ListEnds", cluster::calls::ListEnds::kMethod},
    {"AcceptEnds", cluster::calls::AcceptEnds::kMethod},
    {"NoteLoss", cluster::calls::NoteLoss::kMethod},
    {"PendingTransactions", groups::PendingTransactionsCall::kMethod},
    {"FindMetadataEnd", cluster::calls::FindMetadataEnd::kMethod},
    {"ReachMetadata", cluster::calls::ReachMetadata::kMethod},
    {"ReportChanges", cluster::calls::ReportChanges::kMethod},
    {"Contacts", cluster::calls::Contacts::kMethod},
    {"VerifyLog", cluster::calls::VerifyLog::kMethod},
    {"TellMark", cluster::calls::TellMark::kMethod},
    {"Relayed", cluster::RelayedCall::kMethod},
};

// A node with a certificate that no cluster has let in yet.
class NewNodeTest : public SecureFixture, public consensus::PeerTransport::Handler {
 protected:
  void SetUp() override {
    SecureFixture::SetUp();
    const security::TlsIdentityFiles files{
        .server = {}, .peer = Issue(NodeRequest("node-2")), .nodes = {}};
    tls_.emplace(
        security::TlsIdentity::Make(files, security::ReadTlsIdentity(*fs_, files).value()).value());
    dialer_.emplace(loop_, loop_, *tls_, security::NodeRule(), consensus::kPeerFirstByte);
    transport_.emplace(
        consensus::PeerTransport::Dependencies{.loop = &loop_,
                                               .clock = &env::SystemClock(),
                                               .random = &env::SystemRandom(),
                                               .dialer = &*dialer_,
                                               .handler = this},
        consensus::PeerTransport::Options{
            .identity = {.node_uuid = base::Uuid::FromRandom(3, 4), .name = "node-2"}});
  }
  void TearDown() override {
    std::promise<void> stopped;
    transport_->Stop([&] { stopped.set_value(); });
    stopped.get_future().wait();
  }

  void OnMessage(NodeId /*from*/, GroupId /*group*/, consensus::Message /*message*/) override {}
  void OnRequest(const consensus::PeerIdentity& /*from*/, uint16_t /*method*/,
                 std::string /*payload*/, consensus::PeerResponder /*responder*/) override {}

  absl::Status Ask(uint16_t method) {
    std::promise<absl::Status> answered;
    // The first byte of a group call names its kind.
    transport_->CallAddress(
        server_->address(), method, method == groups::kGroupsMethod ? "\1" : "", 30'000'000'000,
        [&](const absl::StatusOr<std::string>& answer) { answered.set_value(answer.status()); });
    return answered.get_future().get();
  }

  std::optional<security::CurrentTls> tls_;
  std::optional<SecureDialer> dialer_;
  std::optional<consensus::PeerTransport> transport_;
};

TEST_F(NewNodeTest, MayAskWhatTheTableSays) {
  std::map<std::string, AccessRow> rows;
  for (AccessRow& row : ReadAccessTable()) {
    if (row.is_of("node.")) rows.emplace(row.name(), std::move(row));
  }
  constexpr uint16_t kBeyondAll = 64;
  for (uint16_t number = 1; number < kBeyondAll; ++number) {
    const absl::Status status = Ask(number);
    const auto* const method =
        std::ranges::find(kPeerMethods, number, &std::pair<const char*, uint16_t>::second);
    if (method == std::end(kPeerMethods)) {
      EXPECT_TRUE(absl::IsUnimplemented(status))
          << "the call " << number << " of nodes is missing here and in access_table.txt";
      continue;
    }
    ASSERT_TRUE(rows.contains(method->first)) << method->first << " is missing in access_table.txt";
    const bool refused =
        std::string(status.message()).find("only members of the cluster") != std::string::npos;
    EXPECT_EQ(refused, rows.at(method->first).callers == "member")
        << method->first << ": " << status;
  }
}

}  // namespace
}  // namespace cairn::server
