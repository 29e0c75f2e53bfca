cairn_layer(decoding
  SOURCES avro_schema.cc built_in_protos.cc cbor.cc json_text.cc message_pack.cc newer_protos.cc proto_files.cc protobuf_json.cc protobuf_schema.cc
          record_decoder.cc record_format.cc registry_http.cc retyped_fields.cc schema_json.cc schema_registry.cc value_text.cc
  DEPENDS cairn::env cairn::api cairn::json absl::str_format absl::strings absl::time cairn::env_http)
cairn_test(decoding
  SOURCES record_decoder_test.cc registry_http_test.cc schema_registry_test.cc self_described_test.cc
  DEPENDS cairn::env_testing ${CAIRN_RAPIDCHECK})
