// cairn consume TOPIC: prints records, in order. As a member of a group: consume_group.cc.

#include <sys/stat.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/time/clock.h"
#include "apps/command.h"
#include "apps/flags/number_flag.h"
#include "apps/flags/separator_flag.h"
#include "apps/interrupt.h"
#include "apps/output/interactive.h"
#include "apps/records/consume_flags.h"
#include "apps/records/output_writer.h"
#include "apps/records/partition_starts.h"
#include "apps/records/start_position.h"
#include "apps/records/topic_output.h"
#include "apps/records/transaction_wait.h"
#include "apps/records/wanted_records.h"
#include "apps/report.h"
#include "apps/schema/registry_client.h"
#include "base/mutex.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cairn/admin.h"
#include "cairn/consumer.h"
#include "client/client_impl.h"
#include "client/partition_reader.h"
#include "client/topic_ranges.h"
#include "client/topic_scan.h"
#include "decoding/schema_registry.h"

namespace cairn::apps {
namespace {

// How long a consumer may sleep before it looks for interrupts again.
constexpr int64_t kLookMs = 200;
// Fetched ahead while following, of all partitions together.
constexpr size_t kFollowPrefetchBytes = 64 << 20;
// Notes may differ for each record, so only the first ones are printed.
constexpr size_t kMaxDecodingNotes = 10;
constexpr int64_t kRegistryPauseMs = 500;

// The value of --until: an offset or a time. nullopt: there is no such limit.
absl::StatusOr<std::optional<StartAt>> ParseUntil(const std::string& text) {
  if (text.empty()) return std::nullopt;
  CAIRN_ASSIGN_OR_RETURN(const StartPosition until,
                         ParseStartAt("--until", text, absl::Now(), absl::LocalTimeZone()));
  if (until.last > 0 ||
      (until.at.kind != StartAt::Kind::kOffset && until.at.kind != StartAt::Kind::kTimestamp)) {
    return absl::InvalidArgumentError("--until accepts an offset, an age, or a date or time");
  }
  if (!until.note.empty()) std::cerr << "--until " << until.note << '\n';
  return until.at;
}

// Shows how much of the partitions is written to the output file. They are read one after the
// other.
class FileProgress {
 public:
  FileProgress(const ConsumeFlags& flags, const std::vector<PartitionInfo>& partitions) {
    struct stat out {};
    wanted_ = !flags.follow && fstat(STDOUT_FILENO, &out) == 0 && S_ISREG(out.st_mode);
    for (const PartitionInfo& partition : partitions) {
      left_behind_ += partition.high_watermark - partition.log_start;
    }
    count_ = flags.count;
  }

  // Begins the next partition at `first_offset`.
  void Begin(const PartitionInfo& partition, uint64_t first_offset) {
    left_behind_ -= std::min(left_behind_, partition.high_watermark - partition.log_start);
    total_ += partition.high_watermark - std::min(first_offset, partition.high_watermark);
  }
  void Show(uint64_t read) {
    if (!wanted_ || !progress_.due()) return;
    const std::string text =
        base::StrCat(WithCommas(read), " records, ",
                     HumanCount(static_cast<double>(read) / watch_.seconds()), "/s");
    const uint64_t all = std::min(total_ + left_behind_, count_);
    progress_.Show(
        all == 0 ? text : ProgressBar(static_cast<double>(read) / static_cast<double>(all), text));
  }

 private:
  bool wanted_ = false;
  uint64_t count_ = 0;
  uint64_t total_ = 0;        // of the partitions that were begun
  uint64_t left_behind_ = 0;  // of the other partitions, at most
  Progress progress_;
  const Stopwatch watch_;
};

// Reads partitions and prints their records. --count applies to all of them together.
class PartitionsReader {
 public:
  PartitionsReader(const ConsumeFlags& flags, WantedRecords wanted, std::shared_ptr<Client> client,
                   std::optional<StartAt> until, const std::vector<PartitionInfo>& partitions)
      : flags_(flags),
        wanted_(std::move(wanted)),
        client_(std::move(client)),
        until_(until),
        topic_(flags, wanted_, SchemasOf(flags, client_), client_, flags.topics.front()),
        shows_partition_(partitions.size() > 1),
        progress_(flags, partitions) {}

