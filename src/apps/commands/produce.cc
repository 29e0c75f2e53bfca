// cairn produce TOPIC: appends lines, blocks or JSON objects from a file or stdin.

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <atomic>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "apps/command.h"
#include "apps/flags/number_flag.h"
#include "apps/flags/separator_flag.h"
#include "apps/interrupt.h"
#include "apps/output/interactive.h"
#include "apps/records/input_ledger.h"
#include "apps/records/produce_source.h"
#include "apps/records/resume_advice.h"
#include "apps/report.h"
#include "apps/schema/record_encoder.h"
#include "base/error_info.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cairn/admin.h"
#include "cairn/producer.h"
#include "client/partitioner.h"
#include "log/compression.h"

namespace cairn::apps {
namespace {

struct ProduceFlags {
  ClientFlags client;
  std::string topic;
  int32_t partition = -1;
  bool keep_partitions = false;
  bool ignore_partitions = false;
  std::string file;
  std::optional<std::string> key;
  std::vector<std::string> headers;  // NAME=VALUE
  SourceOptions source;
  bool encode = false;
  SchemaChoice key_schema;
  SchemaChoice value_schema;
  uint64_t skip = 0;
  std::string codec = "none";
  int64_t linger_ms = 5;
  size_t batch_bytes = 256 << 10;
  bool no_idempotence = false;
  std::string traceparent;
};

// Only this many records belong to the given trace, because viewers load a trace whole.
constexpr uint64_t kMaxTracedRecords = 1000;

// The acknowledged records, counted on the library's threads.
struct Tally {
  std::atomic<uint64_t> acknowledged = 0;
  std::atomic<int32_t> partition = 0;  // of the latest batch
  std::atomic<uint64_t> offset = 0;

  void Note(const BatchDelivery& batch) {
    if (!batch.status.ok()) return;
    partition = batch.partition;
    offset = batch.base_offset;
    acknowledged += batch.record_count;
  }
};

// Shows how much of the input was read, and the total if the input is a regular file.
class InputProgress {
 public:
  explicit InputProgress(int fd) {
    struct stat input {};
    if (fstat(fd, &input) == 0 && S_ISREG(input.st_mode)) all_bytes_ = input.st_size;
  }

  void Show(uint64_t read_bytes, const Tally& tally) {
    if (!progress_.due()) return;
    const std::string text =
        base::StrCat(WithCommas(tally.acknowledged), " records on disk, ",
                     HumanCount(static_cast<double>(tally.acknowledged) / watch_.seconds()), "/s");
    progress_.Show(
        all_bytes_ == 0
            ? text
            : ProgressBar(static_cast<double>(read_bytes) / static_cast<double>(all_bytes_), text));
  }

 private:
  int64_t all_bytes_ = 0;  // 0: unknown
  Progress progress_;
  const Stopwatch watch_;
};

void PrintSummary(const ProduceFlags& flags, uint64_t records, uint64_t bytes, double seconds,
                  uint64_t moved_records) {
  const double per_second = seconds > 0 ? static_cast<double>(records) / seconds : 0;
  const double bytes_per_second = seconds > 0 ? static_cast<double>(bytes) / seconds : 0;
  if (flags.client.output == OutputFormat::kJson) {
    nlohmann::ordered_json json = {{"topic", flags.topic},
                                   {"records", records},
                                   {"bytes", bytes},
                                   {"seconds", seconds},
                                   {"records_per_second", per_second},
                                   {"bytes_per_second", bytes_per_second}};
    if (moved_records > 0) json["moved_records"] = moved_records;
    std::cout << base::DumpJson(json) << '\n';
    return;
  }
  char time[32];
  std::snprintf(time, sizeof(time), "%.3f s", seconds);
  std::cout << "produced " << WithCommas(records) << (records == 1 ? " record, " : " records, ")
            << HumanBytes(static_cast<double>(bytes)) << " in " << time << ": "
            << HumanCount(per_second) << " records/s, " << HumanBytes(bytes_per_second)
            << "/s, all on disk\n";
}

absl::StatusOr<ProducerOptions> MakeOptions(const ProduceFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const log::Codec codec, log::ParseCodec(flags.codec));
  return ProducerOptions{
      .topic = flags.topic,
      .partitioning = flags.partition >= 0 ? Partitioning::kFixed : Partitioning::kKeyHash,
      .partition = std::max(flags.partition, 0),
      .codec = static_cast<Codec>(codec),
      .linger_ms = flags.linger_ms,
      .batch_bytes = flags.batch_bytes,
      .idempotent = !flags.no_idempotence,
      .delivery_timeout_ms = static_cast<int64_t>(flags.client.timeout_s * 1000),
      // Each partition then has its lines in order and without a gap.
      .stop_at_failure = !flags.no_idempotence,
  };
}

absl::Status EncodeLine(RecordEncoder& encoder, const ProduceSource& source, Record& record) {
  const absl::StatusOr<Record> encoded = encoder.Encode(record, source.decoded());
  if (!encoded.ok())
    return absl::DataLossError(
        base::StrCat("line ", source.position(), " of the input: ", encoded.status().message()));
  record = *encoded;
  return absl::OkStatus();
}

// One run of the command, from its input to the acknowledgements.
class InputLoad {
 public:
  // `flags` outlive the load, which does not own the descriptor.
  InputLoad(const ProduceFlags& flags, int fd)
      : flags_(flags), fd_(fd), source_(flags.source, fd), taken_lines_(flags.skip) {
    for (const std::string_view header : flags.headers) {
      const size_t equals = header.find('=');
      headers_.push_back({.name = header.substr(0, equals), .value = header.substr(equals + 1)});
    }
  }

