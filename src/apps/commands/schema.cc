// cairn schema: the subjects, versions and settings of the cluster's schema registry.
#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "apps/command.h"
#include "apps/output/command_result.h"
#include "apps/output/interactive.h"
#include "apps/report.h"
#include "apps/schema/schema_import.h"
#include "apps/schema/topic_review.h"
#include "base/json.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "base/text_encoding.h"
#include "decoding/schema_json.h"
#include "env/posix.h"
#include "env/text_file.h"
#include "schemas/records.h"

namespace cairn::apps {
namespace {

using SchemaJson = nlohmann::json;

struct SchemaFlags {
  ClientFlags client;
  std::string subject;
  std::string version;
  std::string id;
  std::string file;
  std::string type;
  std::vector<std::string> references;
  std::string value;  // of a setting
  SchemaImportOptions import;
  bool allows_new = false;
  bool deleted = false;
  bool permanent = false;
  bool normalize = false;
  bool reset = false;
  bool yes = false;

  std::string SubjectPath() const { return "/subjects/" + decoding::EscapeSubject(subject); }
  std::string VersionPath() const {
    return SubjectPath() + "/versions/" +
           decoding::EscapeSubject(version.empty() ? "latest" : version);
  }
  std::string DeletedQuery() const { return deleted ? "?deleted=true" : "?deleted=false"; }
  void Print(const SchemaJson& json, const std::string& text) const {
    std::cout << (client.output == OutputFormat::kJson ? base::DumpJson(json) + "\n" : text);
  }
};

std::string SchemaText(const SchemaJson& value) {
  return value.is_string() ? value.get<std::string>() : base::DumpJson(value);
}
std::string SchemaField(const SchemaJson& object, const char* name) {
  return base::Printable(SchemaText(schemas::Member(object, name)));
}

absl::StatusOr<std::string> ReadSchemaFile(const std::string& path) {
  constexpr size_t kMaxFileBytes = 4 * schemas::kMaxSchemaTextBytes + 4;  // as UTF-32
  std::string text;
  if (path == "-") {
    std::string bytes(kMaxFileBytes + 4, '\0');
    std::cin.read(bytes.data(), std::ssize(bytes));
    if (std::cin.bad()) return absl::UnavailableError("cannot read the standard input");
    bytes.resize(static_cast<size_t>(std::cin.gcount()));
    CAIRN_ASSIGN_OR_RETURN(text, base::DecodeText(std::move(bytes)));
  } else {
    CAIRN_ASSIGN_OR_RETURN(text,
                           env::ReadTextFile(*env::NewPosixFileSystem(), path, kMaxFileBytes));
  }
  const auto fault = [&](size_t position, const std::string& why) {
    return absl::FailedPreconditionError(
        base::StrCat(path, ": ", decoding::TextPosition(text, position), ": ", why));
  };
  if (text.size() > schemas::kMaxSchemaTextBytes) {
    return fault(
        schemas::kMaxSchemaTextBytes,
        base::StrCat("the schema exceeds the limit of ", schemas::kMaxSchemaTextBytes, " bytes"));
  }
  // The request would replace these bytes.
  const std::string sent = SchemaText(base::ParseJson(base::DumpJson(SchemaJson(text))));
  if (sent == text) return text;
  return fault(static_cast<size_t>(std::ranges::mismatch(text, sent).in1 - text.begin()),
               "this is not UTF-8; save the file as UTF-8");
}

// Avro schemas are often saved as .json, too.
absl::StatusOr<std::string> SchemaTypeOf(const SchemaFlags& flags, const std::string& text) {
  const std::string name = absl::AsciiStrToLower(flags.file);
  if (!flags.type.empty()) return absl::AsciiStrToUpper(flags.type);
  if (name.ends_with(".proto")) return "PROTOBUF";
  const SchemaJson json = base::ParseJson(text);
  if (name.ends_with(".avsc") || schemas::Member(json, "type") == "record") return "AVRO";
  if (name.ends_with(".json") || json.contains("$schema")) return "JSON";
  return absl::InvalidArgumentError(
      "--type is required, unless the file ends with .avsc, .proto or .json");
}

absl::StatusOr<SchemaJson> PostSchema(RegistryClient& registry, const SchemaFlags& flags,
                                      const std::string& target) {
  CAIRN_ASSIGN_OR_RETURN(const std::string text, ReadSchemaFile(flags.file));
  SchemaJson body = {{"schema", text}};
  CAIRN_ASSIGN_OR_RETURN(body["schemaType"], SchemaTypeOf(flags, text));
  for (const std::string& reference : flags.references) {
    const size_t equals = reference.find('=');
    const size_t colon = reference.rfind(':');
    const std::string number = reference.substr(colon + 1);
    int32_t version = -1;
    if (colon == reference.npos || equals >= colon ||
        (number != "latest" && !absl::SimpleAtoi(number, &version))) {
      return absl::InvalidArgumentError("--reference must have the form NAME=SUBJECT:VERSION");
    }
    body["references"].push_back({{"name", reference.substr(0, equals)},
                                  {"subject", reference.substr(equals + 1, colon - equals - 1)},
                                  {"version", version}});
  }
  return registry.Call("POST", target, body);
}

absl::Status ListSchemaSubjects(RegistryClient& registry, const SchemaFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const SchemaJson names,
                         registry.Call("GET",
                                       "/subjects" + flags.DeletedQuery() + "&subjectPrefix=" +
                                           decoding::EscapeSubject(flags.subject),
                                       nullptr));
  std::string text;
  for (const SchemaJson& name : names) text += base::Printable(SchemaText(name)) + "\n";
  flags.Print({{"subjects", names}}, text);
  return absl::OkStatus();
}

absl::Status ListSchemaVersions(RegistryClient& registry, const SchemaFlags& flags) {
  const std::string path = flags.SubjectPath() + "/versions";
  CAIRN_ASSIGN_OR_RETURN(const SchemaJson numbers,
                         registry.Call("GET", path + flags.DeletedQuery(), nullptr));
  SchemaJson versions = SchemaJson::array();
  TextRows rows = {{"VERSION", "ID", "TYPE", "GUID", "STATE"}};
  for (const SchemaJson& number : numbers) {
    CAIRN_ASSIGN_OR_RETURN(
        SchemaJson one,
        registry.Call("GET", base::StrCat(path, "/", SchemaText(number), "?deleted=true"),
                      nullptr));
    rows.push_back({SchemaField(one, "version"), SchemaField(one, "id"),
                    SchemaField(one, "schemaType"), SchemaField(one, "guid"),
                    one.contains("deleted") ? "deleted" : "active"});
    versions.push_back(std::move(one));
  }
  flags.Print({{"versions", versions}}, AlignedTable(rows));
  return absl::OkStatus();
}

absl::Status PrintSchema(RegistryClient& registry, const SchemaFlags& flags) {
  if (flags.subject.empty() == flags.id.empty()) {
    return absl::InvalidArgumentError("give either a SUBJECT or --id");
  }
  const std::string by_id =
      flags.id.find('-') == flags.id.npos ? "/schemas/ids/" : "/schemas/guids/";
  CAIRN_ASSIGN_OR_RETURN(const SchemaJson found,
                         registry.Call("GET",
                                       flags.id.empty() ? flags.VersionPath() + flags.DeletedQuery()
                                                        : by_id + decoding::EscapeSubject(flags.id),
                                       nullptr));
  std::string text = SchemaText(schemas::Member(found, "schema"));
  if (PrintsToTerminal() && decoding::CheckSchemaJson(text).ok()) {
    text = base::DumpJson(base::ParseOrderedJson(text), {.indent = 2});
  }
  flags.Print(found, base::EscapeControlCharacters(text) + (text.ends_with('\n') ? "" : "\n"));
  return absl::OkStatus();
}

absl::Status RegisterSchemaFile(RegistryClient& registry, const SchemaFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(
      const SchemaJson stored,
      PostSchema(registry, flags,
                 flags.SubjectPath() + "/versions" + (flags.normalize ? "?normalize=true" : "")));
  flags.Print(stored, base::StrCat(base::Printable(flags.subject), ": version ",
                                   SchemaField(stored, "version"), ", ID ",
                                   SchemaField(stored, "id"), "\n"));
  return absl::OkStatus();
}

absl::Status CheckSchemaFile(RegistryClient& registry, const SchemaFlags& flags) {
  const std::string path =
      flags.version.empty() ? flags.SubjectPath() + "/versions" : flags.VersionPath();
  CAIRN_ASSIGN_OR_RETURN(SchemaJson verdict,
                         PostSchema(registry, flags, "/compatibility" + path + "?verbose=true"));
  const bool is_compatible = schemas::Member(verdict, "is_compatible") == true;
  const absl::Status listed = registry.Send("GET", flags.SubjectPath() + "/versions").status();
  if (!absl::IsNotFound(listed)) CAIRN_RETURN_IF_ERROR(listed);
  if (verdict.is_object()) verdict["subject_exists"] = listed.ok();
  if (is_compatible && !listed.ok() && !flags.allows_new) {
    return absl::NotFoundError(base::StrCat(
        "the subject ", base::Printable(flags.subject),
        " does not exist, so there is nothing to compare with; correct its name, or pass "
        "--allow-new for a first version"));
  }
  flags.Print(verdict, is_compatible ? "compatible\n" : "");
  std::string why = "incompatible";
  for (const SchemaJson& message : schemas::Member(verdict, "messages"))
    why += ": " + SchemaText(message);
  return is_compatible ? absl::OkStatus() : absl::FailedPreconditionError(why);
}

absl::Status DeleteSchemaVersions(RegistryClient& registry, const SchemaFlags& flags) {
  const std::string what =
      base::Printable((flags.version.empty() ? "all versions" : "version " + flags.version) +
                      " of " + flags.subject);
  CAIRN_RETURN_IF_ERROR(Confirm((flags.permanent ? "Permanently delete " : "Delete ") + what,
                                flags.client, flags.yes));
  const std::string path = flags.version.empty() ? flags.SubjectPath() : flags.VersionPath();
  CAIRN_ASSIGN_OR_RETURN(
      const SchemaJson deleted,
      registry.Call("DELETE", path + (flags.permanent ? "?permanent=true" : ""), nullptr));
  flags.Print({{"deleted", deleted.is_array() ? deleted : SchemaJson::array({deleted})}},
              "deleted " + what + "\n");
  return absl::OkStatus();
}

absl::Status ChangeSchemaSetting(RegistryClient& registry, const SchemaFlags& flags,
                                 const std::string& root, const char* name) {
  const std::string path =
      flags.subject.empty() ? root : root + "/" + decoding::EscapeSubject(flags.subject);
  if (flags.reset) CAIRN_RETURN_IF_ERROR(registry.Send("DELETE", path).status());
  if (!flags.value.empty())
    CAIRN_RETURN_IF_ERROR(registry.Call("PUT", path, {{name, flags.value}}).status());
  CAIRN_ASSIGN_OR_RETURN(const SchemaJson now,
                         registry.Call("GET", path + "?defaultToGlobal=true", nullptr));
  flags.Print(now, SchemaField(now, name) + "\n");
  return absl::OkStatus();
}

absl::Status ImportSchemaRegistry(RegistryClient& registry, const SchemaFlags& flags) {
  SchemaImportOptions options = flags.import;
  options.source.allow_plaintext_credentials = registry.options().allow_plaintext_credentials;
  CAIRN_RETURN_IF_ERROR(decoding::CheckRegistryOptions(options.source));
  CAIRN_ASSIGN_OR_RETURN(const SchemaImportResult result, ImportSchemas(options, registry));
  CommandResult outcome;
  outcome.AddMissing(result.findings);
  flags.Print(
      outcome.AddedTo(SchemaJson{{"versions", result.versions}, {"findings", result.findings}}),
      base::StrCat(outcome.Text("NOT IMPORTED"), "imported ", WithCommas(result.versions),
                   result.versions == 1 ? " version\n" : " versions\n"));
  return outcome.ToStatus("the import is incomplete");
}

absl::Status VerifySchemaTopic(RegistryClient& registry, const SchemaFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const auto client, Client::Create(registry.options()));
  CAIRN_ASSIGN_OR_RETURN(const schemas::Review review, ReviewOwnTopic(client));
  std::string text;
  for (const std::string& warning : review.warnings) text += "warning: " + OneLine(warning) + "\n";
  if (review.problem.empty()) text += "cairn's registry can use _schemas\n";
  flags.Print({{"usable", review.problem.empty()}, {"warnings", review.warnings}}, text);
  return review.problem.empty() ? absl::OkStatus() : absl::FailedPreconditionError(review.problem);
}