  // Reads the partition that `options` name. Returns false if it has stopped before the end.
  absl::StatusOr<bool> Read(const PartitionInfo& info, ConsumerOptions options,
                            client::LogRange range) {
    client::PartitionReader reader(client_, std::move(options), std::move(range));
    bool first = true;
    bool continues = true;
    ConsumedRecord record;
    while (!done()) {
      const Consumer::Result result = reader.Next(record, kLookMs);
      if (result == Consumer::Result::kTimeout) continue;
      if (result != Consumer::Result::kRecord) break;
      if (!flags_.follow) {
        if (std::exchange(first, false)) progress_.Begin(info, record.offset);
        progress_.Show(++read_);
      }
      CAIRN_ASSIGN_OR_RETURN(continues, Print(record, info.partition));
      if (!continues) break;
      // Flush when the buffer is full, and before any call that may wait.
      if (out_.full() || !reader.ready()) CAIRN_RETURN_IF_ERROR(out_.Flush());
    }
    CAIRN_RETURN_IF_ERROR(out_.Flush());
    CAIRN_RETURN_IF_ERROR(reader.status());
    return continues && !done();
  }

  absl::Status Follow(client::TopicScan& scan) {
    GroupRecord record;
    while (!done()) {
      Consumer::Result result = scan.Next(record, 0);
      if (result == Consumer::Result::kTimeout) {
        CAIRN_RETURN_IF_ERROR(out_.Flush());
        result = scan.Next(record, kLookMs);
      }
      if (result == Consumer::Result::kTimeout) continue;
      if (result != Consumer::Result::kRecord) break;
      shows_partition_ = scan.partition_count() > 1;
      CAIRN_ASSIGN_OR_RETURN(const bool continues, Print(record, record.partition));
      if (!continues) scan.Finish(record.partition);
      // A selective filter would otherwise hold back its matches while a backlog is read.
      if (out_.full() || flags_.has_filter()) CAIRN_RETURN_IF_ERROR(out_.Flush());
    }
    CAIRN_RETURN_IF_ERROR(out_.Flush());
    return scan.status();
  }

  bool done() const { return printed_ >= flags_.count || Interrupted(); }

  // The offset up to which a partition that ends at `end` may have wanted records.
  uint64_t WantedEnd(uint64_t end) const {
    if (!until_ || until_->kind != StartAt::Kind::kOffset) return end;
    return std::min(end, static_cast<uint64_t>(until_->value));
  }

 private:
  // Prints the record if it is wanted. Returns false if its partition has reached --until.
  absl::StatusOr<bool> Print(const ConsumedRecord& record, int32_t partition) {
    if (IsBeyondUntil(record.offset, record.timestamp_ms)) return false;
    const absl::StatusOr<bool> is_printed =
        topic_.Append(record, partition, shows_partition_ ? partition : -1, out_.text());
    if (!is_printed.ok()) {
      CAIRN_RETURN_IF_ERROR(out_.Flush());
      return is_printed.status();
    }
    if (*is_printed) ++printed_;
    return !IsBeyondUntil(record.offset + 1, record.timestamp_ms);
  }

  bool IsBeyondUntil(uint64_t offset, int64_t timestamp_ms) const {
    if (!until_) return false;
    return (until_->kind == StartAt::Kind::kOffset ? static_cast<int64_t>(offset) : timestamp_ms) >=
           until_->value;
  }