  // Everything of the input that could be read is on disk when it returns OK.
  absl::Status Run() {
    CAIRN_RETURN_IF_ERROR(Open());
    CAIRN_RETURN_IF_ERROR(source_.Skip(flags_.skip));
    const Stopwatch watch;
    absl::Status failure = SendAll();
    failure.Update(producer_->Close());
    if (failure.ok() && Interrupted()) failure = absl::CancelledError("interrupted");

    const bool prints_text = flags_.client.output == OutputFormat::kText;
    if (prints_text) PrintNotes();
    if (!failure.ok() || ledger_.has_failed()) return Explain(std::move(failure));
    PrintSummary(flags_, tally_.acknowledged, bytes_, watch.seconds(), ledger_.moved_records());
    if (tally_.acknowledged == 1 && prints_text && PrintsToTerminal()) {
      std::cout << "partition " << tally_.partition << ", offset " << tally_.offset << '\n';
    }
    return absl::OkStatus();
  }

 private:
  absl::Status Open() {
    CAIRN_ASSIGN_OR_RETURN(auto client, Connect(flags_.client));
    if (flags_.source.encoded.key || flags_.source.encoded.value) {
      CAIRN_ASSIGN_OR_RETURN(
          encoder_,
          RecordEncoder::Create(client, flags_.topic, flags_.key_schema, flags_.value_schema));
    }

    CAIRN_ASSIGN_OR_RETURN(ProducerOptions options, MakeOptions(flags_));
    options.on_batch = [this](const BatchDelivery& batch) {
      tally_.Note(batch);
      ledger_.NoteBatch(batch);
    };
    if (flags_.keep_partitions) {
      options.partitioner = [this](const Record&, int32_t) {
        return source_.partition().value_or(0);
      };
    } else if (ReadsNamedPartitions()) {
      // Records without a key keep their order only if they stay together.
      options.partitioner = [this](const Record& record, int32_t count) {
        const std::optional<int32_t> named = source_.partition();
        return named && !record.key ? *named % count : kDefaultPartition;
      };
    }
    CAIRN_ASSIGN_OR_RETURN(producer_, Producer::Create(client, std::move(options)));

    CAIRN_ASSIGN_OR_RETURN(const TopicInfo topic, Admin(client).DescribeTopic(flags_.topic));
    const std::optional<CleanupPolicy> policy = topic.settings.cleanup_policy;
    needs_keys_ = policy == CleanupPolicy::kCompact || policy == CleanupPolicy::kCompactAndDelete;
    return absl::OkStatus();
  }

