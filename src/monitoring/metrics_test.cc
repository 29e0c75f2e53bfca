// GET /metrics: every metric of the table exists, moves with its event, and is shown only to
// permitted callers.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "cairn/queue_consumer.h"
#include "cairn/transactions.h"
#include "env/raw_client_testing.h"
#include "monitoring/group_client_testing.h"
#include "monitoring/scrape_testing.h"
#include "server/secure_testing.h"

namespace cairn::server {
namespace {

using telemetry::MetricSpec;
using testing::HasSubstr;
using testing::StartsWith;

std::string Rpcs(const std::string& method, const std::string& code) {
  return "cairn_rpc_requests_total{method=\"" + method + "\",code=\"" + code + "\"}";
}

// A client that follows the topic "default" from its beginning.
class Follower {
 public:
  explicit Follower(const std::shared_ptr<grpc::Channel>& channel)
      : stub_(logapi::v1::Log::NewStub(channel)) {
    context_.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(60));
    reader_ = stub_->ConsumeStream(&context_, {});
  }
  ~Follower() { Cancel(); }
  Follower(const Follower&) = delete;
  Follower& operator=(const Follower&) = delete;

  bool ReadOne() {
    logapi::v1::ConsumeResponse response;
    return reader_->Read(&response);
  }
  void Cancel() { context_.TryCancel(); }

 private:
  const std::unique_ptr<logapi::v1::Log::Stub> stub_;
  grpc::ClientContext context_;
  std::unique_ptr<grpc::ClientReader<logapi::v1::ConsumeResponse>> reader_;
};

// A server with every feature that has metrics: TLS, a policy, an audit log, an archive.
class MetricsTest : public SecureFixture {
 protected:
  void SetUp() override {
    SetPolicy(
        "p, alice, *, produce, allow\np, alice, *, consume, allow\np, alice, unknown, produce, "
        "allow\np, alice, default, consume, allow\np, alice, group:readers, consume, allow\n");
    Write("crl.pem", security::MakeRevocationList(authority_, {}, now_s_, 30).value());
    StartServer();
    scraper_ = Issue(ClientRequest("prometheus"));
  }

  ServerConfig Config() override {
    ServerConfig config = SecureFixture::Config();
    config.audit.path = File("audit.log");
    config.audit.which = security::AuditedDecisions::kDenials;  // the set-up writes no lines
    config.server_tls.revocations = File("crl.pem");
    config.archive.url = "file://" + File("archive");
    return config;
  }

  void SetPolicy(const std::string& rules) const {
    WritePolicy("p, prometheus, *, describe, allow\n" + rules);
  }

  monitoring::Scrape Now() { return monitoring::Scrape(GetOver(scraper_, "/metrics")); }

  // Waits until the series has grown by exactly `more`.
  void ExpectGrown(const monitoring::Scrape& before, const std::string& series, double more) {
    EXPECT_TRUE(Await([&] { return Now()[series] == before[series] + more; }))
        << series << " was " << before[series] << ", is " << Now()[series];
  }

  void ConsumeOne(const std::shared_ptr<grpc::Channel>& channel) {
    grpc::ClientContext context;
    SetDeadline(context);
    logapi::v1::ConsumeResponse response;
    const auto stub = logapi::v1::Log::NewStub(channel);
    ASSERT_TRUE(stub->Consume(&context, {}, &response).ok());
  }

  // Waits until a consumer group has read a record.
  void MakeGroup() {
    const security::TlsFiles alice = Issue(ClientRequest("alice"));
    kafka::FindCoordinatorRequest find;
    find.keys = {"readers"};
    const std::string no_frame(4, '\xff');  // it ends the connection
    const std::string requests =
        monitoring::KafkaFrame(find, 4, 1) +
        monitoring::KafkaFrame(monitoring::CommitOf("readers", "default", 0, 0), 8, 2) + no_frame;
    ASSERT_TRUE(Await([&] {
      Converse(alice, {}, "", requests);
      return Now().Shows(SpecOf(telemetry::Metric::kGroupCommitted));
    }));
  }