// An unset shell variable must not select all versions or subjects.
std::string RejectEmptyArgument(const std::string& text) {
  return text.empty() ? "must not be empty" : "";
}

void AddSchemaFileFlags(CLI::App& command, SchemaFlags& flags) {
  command.add_option("FILE", flags.file, "Schema file, or - for stdin")->required();
  command.add_option("--type", flags.type, "Schema type. By default, it follows from the file")
      ->type_name("TYPE")
      ->transform(CLI::IsMember({"avro", "protobuf", "json"}, CLI::ignore_case));
  command
      .add_option(
          "--reference", flags.references,
          "A schema that this one imports, by its type name, file name or URI; may be repeated")
      ->type_name("NAME=SUBJECT:VERSION")
      ->allow_extra_args(false);
}

void AddSchemaSettingFlags(CLI::App& command, SchemaFlags& flags, const char* values) {
  command.add_option("SUBJECT", flags.subject, "Subject. Without it, the default of all subjects")
      ->check(RejectEmptyArgument);
  CLI::Option* const set = command.add_option("--set", flags.value, values)
                               ->type_name("VALUE")
                               ->check(RejectEmptyArgument);
  command.add_flag("--reset", flags.reset, "Return to the default")->excludes(set);
}

void AddSchemaImportFlags(CLI::App& command, SchemaImportOptions& options) {
  command.add_option("URL", options.source.url, "URL of the other registry")->required();
  command
      .add_option("--schema-registry-credentials-file", options.source.credentials_file,
                  "File containing USER:PASSWORD or a bearer token for the other registry")
      ->type_name("FILE");
  command
      .add_option("--schema-registry-ca-file", options.source.ca_file,
                  "CA certificate (PEM) that verifies the other registry")
      ->type_name("FILE");
  CLI::Option* const certificate =
      command
          .add_option("--schema-registry-cert-file", options.source.cert_file,
                      "Client certificate (PEM) for the other registry. By default, that of "
                      "--tls-cert-file if the registry requires one")
          ->type_name("FILE");
  command
      .add_option("--schema-registry-key-file", options.source.key_file,
                  "Private key for that certificate (PEM)")
      ->type_name("FILE")
      ->needs(certificate);
  command
      .add_option(
          "--conflict-suffix", options.conflict_suffix,
          "Change no existing subject or level: keep its missing IDs in a subject with this suffix")
      ->type_name("SUFFIX")
      ->check(RejectEmptyArgument);
}

}  // namespace