  absl::Status SendAll() {
    InputProgress progress(fd_);
    const std::string traceparent = TraceparentOf(flags_.traceparent);
    Record record;
    for (uint64_t records = 0; !ledger_.has_failed(); ++records) {
      CAIRN_ASSIGN_OR_RETURN(const bool more, source_.Next(record));
      if (!more) break;
      if (flags_.key) record.key = *flags_.key;
      // As in a line with a separator.
      if (flags_.key && flags_.key->empty() && flags_.source.encoded.key) record.key.reset();
      if (!headers_.empty()) record.headers = headers_;
      record.traceparent = records < kMaxTracedRecords ? traceparent : std::string_view();
      if (encoder_) CAIRN_RETURN_IF_ERROR(EncodeLine(*encoder_, source_, record));

      if (const absl::Status sent = Send(record); !sent.ok()) {
        return WithText(base::StrCat(source_.part(), " ", source_.position(), " of the input: "),
                        sent, "");
      }
      if (ledger_.is_full()) CAIRN_RETURN_IF_ERROR(producer_->Flush());
      progress.Show(source_.bytes(), tally_);
    }
    return absl::OkStatus();
  }

  absl::Status Send(const Record& record) {
    // The node would reject it only after later lines are stored in other partitions.
    if (needs_keys_ && !record.key) {
      return base::MakeError(absl::StatusCode::kInvalidArgument,
                             "the record has no key, which a compacted topic requires",
                             base::reason::kRecordWithoutKey);
    }
    if (flags_.keep_partitions) CAIRN_RETURN_IF_ERROR(CheckNamedPartition());
    if (ReadsNamedPartitions()) CAIRN_RETURN_IF_ERROR(CheckKeyIsInNamedPartition(record));
    if (needs_keys_ && !flags_.keep_partitions) CAIRN_RETURN_IF_ERROR(CheckKeyIsInOrder(record));

    absl::Status taken = producer_->Produce(
        record, ledger_.Add(source_.position(), source_.text(), source_.partition()));
    if (!taken.ok()) {
      ledger_.RemoveLast();
      return taken;
    }
    taken_lines_ = source_.position();
    bytes_ += (record.key ? record.key->size() : 0) + (record.value ? record.value->size() : 0);
    return absl::OkStatus();
  }

  // Whether lines may name partitions, and no flag says what that means.
  bool ReadsNamedPartitions() const {
    return flags_.source.jsonl && flags_.partition < 0 && !flags_.keep_partitions &&
           !flags_.ignore_partitions;
  }

  // Either choice may give the key two partitions, depending on the topic's other producers.
  absl::Status CheckKeyIsInNamedPartition(const Record& record) const {
    const int32_t count = producer_->partition_count();
    const std::optional<int32_t> named = source_.partition();
    if (!named || !record.key || count == 1) return absl::OkStatus();

    const int32_t by_key = client::PartitionForKey(*record.key, count);
    if (by_key == *named) return absl::OkStatus();
    return absl::FailedPreconditionError(base::StrCat(
        "it names partition ", *named, ", but its key belongs to partition ", by_key,
        "; add --keep-partitions to use the field \"partition\", or --ignore-partitions to let the "
        "keys choose"));
  }

  // An export lists one partition after another, so the older value of a key that has moved can
  // come last, and compaction would keep that one.
  absl::Status CheckKeyIsInOrder(const Record& record) {
    const std::optional<int32_t> named = source_.partition();
    if (!named || !record.key || record.timestamp_ms == 0) return absl::OkStatus();

    KeyOrigin& last = origins_[std::hash<std::string_view>()(*record.key)];
    if (last.partition != *named && last.timestamp_ms > record.timestamp_ms) {
      return absl::FailedPreconditionError(
          base::StrCat("it would replace a newer record of its key from partition ", last.partition,
                       "; sort the input by \"timestamp_ms\", and load all of it again"));
    }
    last = {*named, record.timestamp_ms};
    return absl::OkStatus();
  }

  // `cairn consume` omits the partition for a topic that has only one.
  absl::Status CheckNamedPartition() const {
    const int32_t count = producer_->partition_count();
    const std::optional<int32_t> named = source_.partition();
    if (named ? *named < count : count == 1) return absl::OkStatus();
    if (!named) {
      return absl::DataLossError("--keep-partitions requires a partition number in \"partition\"");
    }
    return base::MakeError(absl::StatusCode::kNotFound,
                           base::StrCat("topic '", flags_.topic, "' has partitions 0 to ",
                                        count - 1, ", not ", *named),
                           base::reason::kUnknownPartition,
                           {{"partition_count", base::StrCat(count)}});
  }