  security::TlsFiles scraper_;
};

class AllMetricsTest : public MetricsTest {
 protected:
  void MakeTransactionAndQueue() {
    SetPolicy(
        "p, alice, *, consume, allow\np, alice, transaction:t, produce, allow\np, alice, default, "
        "produce, allow\np, alice, default, consume, allow\np, alice, group:q, consume, allow\n");
    server_->Reload(Config());
    const security::TlsFiles alice = Issue(ClientRequest("alice"));
    const auto client = Client::Create(
        {.address = server_->address(), .tls = {alice.authorities, alice.certificate, alice.key}});
    ASSERT_TRUE(Await([&] {
      const auto producer = TransactionalProducer::Create(client.value(), {.id = "t"});
      return producer.ok() && (*producer)->Produce("default", {.value = ""}).ok() &&
             (*producer)->Commit().ok();
    }));
    // The job is released, and so stays the oldest one.
    QueueConsumer queue(client.value(), {.group = "q", .topics = {"default"}});
    ASSERT_TRUE(Await([&] {
      const auto job = queue.Next(/*wait_ms=*/1000);
      return job.ok() && job->has_value();
    }));
  }

  ServerConfig Config() override {
    ServerConfig config = MetricsTest::Config();
    config.passwords = true;  // beside certificates
    return config;
  }
};

TEST_F(AllMetricsTest, ShowsEveryMetricOfTheTable) {
  const Follower follower(ChannelOf("alice"));
  ASSERT_TRUE(
      Await([&] { return Now()[monitoring::OfPartition("cairn_partition_consumers")] == 1; }));
  MakeGroup();
  MakeTransactionAndQueue();
  server_->node().commands().Run(
      cluster::SetQuota{{.topics = ""}, {{cluster::QuotaKey::kPartitions, 100}}},
      [](const auto&) {});
  EXPECT_TRUE(Await([&] { return Now().Shows(SpecOf(telemetry::Metric::kQuotaUsed)); }));
  // The size of the archive and the age of a job are looked up in the background.
  monitoring::Scrape scrape = Now();
  EXPECT_TRUE(Await([&] {
    scrape = Now();
    return std::ranges::all_of(telemetry::MetricTable(),
                               [&](const MetricSpec& metric) { return scrape.Shows(metric); });
  }));
  EXPECT_THAT(scrape.head(),
              HasSubstr("Content-Type: text/plain; version=0.0.4; charset=utf-8\r\n"));
  for (const MetricSpec& metric : telemetry::MetricTable()) {
    EXPECT_TRUE(scrape.Shows(metric)) << metric.name;
  }
}

TEST_F(MetricsTest, PrometheusFindsNothingToSayAboutIt) {
  ASSERT_TRUE(ProduceOver(ChannelOf("alice")).ok());
  Write("scrape", Now().text());
  const std::string command =
      "promtool check metrics < " + File("scrape") + " > " + File("said") + " 2>&1";
  const int status = std::system(command.c_str());
  std::ifstream said(File("said"));
  EXPECT_EQ(status, 0) << said.rdbuf();
}

TEST_F(MetricsTest, CountsWhatIsProducedAndConsumed) {
  const auto alice = ChannelOf("alice");
  const monitoring::Scrape before = Now();
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(ProduceOver(alice).ok());
  ConsumeOne(alice);
  const std::string produce = "/log.v1.Log/Produce";
  ExpectGrown(before, Rpcs(produce, "OK"), 3);
  ExpectGrown(before, "cairn_rpc_duration_seconds_count{method=\"" + produce + "\"}", 3);
  ExpectGrown(before, Rpcs("/log.v1.Log/Consume", "OK"), 1);
  const monitoring::Scrape after = Now();
  const auto grown = [&](const std::string& series) { return after[series] - before[series]; };
  EXPECT_EQ(grown("cairn_produce_duration_seconds_count"), 3);
  EXPECT_GT(grown("cairn_produce_duration_seconds_sum"), 0);
  EXPECT_EQ(grown("cairn_appended_records_total"), 3);
  EXPECT_GT(grown("cairn_appended_bytes_total"), 0);
  EXPECT_GE(grown("cairn_fsync_duration_seconds_count"), 1);
  EXPECT_GT(grown("cairn_fsync_duration_seconds_sum"), 0);
  EXPECT_EQ(grown("cairn_commit_group_entries_sum"), 3);
  EXPECT_EQ(grown("cairn_journaled_writes_total") + grown("cairn_direct_writes_total"),
            grown("cairn_commit_group_entries_count"));
  EXPECT_GT(after["cairn_tail_cache_bytes"], 0);
  EXPECT_GT(after["cairn_disk_free_bytes"], 0);
  EXPECT_EQ(after["cairn_disk_writable"], 1);
  EXPECT_TRUE(Await([&] { return Now()["cairn_clock_right"] == 1; }));
  EXPECT_EQ(grown(monitoring::OfPartition("cairn_partition_produced_records_total")), 3);
  EXPECT_GE(grown(monitoring::OfPartition("cairn_partition_produced_bytes_total")), 3);
  EXPECT_EQ(grown(monitoring::OfPartition("cairn_partition_consumed_records_total")), 1);
  EXPECT_GE(grown(monitoring::OfPartition("cairn_partition_consumed_bytes_total")), 1);
  EXPECT_EQ(after[monitoring::OfPartition("cairn_partition_high_watermark")], 3);
  EXPECT_EQ(after[monitoring::OfPartition("cairn_partition_log_end")], 3);
  EXPECT_EQ(after[monitoring::OfPartition("cairn_partition_log_start")], 0);
  EXPECT_GT(grown(monitoring::OfPartition("cairn_partition_size_bytes")), 0);
  EXPECT_EQ(after[monitoring::OfPartition("cairn_partition_segments")], 1);
}

// A client that reads nothing gets only as much as gRPC's windows hold.
TEST_F(MetricsTest, TellsHowFarTheSlowestConsumerIsBehind) {
  const std::string consumers = monitoring::OfPartition("cairn_partition_consumers");
  const std::string lag = monitoring::OfPartition("cairn_consumer_lag_records");
  EXPECT_EQ(Now()[consumers], 0);
  EXPECT_FALSE(Now().Has(lag)) << "nobody is behind";
  const auto alice = ChannelOf("alice");
  Follower slow(alice);
  ASSERT_TRUE(Await([&] { return Now()[consumers] == 1; }));
  EXPECT_EQ(Now()["cairn_rpc_streams"], 1);
  EXPECT_EQ(Now()[lag], 0);
  constexpr int kRecords = 40;
  const std::string large(500'000, 'x');
  for (int i = 0; i < kRecords; ++i) ASSERT_TRUE(ProduceOver(alice, "", large).ok());
  EXPECT_TRUE(Await([&] { return Now()[lag] > 0; }));
  {
    Follower quick(ChannelOf("alice"));
    for (int i = 0; i < kRecords; ++i) ASSERT_TRUE(quick.ReadOne());
    EXPECT_TRUE(Await([&] { return Now()[consumers] == 2; }));
    EXPECT_GT(Now()[lag], 0) << "of the slowest";
  }
  EXPECT_TRUE(Await([&] { return Now()[consumers] == 1; }));
  for (int i = 0; i < kRecords; ++i) ASSERT_TRUE(slow.ReadOne());
  EXPECT_TRUE(Await([&] { return Now().Has(lag) && Now()[lag] == 0; }));
  slow.Cancel();
  EXPECT_TRUE(Await([&] { return Now()[consumers] == 0 && !Now().Has(lag); }));
  EXPECT_TRUE(Await([&] { return Now()["cairn_rpc_streams"] == 0; }));
}

TEST_F(MetricsTest, CountsErrorsByCode) {
  const auto alice = ChannelOf("alice");
  const monitoring::Scrape before = Now();
  EXPECT_FALSE(ProduceOver(alice, "unknown").ok());
  EXPECT_FALSE(ProduceOver(ChannelOf("mallory")).ok());
  ExpectGrown(before, Rpcs("/log.v1.Log/Produce", "NOT_FOUND"), 1);
  ExpectGrown(before, Rpcs("/log.v1.Log/Produce", "PERMISSION_DENIED"), 1);
  ExpectGrown(before, Rpcs("/log.v1.Log/Produce", "OK"), 0);
  ExpectGrown(before, "cairn_audit_records_written_total", 1);
}

TEST_F(MetricsTest, CountsConnectionsByProtocolAndReasonOfRefusal) {
  const monitoring::Scrape before = Now();
  env::RawClient(server_->address()).Send("GET / HTTP/1.1\r\n\r\n");
  ExpectGrown(before, "cairn_connections_refused_total{reason=\"plaintext\"}", 1);
  EXPECT_EQ(GetOver({.authorities = File("ca.pem")}, "/livez"), "");
  ExpectGrown(before, "cairn_connections_refused_total{reason=\"tls\"}", 1);
  ASSERT_TRUE(ProduceOver(ChannelOf("alice")).ok());
  ExpectGrown(before, "cairn_connections_accepted_total{protocol=\"grpc\"}", 1);
  const monitoring::Scrape after = Now();
  const std::string http = "cairn_connections_accepted_total{protocol=\"http\"}";
  EXPECT_GT(after[http], before[http]) << "scrapes are such";
  EXPECT_GE(after["cairn_connections"], 1);
}

TEST_F(MetricsTest, FollowsPolicyAndCertificates) {
  const monitoring::Scrape before = Now();
  EXPECT_EQ(before["cairn_policy_version"], 1);
  EXPECT_EQ(before[R"(cairn_authorization_info{source="policy_file"})"], 1);
  SetPolicy("p, alice, *, consume, allow\n");
  server_->Reload(Config());
  ExpectGrown(before, "cairn_policy_version", 1);
  ExpectGrown(before, "cairn_security_reloads_total", 1);
  Replace("policy.csv", "p, \"broken\n");
  server_->Reload(Config());
  EXPECT_TRUE(Await([&] { return Now()["cairn_security_reload_failures_total"] >= 1; }));
  EXPECT_EQ(Now()["cairn_policy_version"], 2);
  for (const char* name : {"server", "peer"}) {
    EXPECT_EQ(Now()[base::StrCat("cairn_tls_certificate_expiry_timestamp_seconds{certificate=\"",
                                 name, "\"}")],
              now_s_ + 60 * kDayS);
  }
  EXPECT_EQ(Now()["cairn_tls_revocation_list_expiry_timestamp_seconds{certificate=\"server\","
                  "authority=\"cairn test CA\"}"],
            now_s_ + 30 * kDayS);
}

TEST_F(MetricsTest, ShowsAtOnceThatTheNodeCouldNotRestart) {
  EXPECT_EQ(Now().Sum("cairn_restart_blocked"), 0);
  Replace("policy.csv", "p, \"broken\n");
  const monitoring::Scrape scrape = Now();
  EXPECT_EQ(scrape.Sum("cairn_restart_blocked"), 1);
  EXPECT_THAT(scrape.text(), HasSubstr("cause=\"" + File("policy.csv")));
}

TEST_F(MetricsTest, WarnsOfAnAuthorityThatExpiresBeforeTheCertificate) {
  const std::string warning = "cairn_tls_expiry_warning_timestamp_seconds";
  EXPECT_EQ(Now().Sum(warning), 0);

  const int64_t expiry_s = now_s_ + 9 * kDayS;
  security::CertificateRequest request = ClientRequest("issuing");
  request.authority = true;
  request.client = false;  // a usage would restrict the certificates below it
  request.not_before_s = now_s_ - 900 * kDayS;
  request.not_after_s = expiry_s;
  const security::PemPair issuing = security::IssueCertificate(authority_, request).value();
  const security::PemPair node = security::IssueCertificate(issuing, NodeRequest("node-1")).value();
  Replace("cert-1.pem", node.certificate + issuing.certificate);
  Replace("cert-1-key.pem", node.key);

  const std::string series = warning + R"({certificate="peer",subject="issuing"})";
  EXPECT_TRUE(Await([&] { return Now()[series] == static_cast<double>(expiry_s); }));
  EXPECT_EQ(Now()[R"(cairn_tls_certificate_expiry_timestamp_seconds{certificate="peer"})"],
            expiry_s);
}

TEST_F(MetricsTest, KnowsTheProcess) {
  const monitoring::Scrape scrape = Now();
  EXPECT_GT(scrape["cairn_process_cpu_seconds_total"], 0);
  EXPECT_GT(scrape["cairn_process_resident_memory_bytes"], 1 << 20);
  EXPECT_GT(scrape["cairn_process_open_fds"], 3);
  EXPECT_GT(scrape["cairn_process_max_fds"], scrape["cairn_process_open_fds"]);
  EXPECT_GT(scrape["cairn_process_threads"], 5);
  EXPECT_NEAR(scrape["cairn_process_start_time_seconds"], static_cast<double>(now_s_), 600);
  EXPECT_EQ(scrape["cairn_ready"], 1);
  EXPECT_THAT(scrape.text(), HasSubstr("cairn_build_info{version=\""));
}

TEST_F(MetricsTest, AreForWhoMayDescribeTheCluster) {
  EXPECT_THAT(GetOver(scraper_, "/metrics"), StartsWith("HTTP/1.1 200 "));
  SetPolicy("p, alice, orders, produce, allow\np, bob, *, consume, allow\n");
  server_->Reload(Config());
  const auto answers = [&](const std::string& who, const std::string& status) {
    const security::TlsFiles files = Issue(ClientRequest(who));
    return Await([&] { return GetOver(files, "/metrics").starts_with("HTTP/1.1 " + status); });
  };
  EXPECT_TRUE(answers("bob", "200"));
  EXPECT_TRUE(answers("alice", "403"));
  EXPECT_EQ(GetOver({.authorities = File("ca.pem")}, "/metrics"), "") << "no certificate";
  std::ifstream audit(File("audit.log"));
  EXPECT_TRUE(Await([&] {
    std::string line;
    while (std::getline(audit, line)) {
      if (line.find("\"subject\":\"alice\"") != std::string::npos) return true;
    }
    audit.clear();
    return false;
  }));
}

class LostAuditTest : public MetricsTest {
 protected:
  ServerConfig Config() override {
    ServerConfig config = MetricsTest::Config();
    config.audit.max_queued = 4;
    return config;
  }
};

TEST_F(LostAuditTest, CountsWhatTheAuditLogLost) {
  const auto mallory = ChannelOf("mallory");
  EXPECT_EQ(Now()["cairn_audit_failures_total"], 0);
  // The file cannot be opened again, as after a failed rotation.
  std::filesystem::remove(File("audit.log"));
  std::filesystem::create_directory(File("audit.log"));
  server_->Reload(Config());
  EXPECT_TRUE(Await([&] { return Now()["cairn_audit_failures_total"] >= 1; }));
  EXPECT_TRUE(Await([&] {
    EXPECT_FALSE(ProduceOver(mallory).ok());
    return Now()["cairn_audit_records_dropped_total"] > 0;
  }));
  const double written = Now()["cairn_audit_records_written_total"];
  std::filesystem::remove(File("audit.log"));
  EXPECT_TRUE(Await([&] { return Now()["cairn_audit_records_written_total"] > written; }));
}

// Without TLS, and with room for the metrics of two partitions.
class BoundedMetricsTest : public ServerFixture {
 protected:
  ServerConfig Config() override {
    ServerConfig config = ServerFixture::Config();
    config.metrics_max_partitions = 2;
    return config;
  }
};

TEST_F(BoundedMetricsTest, LeavesOutPartitionsBeyondTheLimit) {
  ASSERT_TRUE(CreateTopic("orders", 3).ok());
  const monitoring::Scrape scrape = monitoring::ScrapeOf(server_->address());
  int shown = 0;
  const std::vector<std::pair<std::string, int>> partitions = {
      {"default", 0}, {"orders", 0}, {"orders", 1}, {"orders", 2}};
  for (const auto& [topic, partition] : partitions) {
    if (scrape.Has(monitoring::OfPartition("cairn_partition_high_watermark", topic, partition)))
      ++shown;
  }
  EXPECT_EQ(shown, 2);
  EXPECT_EQ(scrape["cairn_metrics_partitions_left_out_total"], 2);
  EXPECT_EQ(scrape["cairn_replicas{role=\"leader\"}"], 4) << "what is summed is of all";
}

TEST_F(BoundedMetricsTest, AnswersScrapesUntilItIsStopped) {
  std::atomic<int> whole{0};
  const std::string address = server_->address();
  std::vector<std::thread> scrapers;
  for (int i = 0; i < 4; ++i) {
    scrapers.emplace_back([&] {
      env::RawClient client(address);
      for (bool open = true; open;) {
        constexpr std::string_view kLastLine = "cairn_metrics_partitions_left_out_total 0\n";
        client.Send("GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n");
        open = client.ReceiveUntil(kLastLine).ends_with(kLastLine);
        if (open) ++whole;
      }
    });
  }
  EXPECT_TRUE(Await([&] { return whole >= 20; }));
  server_->Stop();
  for (std::thread& scraper : scrapers) scraper.join();
}

}  // namespace
}  // namespace cairn::server