void AddSchemaCommand(CLI::App& app, Chosen& chosen) {
  CLI::App* const schema = app.add_subcommand("schema", "Manage the schema registry");
  schema->require_subcommand(1);
  // Only one subcommand runs, so they share their flags. But the parser also applies environment
  // variables to the others, which would overwrite the chosen one's connection flags.
  const auto flags = std::make_shared<SchemaFlags>();
  const auto add = [&](const char* name, const char* help,
                       absl::Status (*run)(RegistryClient&, const SchemaFlags&)) {
    CLI::App* const command = schema->add_subcommand(name, help);
    const auto client = std::make_shared<ClientFlags>();
    AddClientFlags(*command, *client);
    OnChosen(*command, chosen, client->output, [&chosen, flags, client, run] {
      flags->client = *client;
      const auto options = OptionsOf(flags->client);
      if (!options.ok()) return Fail(chosen, options.status());
      RegistryClient registry(*options);
      const absl::Status status = run(registry, *flags);
      return status.ok() ? kDone : Fail(chosen, status);
    });
    return command;
  };
  const auto add_subject = [&](CLI::App* command) {
    return command->add_option("SUBJECT", flags->subject, "Subject, such as orders-value")
        ->check(RejectEmptyArgument);
  };
  const auto add_version = [&](CLI::App* command, const char* help) {
    command->add_option("VERSION", flags->version, help)->check(RejectEmptyArgument);
  };

  CLI::App* const list = add("list", "List subjects", ListSchemaSubjects);
  list->add_option("PREFIX", flags->subject, "List only the subjects with this prefix");
  CLI::App* const versions = add("versions", "List the versions of a subject", ListSchemaVersions);
  add_subject(versions)->required();
  CLI::App* const get = add("get", "Print a schema", PrintSchema);
  add_subject(get);
  add_version(get, "Version. By default, the latest");
  get->add_option("--id", flags->id, "Select the schema by its ID or GUID")->type_name("ID");
  for (CLI::App* const command : {list, versions, get}) {
    command->add_flag("--deleted", flags->deleted, "Include soft-deleted versions");
  }

  CLI::App* const create =
      add("register", "Register a schema, and print its version and ID", RegisterSchemaFile);
  CLI::App* const check =
      add("check", "Exit with status 1 unless a schema is valid and compatible", CheckSchemaFile);
  for (CLI::App* const command : {create, check}) {
    add_subject(command)->required();
    AddSchemaFileFlags(*command, *flags);
  }
  create->add_flag("--normalize", flags->normalize, "Store the normalized form of the schema");
  add_version(check, "Compare with this version. By default, as a registration would");
  check->add_flag("--allow-new", flags->allows_new, "Accept a subject that does not exist yet");

  CLI::App* const remove = add(
      "delete", "Soft-delete a subject or a version. Its IDs stay readable", DeleteSchemaVersions);
  add_subject(remove)->required();
  add_version(remove, "Version. By default, all");
  remove->add_flag("--permanent", flags->permanent,
                   "Remove soft-deleted versions. Records with their IDs become unreadable");
  AddYesFlag(*remove, flags->yes);

  const auto level = [](RegistryClient& registry, const SchemaFlags& given) {
    return ChangeSchemaSetting(registry, given, "/config", "compatibilityLevel");
  };
  AddSchemaSettingFlags(*add("compatibility", "Show or set the compatibility level", level), *flags,
                        "NONE, or BACKWARD, FORWARD or FULL, each optionally with _TRANSITIVE");
  const auto mode = [](RegistryClient& registry, const SchemaFlags& given) {
    return ChangeSchemaSetting(registry, given, "/mode", "mode");
  };
  AddSchemaSettingFlags(*add("mode", "Show or set the mode", mode), *flags,
                        "READWRITE, READONLY, READONLY_OVERRIDE or IMPORT");
  AddSchemaImportFlags(
      *add("import", "Copy another registry with its IDs, versions and compatibility levels",
           ImportSchemaRegistry),
      flags->import);
  add("verify",
      "Name what cairn does not support in the topic _schemas. Exit with status 1 if it would "
      "block registrations",
      VerifySchemaTopic);
}

}  // namespace cairn::apps