  void PrintNotes() const {
    if (const std::string conversion = source_.Conversion(); !conversion.empty()) {
      std::cerr << "the input was read as text, " << conversion << '\n';
    }
  }

  // A batch that the node has rejected precedes the line at which reading has stopped.
  absl::Status Explain(absl::Status failure) const {
    const char* const directory = std::getenv("TMPDIR");
    return WithResumeAdvice(
        {.failure = ledger_.failure().value_or(LoadFailure{.status = std::move(failure)}),
         .unstored = ledger_.Unstored(),
         .stored_records = tally_.acknowledged,
         .taken_lines = taken_lines_,
         .has_blocks = flags_.source.raw_bytes > 0,
         .keeps_returns = flags_.source.line_endings == LineEndings::kLf},
        directory != nullptr && *directory != '\0' ? directory : "/tmp");
  }

  const ProduceFlags& flags_;
  const int fd_;
  ProduceSource source_;
  std::vector<Header> headers_;
  std::optional<RecordEncoder> encoder_;
  bool needs_keys_ = false;
  struct KeyOrigin {
    int32_t partition = 0;
    int64_t timestamp_ms = INT64_MIN;
  };
  absl::flat_hash_map<size_t, KeyOrigin> origins_;  // of each key's last line, by its hash
  uint64_t taken_lines_;  // up to the last one that the producer has taken
  uint64_t bytes_ = 0;
  Tally tally_;
  InputLedger ledger_;
  std::unique_ptr<Producer> producer_;  // last: its callbacks use the members above
};

void AddEncodingFlags(CLI::App& command, ProduceFlags& flags, CLI::Option* raw) {
  command
      .add_flag("--encode", flags.encode,
                "Encode JSON values with the latest schema of the subject TOPIC-value")
      ->excludes(raw);
  for (const auto& [part, choice] :
       {std::pair("value", &flags.value_schema), {"key", &flags.key_schema}}) {
    command
        .add_option(
            base::StrCat("--", part, "-schema"), choice->subject,
            base::StrCat("Encode JSON ", part, "s with this subject of the schema registry"))
        ->type_name("SUBJECT[:VERSION]")
        ->check([](const std::string& text) { return text.empty() ? "must not be empty" : ""; })
        ->excludes(raw);
    command
        .add_option(base::StrCat("--", part, "-message"), choice->message,
                    base::StrCat("Protobuf message of the ", part,
                                 "s. By default, the one that a line of --jsonl names, or else the "
                                 "first of the schema"))
        ->type_name("NAME");
  }
}

// Derives the subjects and the form of the input.
void ChooseEncoding(ProduceFlags& flags) {
  if (flags.value_schema.subject.empty() && (flags.encode || !flags.value_schema.message.empty()))
    flags.value_schema.subject = flags.topic + "-value";
  if (flags.key_schema.subject.empty() && !flags.key_schema.message.empty())
    flags.key_schema.subject = flags.topic + "-key";
  SourceOptions& source = flags.source;
  source.encoded = {.key = !flags.key_schema.subject.empty(),
                    .value = !flags.value_schema.subject.empty()};
  if (source.encoded.value && !source.jsonl && source.key_separator.empty())
    source.json_value = true;
}

int Run(ProduceFlags& flags, const Chosen& chosen) {
  ChooseEncoding(flags);
  CatchInterrupts();
  int fd = STDIN_FILENO;
  if (!flags.file.empty() && flags.file != "-") {
    fd = open(flags.file.c_str(), O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
      return Fail(chosen, absl::ErrnoToStatus(errno, "cannot open '" + flags.file + "'"));
    }
  }
  const absl::Status status = InputLoad(flags, fd).Run();
  if (fd != STDIN_FILENO) close(fd);
  return status.ok() ? kDone : Fail(chosen, status);
}

}  // namespace