  const ConsumeFlags& flags_;
  const WantedRecords wanted_;
  const std::shared_ptr<Client> client_;
  const std::optional<StartAt> until_;
  const TopicOutput topic_;
  bool shows_partition_;
  FileProgress progress_;
  uint64_t read_ = 0;
  uint64_t printed_ = 0;
  SharedOutput output_{STDOUT_FILENO};
  OutputBuffer out_{output_};
};

// Reads all that it can before it reports a transaction that has stayed open.
absl::Status ReadInTurn(PartitionsReader& reader, const std::shared_ptr<Client>& client,
                        ConsumerOptions options, const StartPosition& from,
                        const std::vector<PartitionInfo>& partitions,
                        std::vector<client::PartitionStart> starts, client::TopicRanges& ranges) {
  TransactionWait transactions(client->impl(), options.topic);
  const bool wants_stored = from.last > 0 || from.at.kind != StartAt::Kind::kLatest;
  absl::Status shortened;
  for (size_t i = 0; i < partitions.size() && !reader.done(); ++i) {
    options.partition = partitions[i].partition;
    options.start = starts[i].at;
    client::LogRange& range = starts[i].range;
    uint64_t end = 0;  // the read is complete if the committed records reach it
    if (options.stop_at_end) {
      CAIRN_ASSIGN_OR_RETURN(range, ranges.Of(options.partition, client::RangeUse::kReadLimit));
      if (range.is_valid && wants_stored) end = reader.WantedEnd(range.end);
    }
    if (range.high_watermark < end) {
      CAIRN_ASSIGN_OR_RETURN(range, transactions.Until(options.partition, end));
      if (from.last > 0) {
        CAIRN_ASSIGN_OR_RETURN(options.start, StartOfLast(client, options, range, from.last));
      }
    }

    bool has_reached_end = true;
    if (!options.stop_at_end || options.linearizable || !range.HasNothingFrom(options.start)) {
      CAIRN_ASSIGN_OR_RETURN(has_reached_end, reader.Read(partitions[i], options, range));
    }
    if (has_reached_end && range.high_watermark < end) {
      shortened.Update(transactions.StillOpen(options.partition, range));
    }
  }
  return shortened;
}

absl::Status Consume(const ConsumeFlags& flags) {
  if (flags.topics.size() > 1) {
    return absl::InvalidArgumentError(
        "reading several topics requires --group; specify a group, or read one topic at a time");
  }
  CAIRN_ASSIGN_OR_RETURN(const StartPosition start,
                         ParseStartAt("--from", flags.from, absl::Now(), absl::LocalTimeZone()));
  if (!start.note.empty()) std::cerr << "--from " << start.note << '\n';
  CAIRN_ASSIGN_OR_RETURN(const std::optional<StartAt> until, ParseUntil(flags.until));
  CAIRN_ASSIGN_OR_RETURN(WantedRecords wanted,
                         WantedRecords::Make(flags.find, flags.field, flags.key));
  CAIRN_ASSIGN_OR_RETURN(auto client, Connect(flags.client));
  CAIRN_ASSIGN_OR_RETURN(const TopicInfo topic, Admin(client).DescribeTopic(flags.topics.front()));
  std::vector<PartitionInfo> partitions = topic.partitions;
  if (flags.partition >= 0) {
    CAIRN_RETURN_IF_ERROR(client::CheckPartition(topic, flags.partition));
    std::erase_if(partitions, [&](const auto& one) { return one.partition != flags.partition; });
  }

  ConsumerOptions options{.topic = topic.name,
                          .start = start.at,
                          .stop_at_end = !flags.follow,
                          .linearizable = flags.linearizable,
                          .reconnect_timeout_ms = ReconnectMs(flags.follow),
                          .traceparent = TraceparentOf(flags.traceparent),
                          .topic_id = topic.id,
                          .isolation = flags.chosen_isolation()};
  client::TopicRanges ranges(client->impl(), topic.name, options.isolation);
  CAIRN_ASSIGN_OR_RETURN(auto starts,
                         FindPartitionStarts(client, options, start, partitions, ranges));
  PartitionsReader reader(flags, std::move(wanted), client, until, partitions);
  if (!flags.follow || flags.partition >= 0) {
    return ReadInTurn(reader, client, std::move(options), start, partitions, std::move(starts),
                      ranges);
  }

  options.prefetch_bytes = kFollowPrefetchBytes;
  client::TopicScan scan(client, std::move(options), std::move(starts));
  return reader.Follow(scan);
}

// Call it after the flags that they exclude.
void AddQueueFlags(CLI::App& command, ConsumeFlags& flags) {
  // An unset shell variable must not change what happens to the jobs.
  const CLI::Validator not_empty(
      [](const std::string& text) { return base::Trim(text).empty() ? "must not be empty" : ""; },
      "");
  CLI::Option* const queue =
      command
          .add_option("--queue", flags.queue,
                      "Work on this queue (share group), and accept each record after printing it. "
                      "Without --follow, stop when no job is available")
          ->type_name("GROUP")
          ->check(not_empty);
  for (const char* other : {"--group", "--partition", "--from", "--until", "--key", "--find",
                            "--field", "--linearizable", "--isolation"}) {
    queue->excludes(other);
  }
  command
      .add_option("--exec", flags.exec,
                  "With --queue, run this shell command for each record, which it gets on stdin in "
                  "the form of --format. Exit status 0 accepts the job, 65 rejects it, and others "
                  "release it for a retry")
      ->type_name("COMMAND")
      ->check(not_empty)
      ->needs(queue);
  constexpr uint32_t kMaxConcurrency = 256;  // each takes a thread
  AddNumber(command, "--concurrency", flags.concurrency,
            "With --exec, run up to this many jobs at once (default: 1)")
      ->type_name("N")
      ->check(CLI::Range(uint32_t{1}, kMaxConcurrency))
      ->needs("--exec");
  AddNumber(
      command, "--time-limit", flags.time_limit_ms, base::unit::kMilliseconds,
      "With --exec, stop a command after this time and release its job; 0: never (default: 1h)")
      ->needs("--exec");
}

absl::Status ConsumeAsChosen(const ConsumeFlags& flags) {
  if (!flags.queue.empty()) return ConsumeQueue(flags);
  return flags.group.empty() ? Consume(flags) : ConsumeInGroup(flags);
}

// Whether the cluster's registry changes what the command prints.
bool DecodesWithCluster(const ConsumeFlags& flags) {
  return flags.decode || (flags.exec.empty() && PrintsToTerminal());
}

// Whether a record that is left undecoded would be a wrong result, and not only a poorer view.
bool NeedsSchemas(const ConsumeFlags& flags) {
  if (flags.decode || flags.requires_decoded_output()) return true;
  return !flags.queue.empty() && (!flags.registry.url.empty() || DecodesWithCluster(flags));
}

absl::Status AwaitRegistry(const ConsumeFlags& flags, absl::FunctionRef<absl::Status()> fetch) {
  absl::Status fetched = fetch();
  if (!absl::IsUnavailable(fetched)) return fetched;

  // A worker gives its job back instead, which another one may be able to decode.
  const bool waits_forever = flags.follow && flags.queue.empty();
  if (waits_forever)
    std::cerr << "warning: " + OneLine(base::StdView(fetched.message())) +
                     "; waiting for the registry\n";
  const Stopwatch watch;
  while (absl::IsUnavailable(fetched) &&
         (waits_forever || watch.seconds() < flags.client.timeout_s)) {
    if (WaitInterrupted(kRegistryPauseMs)) return absl::CancelledError("interrupted");
    fetched = fetch();
  }
  return fetched;
}

}  // namespace

absl::Status AwaitSchemas(const ConsumeFlags& flags, const decoding::RecordDecoder& decoder,
                          const ConsumedRecord& record) {
  if (!decoder.may_decode() || !NeedsSchemas(flags) || flags.format == "raw")
    return absl::OkStatus();
  const bool prints_keys = flags.format == "json" || !flags.key_separator.empty();
  return AwaitRegistry(flags, [&]() -> absl::Status {
    if (prints_keys) CAIRN_RETURN_IF_ERROR(decoder.FetchKeySchema(record));
    return decoder.FetchValueSchema(record);
  });
}

absl::Status AwaitSearchSchemas(const ConsumeFlags& flags, const decoding::RecordDecoder& decoder,
                                const ConsumedRecord& record) {
  const bool searches_values = !flags.find.empty() || !flags.field.empty();
  return AwaitRegistry(flags, [&]() -> absl::Status {
    CAIRN_RETURN_IF_ERROR(decoder.FetchKeySchema(record));
    return searches_values ? decoder.FetchValueSchema(record) : absl::OkStatus();
  });
}

decoding::SchemaSources SearchSchemasOf(decoding::SchemaSources output,
                                        std::shared_ptr<Client> client) {
  decoding::SchemaSources search = std::move(output);
  if (search.registry == nullptr) {
    search.registry =
        OpenClusterSchemas(std::move(client), decoding::SchemaRegistry::Role::kDefault);
  }
  search.hides_failures = false;
  // A failure is the search's error, or is allowed.
  search.on_note = [print = std::move(search.on_note)](const decoding::DecodedRecord& record) {
    if (!record.json.empty()) print(record);
  };
  return search;
}

decoding::SchemaSources SchemasOf(const ConsumeFlags& flags, std::shared_ptr<Client> client) {
  struct Printed {
    base::Mutex mutex;
    std::set<std::string> notes CAIRN_GUARDED_BY(mutex);
  };
  decoding::SchemaSources sources = {
      .folder = flags.record_schemas,
      .registry = decoding::SchemaRegistry::Open(flags.registry,
                                                 decoding::SchemaRegistry::Misses::kUnlimited),
      .on_note = [printed = std::make_shared<Printed>(),
                  fails = flags.requires_decoded_output()](const decoding::DecodedRecord& record) {
        if (fails && record.json.empty()) return;  // the command's error says it
        const base::MutexLock lock(printed->mutex);
        if (printed->notes.size() >= kMaxDecodingNotes ||
            !printed->notes.insert(record.note).second)
          return;
        std::cerr << (record.json.empty() ? "warning: cannot decode a record: "
                                          : "note on a decoded record: ")
                  << OneLine(record.note) << '\n';
        if (printed->notes.size() == kMaxDecodingNotes)
          std::cerr << "further notes are shown only by --format json\n";
      }};
  // A script gets the same records and bytes with and without schemas, unless it asks. Only JSON
  // output gains fields.
  const bool is_wanted = DecodesWithCluster(flags);
  const bool only_adds = flags.format == "json" && flags.record_schemas.empty();
  if (sources.registry != nullptr || (!is_wanted && !only_adds)) return sources;
  using Role = decoding::SchemaRegistry::Role;
  sources.registry =
      OpenClusterSchemas(std::move(client), flags.decode ? Role::kConfigured : Role::kDefault);
  sources.hides_failures = !is_wanted;
  return sources;
}

void AddConsumeCommand(CLI::App& app, Chosen& chosen) {
  CLI::App* command = app.add_subcommand("consume", "Print the records of a topic in order");
  auto flags = std::make_shared<ConsumeFlags>();
  command
      ->add_option("TOPIC", flags->topics,
                   "Topic name; with --group or --queue, one or more topics")
      ->required();
  AddNumber(*command, "-p,--partition", flags->partition,
            "Read only this partition (default: all partitions, sequentially, or concurrently with "
            "--follow)")
      ->type_name("P")
      ->check(CLI::NonNegativeNumber);
  command
      ->add_option(
          "--from", flags->from,
          "Start position: earliest, latest, an offset, -N for the last N records of each "
          "partition, an age (90s, 15m, 1h, 7d), or a date or time (2026-11-22, "
          "2026-11-22T10:00:00Z, or milliseconds since the Unix epoch, such as 1795341600000ms)")
      ->type_name("POSITION")
      ->capture_default_str();
  CLI::Option* until =
      command
          ->add_option("--until", flags->until,
                       "End position, exclusive: stop reading each partition at this offset, or at "
                       "its first record from this age, date or time on")
          ->type_name("POSITION");
  command
      ->add_option(
          "-g,--group", flags->group,
          "Join this consumer group and resume from its committed offsets. The group may include "
          "Kafka clients. --from applies only to partitions with no committed offset. The offsets "
          "of printed records are committed on exit, including when --follow is interrupted")
      ->type_name("GROUP")
      ->excludes(until);
  command
      ->add_option_function<std::string>(
          "-k,--key", [flags](const std::string& key) { flags->key = key; },
          "Print only records with exactly this key")
      ->type_name("KEY");
  command
      ->add_option("--find", flags->find,
                   "Print only records whose key, value or headers contain this text, ignoring "
                   "case. With --field, match only that field")
      ->type_name("TEXT");
  command
      ->add_option("--field", flags->field,
                   "Print only records whose JSON key or value has this field, such as customer.id "
                   "or items[0].name. With --find, the entire field must match the text")
      ->type_name("FIELD");
  command->add_flag("--decode", flags->decode,
                    "Print records decoded with the cluster's schema registry. This is the default "
                    "on a terminal. --key, --find and --field always match the decoded record");
  command->add_flag("--allow-undecoded", flags->allow_undecoded,
                    "Search and print the stored bytes of a record that cannot be decoded, instead "
                    "of failing");
  command
      ->add_option("--record-schemas", flags->record_schemas,
                   "Decode binary records to JSON, for output and for --field, using the schemas "
                   "in this directory (see the server's --record-schemas)")
      ->type_name("DIR")
      ->check(CLI::ExistingDirectory.description(""));
  command
      ->add_option("--schema-registry-url", flags->registry.url,
                   "Decode records with the schemas in this Confluent-compatible schema registry")
      ->envname("CAIRN_SCHEMA_REGISTRY_URL")
      ->type_name("URL");
  command
      ->add_option("--schema-registry-credentials-file", flags->registry.credentials_file,
                   "File containing USER:PASSWORD or a bearer token for the schema registry")
      ->envname("CAIRN_SCHEMA_REGISTRY_CREDENTIALS_FILE")
      ->type_name("FILE");
  command
      ->add_option(
          "--schema-registry-ca-file", flags->registry.ca_file,
          "CA certificate (PEM) that verifies the schema registry, instead of the system's CAs")
      ->envname("CAIRN_SCHEMA_REGISTRY_CA_FILE")
      ->type_name("FILE");
  AddNumber(*command, "-n,--count", flags->count, "Stop after this many records")
      ->type_name("N")
      ->check(CLI::PositiveNumber)
      ->default_str("all");
  command->add_flag("-f,--follow", flags->follow,
                    "Wait for new records, also in added partitions, until interrupted");
  const CLI::Option* format =
      command
          ->add_option(
              "--format", flags->format,
              "value: one value per line; json: one JSON object per line; raw: values with no "
              "separator. --output json implies json")
          ->type_name("FORMAT")
          ->check(CLI::IsMember({"value", "json", "raw"}))
          ->capture_default_str();
  AddKeySeparator(*command, flags->key_separator,
                  "Print the key and this separator before each value (not with --format json); "
                  "use \\t for a tab");
  command->add_flag("--linearizable", flags->linearizable,
                    "Check with the leader first, so that the output includes every record "
                    "acknowledged before the command started");
  command
      ->add_option(
          "--isolation", flags->isolation,
          "committed: wait for open transactions and skip aborted ones; uncommitted: print "
          "all records")
      ->type_name("LEVEL")
      ->check(CLI::IsMember({"committed", "uncommitted"}))
      ->capture_default_str();
  command
      ->add_option("--rack", flags->client.rack, "Read from replicas in this rack where possible")
      ->envname("CAIRN_RACK")
      ->type_name("NAME");
  AddQueueFlags(*command, *flags);
  AddTraceparentFlag(*command, flags->traceparent);
  AddClientFlags(*command, flags->client);
  OnChosen(*command, chosen, flags->client.output, [flags, format, &chosen] {
    if (flags->client.output == OutputFormat::kJson && format->count() == 0) flags->format = "json";
    flags->registry.allow_plaintext_credentials = flags->client.allow_plaintext_credentials;
    if (const absl::Status valid = decoding::CheckRegistryOptions(flags->registry); !valid.ok())
      return Fail(chosen, valid);
    CatchInterrupts();
    const absl::Status status = ConsumeAsChosen(*flags);
    // A reader that closed the pipe has read enough.
    if (status.ok() || (absl::IsCancelled(status))) return kDone;
    return Fail(chosen, status);
  });
}

}  // namespace cairn::apps
