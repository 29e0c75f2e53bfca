#include <gmock/gmock.h>
#include <google/protobuf/descriptor.pb.h>
#include <gtest/gtest.h>

#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/str_replace.h"
#include "base/strings.h"
#include "decoding/protobuf_schema.h"
#include "decoding/record_format.h"
#include "schemas/formats/parsed_schema.h"

namespace cairn::schemas {
namespace {

using testing::AllOf;
using testing::HasSubstr;
constexpr SchemaType kAvro = SchemaType::kAvro;
constexpr SchemaType kProto = SchemaType::kProtobuf;
constexpr SchemaType kJson = SchemaType::kJson;

// The tests write ' for ".
Parsed Read(SchemaType type, const std::string& text,
            const std::vector<NamedSchema>& references = {}) {
  return ParseSchema(type, absl::StrReplaceAll(text, {{"'", "\""}}), references);
}
std::string Fault(SchemaType type, const std::string& text) {
  const Parsed parsed = Read(type, text);
  return std::string((parsed.ok() ? (*parsed)->flaw : parsed.status()).message());
}
absl::Status Compare(SchemaType type, const std::string& reader, const std::string& writer) {
  Budget budget;
  return Read(type, reader).value()->Accepts(*Read(type, writer).value(), budget);
}
std::string Times(size_t count, const std::string& text) {
  std::string all;
  for (size_t i = 0; i < count; ++i) all += absl::StrReplaceAll(text, {{"@", base::StrCat(i + 1)}});
  return all;
}
std::string AvroRecord(const std::string& fields) {
  return "{'type':'record','name':'R','fields':[" + fields + "]}";
}
std::string Message(const std::string& body) {
  return "syntax = 'proto3'; message M { " + body + " }";
}

// '<': only the right schema reads the data of the other; '=': both do; 'x': neither does.
struct Relation {
  std::string left;
  char relation;
  std::string right;
};
void ExpectRelations(SchemaType type, const std::vector<Relation>& relations) {
  const auto code = [](bool reads) {
    return reads ? absl::StatusCode::kOk : absl::StatusCode::kFailedPrecondition;
  };
  for (const auto& [left, relation, right] : relations) {
    SCOPED_TRACE(base::StrCat(left, " and ", right));
    EXPECT_EQ(Compare(type, right, left).code(), code(relation != 'x'));
    EXPECT_EQ(Compare(type, left, right).code(), code(relation == '='));
  }
}

TEST(SchemaFormatsTest, AvroFollowsSchemaResolution) {
  const std::string next = "{'name':'next','type':['null','R']},";
  ExpectRelations(kAvro,
                  {{"'int'", '<', "'double'"},
                   {"'string'", '=', "'bytes'"},
                   {"'int'", '<', "['null','long']"},
                   {"{'type':'map','values':'int'}", 'x', "{'type':'array','items':'int'}"},
                   {"{'type':'enum','name':'E','symbols':['A']}", '<',
                    "{'type':'enum','name':'E','symbols':['B'],'default':'B'}"},
                   {"{'type':'fixed','name':'a.F','size':1}", '<',
                    "{'type':'fixed','name':'a.G','size':1,'aliases':['F']}"},
                   {"{'type':'fixed','name':'a.F','size':1}", 'x',
                    "{'type':'fixed','name':'b.G','size':1,'aliases':['F']}"},
                   {"{'type':'bytes','logicalType':'decimal','scale':1}", 'x',
                    "{'type':'bytes','logicalType':'decimal','scale':2}"},
                   {AvroRecord("{'name':'a','type':'int'}"), '<', AvroRecord("")},
                   {AvroRecord("{'name':'a','type':'int','default':0}"), '=', AvroRecord("")},
                   {AvroRecord("{'name':'a','type':'int'}"), '<',
                    AvroRecord("{'name':'b','type':'int','aliases':['a']}")},
                   {AvroRecord(next + "{'name':'a','type':'int'}"), '<',
                    AvroRecord(next + "{'name':'a','type':'long'}")}});
}

TEST(SchemaFormatsTest, ProtobufKeepsTheMeaningOfFieldNumbers) {
  ExpectRelations(
      kProto,
      {{Message("int32 a = 1;"), '=', Message("optional bool b = 1; string c = 2;")},
       {Message("int32 a = 1;"), 'x', Message("sint32 a = 1;")},
       {Message("int32 a = 1;"), 'x', Message("repeated int32 a = 1;")},
       {Message("string a = 1;"), '=', Message("repeated bytes a = 1;")},
       {Message("map<string, int32> a = 1;"), '=', Message("map<string, int64> b = 1;")},
       {Message("map<string, int32> a = 1;"), 'x', Message("map<string, M> a = 1;")},
       {Message(""), '<', Message("message N {}")},
       {Message(""), 'x', Message("") + " package p;"},
       {Message("oneof o { M a = 1; }"), '<', Message("oneof o { M a = 1; M b = 2; }")},
       {Message("oneof o { M a = 1; M b = 2; }"), '<', Message("M a = 1; M b = 2;")},
       {"message M { required int32 a = 1; }", 'x', "message M { optional int32 a = 1; }"}});
}

TEST(SchemaFormatsTest, JsonReadersAcceptEveryBranchOfTheWriter) {
  const std::string closed = "{'additionalProperties':false,";
  ExpectRelations(
      kJson,
      {{"false", '<', "{'title':'any'}"},
       {"{'type':'integer'}", '<', "{'type':'number'}"},
       {"{'type':['string','null']}", '=', "{'oneOf':[{'const':null},{'type':'string'}]}"},
       {"{'type':'integer','exclusiveMinimum':0}", '=', "{'type':'integer','minimum':1}"},
       {"{'maximum':1,'exclusiveMaximum':true}", '<', "{'maximum':1}"},
       {"{'multipleOf':0.3}", '<', "{'multipleOf':0.1}"},
       {"{'enum':['a',2]}", '<', "{'type':['string','integer']}"},
       {"{'allOf':[{'minLength':2},{'maxLength':3}]}", '=', "{'minLength':2,'maxLength':3}"},
       {"{'pattern':'a'}", 'x', "{'pattern':'b'}"},
       {"{'prefixItems':[{'type':'null'}],'items':false}", '<', "{'items':{'type':'null'}}"},
       {"{'properties':{'a':{'type':'null'}}}", '<', "{'properties':{}}"},
       {closed + "'properties':{}}", '<', closed + "'properties':{'a':{'type':'null'}}}"},
       {closed + "'properties':{'ab':true}}", '<', closed + "'patternProperties':{'^a':true}}"},
       {"{'required':['a']}", '<', "{}"},
       {"{'required':['a'],'properties':{'a':{'default':1}}}", '=', "{}"},
       {"{'items':{'$ref':'#'},'minimum':1}", '<', "{'items':{'$ref':'#'},'minimum':0}"},
       {"{'not':{'$ref':'#/a'},'a':{'const':1}}", 'x', "{'not':{'$ref':'#/a'},'a':{'const':2}}"}});
}

TEST(SchemaFormatsTest, AValueFitsOnlyOneBranchOfAOneOf) {
  const std::string either =
      "{'type':'object','required':['a']},{'type':'object','required':['b']}";
  const auto event = [](const std::string& kind) {
    return "{'type':'object','required':['kind'],'properties':{'kind':{'const':'" + kind + "'}}}";
  };
  ExpectRelations(
      kJson, {{"{'oneOf':[" + either + "]}", '<', "{'anyOf':[" + either + "]}"},
              {"{'oneOf':[" + either + "]}", '<', "{'oneOf':[{'type':'null'}," + either + "]}"},
              {"{'oneOf':[" + either + "]}", 'x', "{'oneOf':[{'required':['c']}," + either + "]}"},
              {event("a"), '<', "{'oneOf':[" + event("a") + "," + event("b") + "]}"},
              {"{'type':'integer','maximum':0}", '<', "{'oneOf':[{'maximum':1},{'minimum':1}]}"},
              {"{'type':'integer'}", 'x', "{'oneOf':[{'type':'integer'},{'type':'number'}]}"}});
}

TEST(SchemaFormatsTest, KeywordsThatADraftIgnoresPromiseNothing) {
  const std::string old = "{'$schema':'http://json-schema.org/draft-07/schema#',";
  ExpectRelations(
      kJson,
      {{"{'minimum':1}", '<', old + "'$ref':'#/definitions/a','minimum':1,'definitions':{'a':{}}}"},
       {"{'additionalProperties':false}", '<', old + "'unevaluatedProperties':false}"},
       {"{'patternProperties':{'(?!b)':false},'properties':{'a':false}}", '<',
        "{'properties':{'a':true}}"}});
}

TEST(SchemaFormatsTest, AvroIsEqualAsInJava) {
  const auto equal = [](const std::string& a, const std::string& b) {
    const auto identity = [](const std::string& field) {
      return Read(kAvro, AvroRecord("{'name':'f'," + field + "}")).value()->Identity();
    };
    return identity(a) == identity(b);
  };
  EXPECT_TRUE(equal("'type':{'type':'string','doc':'d','name':'n'}", "'type':'string'"));
  EXPECT_TRUE(
      equal("'type':{'type':'map','values':'R','items':1}", "'type':{'type':'map','values':'R'}"));
  EXPECT_TRUE(equal("'type':'int','aliases':['a','b'],'order':'IGNORE'",
                    "'type':'int','aliases':['b','a'],'order':'ignore'"));
  for (const std::string more :
       {"'doc':'d'", "'aliases':['a']", "'default':0", "'size':1", "'order':'ignore'"}) {
    EXPECT_FALSE(equal("'type':'int'," + more, "'type':'int'")) << more;
  }
  EXPECT_FALSE(equal("'type':{'type':'int','logicalType':'date'}", "'type':'int'"));
}

TEST(SchemaFormatsTest, AcceptsTheFilesOfCurrentProtocAsTextAndAsDescriptors) {
  for (const auto& [text, kept] : std::vector<std::pair<std::string, std::string>>{
           {Message("string a = 1 [debug_redact = true];"), "debug_redact"},
           {Message("enum E { A = 0 [debug_redact = true]; }"), "debug_redact"},
           {Message("string username = 1; optional string user_name = 2;"), "user_name = 2"},
           {Message("map<string, M> a_b = 1; bool ab = 2;"), "ab = 2"},
           {"message M { extensions 4 to 9 [declaration = {number: 4, reserved: true}]; }",
            "extensions 4"},
           {"import 'google/protobuf/descriptor.proto'; extend google.protobuf.FieldOptions { "
            "optional bool p = 5001 [targets = TARGET_TYPE_FIELD, retention = RETENTION_SOURCE]; }",
            "TARGET_TYPE_FIELD"}}) {
    ASSERT_EQ(Fault(kProto, text), "") << text;
    const auto source = Read(kProto, text).value();
    const auto again = Read(kProto, source->Serialized().value()).value();
    EXPECT_THAT(again->text, HasSubstr(kept));
    // The library prints no options of an extension range.
    EXPECT_TRUE(again->Identity() == source->Identity() || kept == "extensions 4") << text;
  }
  EXPECT_THAT(Fault(kProto, Message("bool a_b = 1; bool aB = 2;")), HasSubstr("conflicts"));
  EXPECT_THAT(Fault(kProto, Message("bool a = 1 [debug_redakt = true];")), HasSubstr("unknown"));
  EXPECT_THAT(
      Compare(kProto, Message("bool ab = 1; bool a_b = 2;"), Message("bool ab = 1; bytes a_b = 2;"))
          .ToString(),
      testing::Not(HasSubstr("Mark")));
}

// What the decoder makes of the encoded value, or the encoder's error.
std::string RoundTrip(SchemaType type, const std::string& schema, const std::string& json,
                      const std::string& message = "") {
  const auto parsed = Read(type, schema).value();
  const auto bytes = EncodeRecord(*parsed, 7, absl::StrReplaceAll(json, {{"'", "\""}}), message);
  if (!bytes.ok()) return std::string(bytes.status().message());
  const auto decoded = decoding::RecordFormat::OfRegistry(ToString(type), {{"s", parsed->text}})
                           .value()
                           ->DecodeAfterId(bytes->substr(5));
  return absl::StrReplaceAll(decoded.json + decoded.note, {{"\"", "'"}});
}

TEST(SchemaEncodingTest, AvroTakesWhatTheDecoderPrints) {
  const std::string money = "'logicalType':'decimal','precision':30,'scale':2}";
  for (const auto& [items, json] : std::vector<std::pair<std::string, std::string>>{
           {"'long'", "[-9223372036854775808,9223372036854775807,0]"},
           {"'float'", "[0.1,-0,'NaN','-Infinity',3.4028235e+38]"},
           {"['float','double','long','null']", "[0.123456789012,9007199254740993,null]"},
           {"['string','bytes',{'type':'map','values':'int'}]",
            "[{'string':'AA=='},{'bytes':'AA=='},{'map':1},{}]"},
           {"{'type':'bytes'," + money,
            "['0.00','1.27','1.28','-1.28','-1.29','-1234567890123456789012345.67']"},
           {"{'type':'fixed','name':'F','size':16," + money, "['-0.01','2.56']"},
           {"{'type':'fixed','name':'F','size':16,'logicalType':'uuid'}",
            "['c28ddb7b-e1dc-573a-3478-50d7a5359c61']"},
           {"[{'type':'int','logicalType':'date'},'long']", "['0001-01-01','2026-11-22',5]"},
           {"{'type':'long','logicalType':'time-micros'}", "['23:59:59.000001',-1]"},
           {"{'type':'long','logicalType':'timestamp-nanos'}",
            "['1969-12-31T23:59:59.999999999Z']"}}) {
    EXPECT_EQ(RoundTrip(kAvro, "{'type':'array','items':" + items + "}", json), json);
  }
}

TEST(SchemaEncodingTest, AvroFillsInDefaultsAndRoundsNothing) {
  const std::string schema = AvroRecord(
      "{'name':'n','type':'int'},{'name':'next','type':['null','R'],'default':null},"
      "{'name':'sum','type':{'type':'bytes','logicalType':'decimal','precision':4,'scale':2},'"
      "default':'\\u00ff'}");
  EXPECT_EQ(RoundTrip(kAvro, schema, "{'n':1,'sum':1.5,'next':{'R':{'n':2}}}"),
            "{'n':1,'next':{'n':2,'next':null,'sum':'-0.01'},'sum':'1.50'}");
  for (const auto& [json, fault] : std::vector<std::pair<std::string, std::string>>{
           {"{'n':1,'next':{}}", "field /next/n: it is missing"},
           {"{'m':1}", "field /m: 'R' has no such field"},
           {"{'n':2147483648}", "field /n: expected an integer from"},
           {"{'n':1.5}", "not 1.5"},
           {"{'n':1,'sum':'0.001'}", "scale 2"},
           {"{'n':1,'sum':100}", "precision 4"},
           {"{'n':\n}", "line 2, column 1"}}) {
    EXPECT_THAT(RoundTrip(kAvro, schema, json), HasSubstr(fault));
  }
  EXPECT_THAT(RoundTrip(kAvro, "{'type':'long','logicalType':'timestamp-millis'}",
                        "'2026-01-01T00:00:00.0001Z'"),
              HasSubstr("1ms"));
  EXPECT_THAT(RoundTrip(kAvro, AvroRecord("{'name':'r','type':'R','default':{}}"), "{}"),
              HasSubstr("too complex"));
}

TEST(SchemaEncodingTest, ProtobufTakesWhatTheDecoderPrints) {
  const std::string schema =
      Message(
          "map<bool, bytes> m = 1; message N { uint64 ab = 1; int32 a_b = 2; } repeated N n = 2; "
          "oneof o { E e = 3; float f = 4; } enum E { A = 0; }"
          "google.protobuf.Timestamp t = 5; google.protobuf.Value v = 6; google.protobuf.Any any = "
          "7;") +
      "import 'google/protobuf/timestamp.proto'; import 'google/protobuf/struct.proto'; import "
      "'google/protobuf/any.proto';";
  for (const char* json :
       {"{'m':{'true':'AA=='},'n':[{'ab':'18446744073709551615','a_b':-1}],'e':'A','t':'2026-11-"
        "22T10:00:00Z','v':null}",
        "{'m':{},'n':[],'e':9,'v':{'a':[1]},'any':{'type_url':'x/Unknown','value':'CAE='}}"}) {
    EXPECT_EQ(RoundTrip(kProto, schema, json), json);
  }
  EXPECT_EQ(RoundTrip(kProto, schema, "{'ab':1,'aB':'2'}", "M.N"), "{'ab':'1','a_b':2}");
  EXPECT_THAT(RoundTrip(kProto, schema, "{}", "X"), HasSubstr("no message 'X'"));
  EXPECT_THAT(RoundTrip(kProto, schema, "{'n':[{'ab':-1}]}"),
              HasSubstr("field /n/0/ab: expected an integer"));
  EXPECT_THAT(RoundTrip(kProto, schema, "{'e':'A','f':1}"), HasSubstr("oneof"));
  EXPECT_THAT(RoundTrip(kProto, schema, "{'t':'noon'}"), HasSubstr("field /t: "));
  const std::string old =
      "message M { required group G = 1 { optional bool b = 2; } extensions 9; } extend M { "
      "optional string x = 9; }";
  EXPECT_EQ(RoundTrip(kProto, old, "{'g':{'b':true},'[x]':'y'}"), "{'g':{'b':true},'[x]':'y'}");
  EXPECT_EQ(RoundTrip(kProto, old, "{}"), "field /g: it is required");
}

TEST(SchemaEncodingTest, JsonIsValidatedAndKeepsItsDigits) {
  const std::string schema = "{'properties':{'a':{'items':{'minimum':1}},'p':{'pattern':'(?!x)'}}}";
  EXPECT_EQ(RoundTrip(kJson, schema, "{'z': 1.10,\n'a': [123456789012345678901]}"),
            "{'z':1.10,'a':[123456789012345678901]}");
  EXPECT_EQ(RoundTrip(kJson, schema, "{'a':[1,0]}"), "field /a/1: it violates the minimum of 1");
  EXPECT_THAT(RoundTrip(kJson, schema, "{'p':''}"), HasSubstr("cannot check the pattern"));
  EXPECT_THAT(RoundTrip(kJson, "{'not':{'$ref':'#'}}", "1"), HasSubstr("too complex"));
}

TEST(SchemaFormatsTest, ChangesInReferencesCount) {
  const auto compare = [](SchemaType type, const std::string& text, const std::string& before,
                          const std::string& after) {
    Budget budget;
    const auto with = [&](const std::string& file) {
      return Read(type, text, {{"dir/a", Read(type, file).value()->text}}).value();
    };
    EXPECT_EQ(with(before)->Accepts(*with(before), budget), absl::OkStatus());
    return std::string(with(after)->Accepts(*with(before), budget).message());
  };
  EXPECT_THAT(compare(kAvro, "['R']", AvroRecord(""), AvroRecord("{'name':'a','type':'int'}")),
              HasSubstr("/a: "));
  EXPECT_THAT(compare(kProto, "import 'dir/a'; message N { optional M m = 1; }",
                      Message("bool a = 1;"), Message("bytes a = 1;")),
              HasSubstr("M.a"));
  EXPECT_THAT(compare(kJson, "{'$ref':'./dir/a#/a%20b'}", "{'a b':{}}", "{'a b':{'minimum':1}}"),
              HasSubstr("minimum"));
}

TEST(SchemaFormatsTest, SpellingsAreEqual) {
  EXPECT_EQ(
      Read(kAvro,
           "\xef\xbb\xbf{'fields':[{'type':{'type':'int'},'name':'a'}, // "
           "one\r{'name':'b','type':['n.R']}],\r\n'name':'n.R','type':'record'}")
          .value()
          ->text,
      R"({"type":"record","name":"R","namespace":"n","fields":[{"name":"a","type":"int"},{"name":"b","type":["R"]}]})");
  EXPECT_EQ(Read(kJson, "{'a': 1, 'b': ' '}").value()->Identity(),
            Read(kJson, "{'b':' ','a':1}").value()->Identity());
  const auto identity = [](const std::string& body) {
    return Read(kProto, Message(body) + "import 'confluent/meta.proto';").value()->Identity();
  };
  const std::string spelled =
      identity("M a_b = 1 [(confluent.field_meta) = {doc: 'd', tags: 't'}]; bool c = 2;");
  EXPECT_EQ(spelled,
            identity("bool c = 2; .M a_b = 1 [json_name = 'aB', (confluent.field_meta).tags = 't', "
                     "(confluent.field_meta).doc = 'd'];"));
  EXPECT_NE(spelled,
            identity("M a_b = 1 [(confluent.field_meta) = {doc: 'e', tags: 't'}]; bool c = 2;"));
}

TEST(SchemaFormatsTest, ADescriptorKeepsTheIndexesOfMessagesAfterAMap) {
  const auto source =
      Read(
          kProto,
          Message(
              "map<string, bool> tags = 1; message A { int32 a = 1; } message B { int32 b = 1; }") +
              "service S { rpc R(M) returns (M) {} }")
          .value();
  const auto stored = Read(kProto, source->Serialized().value()).value();
  EXPECT_THAT(stored->text, HasSubstr("message A"));
  EXPECT_EQ(stored->Identity(), source->Identity());
  const auto decoder = decoding::ProtobufSchema::ParseSources({{"m", stored->text}}).value();
  EXPECT_EQ(decoder.Decode("\x08\x07", {0, 1}).json, R"({"a":7})");
  EXPECT_EQ(decoder.Decode("\x08\x07", {0, 2}).json, R"({"b":7})");
}

// The parsers of Go and of protoc 22 and later reject `option map_entry`.
TEST(SchemaFormatsTest, MapsArePrintedAsMapsAmongTheirNestedMessages) {
  const auto source =
      Read(kProto, Message("message A {} map<string, A> x = 3; message B { map<int32, A> y = 1; "
                           "message C {} } message D {} map<bool, B> z = 1; bool b = 2; "
                           "map<int64, D> w = 4; message E {}"))
          .value();
  const auto stored = Read(kProto, source->Serialized().value()).value();
  for (const std::string& text : {stored->text, source->NormalizedText()}) {
    EXPECT_THAT(text, testing::Not(HasSubstr("map_entry")));
    EXPECT_EQ(Read(kProto, text).value()->RecordNames(), source->RecordNames()) << text;
  }
}

TEST(SchemaFormatsTest, ANewerDescriptorProtoCanBeRegistered) {
  const std::string text =
      "syntax = 'proto2'; package google.protobuf; message FieldOptions { extensions 1000 to max "
      "[declaration = {number: 1000, reserved: true}]; "
      "optional bool a = 1 [retention = RETENTION_RUNTIME, feature_support = {edition: 1}]; }";
  EXPECT_EQ(Fault(kProto, text), "");

  google::protobuf::FileDescriptorProto file;
  google::protobuf::FileDescriptorProto::descriptor()->file()->CopyTo(&file);
  auto& options = *file.mutable_message_type(0)->mutable_field(0)->mutable_options();
  options.mutable_unknown_fields()->AddVarint(17, 1);
  EXPECT_EQ(Fault(kProto, absl::Base64Escape(file.SerializeAsString())), "");
}

TEST(SchemaFormatsTest, FaultsHaveTheirPositions) {
  EXPECT_THAT(Fault(kAvro, "/* a\r\nb */\r{'ä': int}"), HasSubstr("line 3, column 7"));
  EXPECT_THAT(Fault(kAvro, AvroRecord("{'name':'a','type':['null','strng']}")),
              HasSubstr("#/fields/0/type/1: the type 'strng'"));
  EXPECT_THAT(Fault(kAvro, AvroRecord("{'name':'a-b','type':'int'}")),
              HasSubstr("#/fields/0/name"));
  EXPECT_THAT(Fault(kAvro, AvroRecord("{'name':'a','type':'int','default':'1'}")),
              HasSubstr("#/fields/0/default"));
  EXPECT_THAT(Fault(kAvro, AvroRecord("{'name':'a','type':" + AvroRecord("") + "}")),
              HasSubstr("already defined"));
  EXPECT_THAT(Fault(kAvro, "['int','int']"), HasSubstr("#/1"));
  EXPECT_THAT(Fault(kProto, Message("\n  Nope a = 1;")), HasSubstr("line 2, column 3"));
  EXPECT_THAT(Fault(kProto, "\nimport 'nope.proto';"),
              AllOf(HasSubstr("line 2"), HasSubstr("nope.proto")));
  EXPECT_THAT(Fault(kProto, "edition = '2023';"), HasSubstr("editions are not supported"));
  EXPECT_THAT(Fault(kJson, "{'properties':{'a':{'type':'text'}}}"),
              HasSubstr("#/properties/a/type"));
  EXPECT_THAT(Fault(kJson, "{'items':{'$ref':'other.json'}}"), HasSubstr("#/items/$ref"));
}

TEST(SchemaFormatsTest, LimitsSizeAndDepth) {
  for (const size_t levels : {64U, 65U, 15'000U}) {
    for (const auto& [type, leaf] : {std::pair(kAvro, "'int'"), {kJson, "{}"}}) {
      const std::string fault =
          Fault(type, Times(levels, "{'type':'array','items':") + leaf + Times(levels, "}"));
      EXPECT_EQ(fault.empty(), levels == 64) << fault;
      EXPECT_EQ(fault.find("nested too deeply") == fault.npos, levels == 64) << fault;
    }
  }
  EXPECT_EQ(Fault(kProto, Times(31, "message M {") + Times(31, "}")), "");
  EXPECT_THAT(Fault(kProto, Times(20'000, "message M {\n")), HasSubstr("line 32, column 11"));
  EXPECT_THAT(Fault(kProto, "option (a) = {" + Times(20'000, "a <")),
              HasSubstr("nested too deeply"));
  EXPECT_THAT(Fault(kProto, Message("reserved " + Times(20'000, "1,") + "1;")),
              HasSubstr("too many reserved"));
  EXPECT_THAT(Fault(kProto, "message " + std::string(2'000, 'M') + " {}"),
              HasSubstr("longer than 1024"));
  EXPECT_THAT(Fault(kJson, std::string(kMaxSchemaTextBytes, ' ') + "{}"),
              HasSubstr("exceeds the limit"));
}

// libprotobuf alone would take most of an hour for each.
TEST(SchemaFormatsTest, RejectsOptionalFieldsWithoutDistinctNames) {
  EXPECT_THAT(Fault(kProto, Message(Times(30'000, "\noptional M a=1;"))),
              HasSubstr("line 3, column 12"));
  EXPECT_THAT(Fault(kProto, Message(Times(30'000, "\noptional;"))), HasSubstr("line 2, column 9"));
  EXPECT_EQ(Fault(kProto, Message("optional M a = 1; message N { optional M a = 1; }")), "");
}

TEST(SchemaFormatsTest, RejectsAGroupThatContainsItself) {
  google::protobuf::FileDescriptorProto file;
  std::string bytes;
  ASSERT_TRUE(absl::Base64Unescape(
      Read(kProto, "message M { optional M m = 1; }").value()->Serialized().value(), &bytes));
  ASSERT_TRUE(file.ParseFromString(bytes));
  file.mutable_message_type(0)->mutable_field(0)->set_type(
      google::protobuf::FieldDescriptorProto::TYPE_GROUP);
  EXPECT_THAT(Fault(kProto, absl::Base64Escape(file.SerializeAsString())),
              HasSubstr("M.m: a group"));
}

TEST(SchemaFormatsTest, EndlessComparisonsExhaustTheBudget) {
  const std::string branches =
      "'allOf':[" + Times(40, "{'anyOf':[{'minimum':@},{'maximum':@}]},") + "true]}";
  EXPECT_TRUE(absl::IsResourceExhausted(Compare(kJson, "{'minLength':0}", "{" + branches)));
  EXPECT_EQ(Compare(kJson, "{'title':'new'," + branches, "{" + branches), absl::OkStatus());
  EXPECT_TRUE(absl::IsResourceExhausted(Compare(kJson, "{'$ref':'#'}", "{}")));
}

}  // namespace
}  // namespace cairn::schemas