void AddProduceCommand(CLI::App& app, Chosen& chosen) {
  CLI::App* command = app.add_subcommand(
      "produce", "Produce records to a topic from a file or stdin, one record per line");
  auto flags = std::make_shared<ProduceFlags>();
  command->add_option("TOPIC", flags->topic, "Topic name")->required();
  AddNumber(*command, "-p,--partition", flags->partition,
            "Write to this partition (default: partition by key, or round-robin by batch)")
      ->type_name("P")
      ->check(CLI::NonNegativeNumber);
  command->add_option("-f,--file", flags->file, "Read this file instead of stdin")
      ->type_name("FILE");
  CLI::Option* separator =
      AddKeySeparator(*command, flags->source.key_separator,
                      "Split each line into key and value at this separator; use \\t for a tab");
  CLI::Option* raw = AddNumber(*command, "--raw", flags->source.raw_bytes, base::unit::kBytes,
                               "Split the input into records of this many bytes instead of lines")
                         ->type_name("BYTES")
                         ->check(CLI::Range(size_t{1}, kMaxLineBytes));
  CLI::Option* jsonl = command->add_flag(
      "--jsonl", flags->source.jsonl,
      "Parse each line as a JSON object with the fields key, value (or key_base64, value_base64), "
      "headers and timestamp_ms. A null value is a tombstone. Also accepts the output of kcat -J");
  command
      ->add_flag("--keep-partitions", flags->keep_partitions,
                 "Write each record to the partition that its field partition names")
      ->needs(jsonl)
      ->excludes("--partition");
  command
      ->add_flag("--ignore-partitions", flags->ignore_partitions,
                 "Ignore the field partition, and partition by key. By default, a line is rejected "
                 "if its key belongs to another partition than it names")
      ->needs(jsonl)
      ->excludes("--keep-partitions");
  CLI::Option* json_value =
      command->add_flag("--json-value", flags->source.json_value,
                        "Validate each line as JSON and store it as the value");
  CLI::Option* key_field =
      command
          ->add_option(
              "--key-field", flags->source.key_field,
              "Use this JSON field as the record key, such as id, customer.id or items[0].sku")
          ->type_name("FIELD")
          ->needs(json_value);
  command
      ->add_option_function<std::string>(
          "-k,--key", [flags](const std::string& key) { flags->key = key; },
          "Give every record this key")
      ->type_name("KEY")
      ->excludes(separator, jsonl, key_field);
  command
      ->add_option("-H,--header", flags->headers,
                   "Add this header to every record; may be repeated")
      ->type_name("NAME=VALUE")
      ->allow_extra_args(false)
      ->check([](const std::string& text) {
        return !text.contains('=') ? "'" + text + "' is not NAME=VALUE" : std::string();
      })
      ->excludes(jsonl);
  command
      ->add_option_function<std::string>(
          "--line-endings",
          [flags](const std::string& name) {
            flags->source.line_endings = name == "lf" ? LineEndings::kLf : LineEndings::kCrLf;
          },
          "lf: a carriage return at the end of a line is part of the record; crlf: it is removed. "
          "By default, the first line decides")
      ->type_name("STYLE")
      ->check(CLI::IsMember({"lf", "crlf"}))
      ->excludes(raw, jsonl, json_value);
  raw->excludes(separator)->excludes(jsonl)->excludes(json_value);
  jsonl->excludes(separator)->excludes(json_value);
  json_value->excludes(separator);
  AddEncodingFlags(*command, *flags, raw);
  AddNumber(
      *command, "--skip", flags->skip,
      "Skip this many lines of input (blocks with --raw). A failed run prints the number to use")
      ->type_name("N");
  command->add_option("--codec", flags->codec, "Compression codec: none, lz4 or zstd")
      ->type_name("CODEC")
      ->check(CLI::IsMember({"none", "lz4", "zstd"}))
      ->capture_default_str();
  AddNumber(*command, "--linger-ms", flags->linger_ms, base::unit::kMilliseconds,
            "Time to wait for more records before sending a batch")
      ->type_name("MS")
      ->check(CLI::Range(0, 60'000))
      ->capture_default_str();
  AddNumber(*command, "--batch-bytes", flags->batch_bytes, base::unit::kBytes,
            "Send a batch when it reaches this size")
      ->type_name("BYTES")
      ->capture_default_str();
  command->add_flag("--no-idempotence", flags->no_idempotence,
                    "Disable idempotence; retries may then create duplicates");
  AddTraceparentFlag(*command, flags->traceparent);
  AddClientFlags(*command, flags->client);
  OnChosen(*command, chosen, flags->client.output,
           [flags, &chosen] { return Run(*flags, chosen); });
}

}  // namespace cairn::apps
