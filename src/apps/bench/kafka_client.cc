#include "apps/bench/kafka_client.h"

#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

constexpr int kKafkaTextBytes = 512;

}  // namespace

absl::Status KafkaStatus(rd_kafka_resp_err_t error, std::string_view what) {
  const std::string text = base::StrCat(what, ": ", rd_kafka_err2str(error));
  switch (error) {
    case RD_KAFKA_RESP_ERR_NO_ERROR:
      return absl::OkStatus();
    case RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED:
      return absl::PermissionDeniedError(text);
    default:
      return absl::UnavailableError(text);
  }
}

KafkaSettings::~KafkaSettings() {
  if (conf_ != nullptr) rd_kafka_conf_destroy(conf_);
}

void KafkaSettings::Set(const std::string& name, const std::string& value) {
  char why[kKafkaTextBytes];
  if (rd_kafka_conf_set(conf_, name.c_str(), value.c_str(), why, sizeof(why)) != RD_KAFKA_CONF_OK) {
    status_.Update(absl::InvalidArgumentError(why));
  }
}

void KafkaSettings::Set(const ClientFlags& client) {
  Set("bootstrap.servers", client.address);
  Set("client.id", "cairn");
  const TlsFiles& tls = client.tls;
  const bool is_tls = !tls.ca_file.empty() || !tls.cert_file.empty();
  if (!client.token_file.empty() || !client.token_command.empty()) {
    status_.Update(absl::InvalidArgumentError("the Kafka benchmarks do not support tokens"));
  }
  if (!client.user.empty()) {
    const auto password = PasswordOf(client);
    status_.Update(password.status());
    Set("security.protocol", is_tls ? "sasl_ssl" : "sasl_plaintext");
    Set("sasl.mechanisms", "SCRAM-SHA-256");
    Set("sasl.username", client.user);
    Set("sasl.password", password.value_or(""));
  } else if (is_tls) {
    Set("security.protocol", "ssl");
  }
  if (!tls.ca_file.empty()) Set("ssl.ca.location", tls.ca_file);
  if (!tls.cert_file.empty()) Set("ssl.certificate.location", tls.cert_file);
  if (!tls.key_file.empty()) Set("ssl.key.location", tls.key_file);
}

void KafkaSettings::SetAll(const std::vector<std::string>& settings) {
  for (const std::string& setting : settings) {
    const size_t equals = setting.find('=');
    if (equals == std::string::npos) {
      status_.Update(absl::InvalidArgumentError(
          base::StrCat("--kafka-setting takes NAME=VALUE, not '", setting, "'")));
    } else {
      Set(setting.substr(0, equals), setting.substr(equals + 1));
    }
  }
}

absl::StatusOr<KafkaHandle> KafkaSettings::Connect(rd_kafka_type_t type) {
  CAIRN_RETURN_IF_ERROR(status_);
  char why[kKafkaTextBytes];
  rd_kafka_t* client = rd_kafka_new(type, conf_, why, sizeof(why));
  if (client == nullptr) return absl::InvalidArgumentError(why);
  conf_ = nullptr;  // the client's
  return KafkaHandle(client);
}

absl::StatusOr<KafkaEvent> AskKafka(rd_kafka_t* client, double timeout_s,
                                    absl::AnyInvocable<void(rd_kafka_queue_t* queue)> call) {
  const KafkaQueue queue(rd_kafka_queue_new(client));
  call(queue.get());
  KafkaEvent event(rd_kafka_queue_poll(queue.get(), static_cast<int>(timeout_s * 1000)));
  if (event == nullptr) return absl::DeadlineExceededError("the broker does not answer");
  CAIRN_RETURN_IF_ERROR(KafkaStatus(rd_kafka_event_error(event.get()), "the broker"));
  return event;
}

}  // namespace cairn::apps
